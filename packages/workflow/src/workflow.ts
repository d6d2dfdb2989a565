// A workflow: a protocol, and the function that each of its runs goes through.

import type { Protocol } from '@actor/core';
import { optionRules as rules, optionsError, OptionTable } from '@actor/core/plugin';
import type { InputOf, ResultOf, Run, WorkflowMessages } from './run.ts';

export interface WorkflowOptions {
  /**
   * Raise it when you change which steps the function takes, and ask `run.version` where you do.
   * @defaultValue 1
   */
  readonly version?: number | undefined;
}

export const workflowOptions: OptionTable<WorkflowOptions> = new OptionTable({
  version: { rule: rules.whole(1), default: 1 },
});

/** Made by {@link workflow}. `A` is the type of its dependencies; any workflow fits the default. */
export interface Workflow<M extends WorkflowMessages = WorkflowMessages, A = never> {
  readonly protocol: Protocol<M>;
  readonly version: number;
  /** The function. */
  readonly body: (run: never, input: never, args?: A) => unknown;
}

/**
 * Defines a workflow: a function whose steps are kept, so that it goes on where it was after any crash.
 * A third parameter of the function receives its dependencies, from the option `args` of `workflows`.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID naming what is wrong with the protocol or the options.
 * @example
 * ```ts
 * import { ask, protocol } from '@actor/core';
 * import { workflow } from '@actor/workflow';
 *
 * const Greeting = protocol('greeting', { run: ask<string, string>() });
 * export const greeting = workflow(Greeting, async (run, name) => {
 *   await run.sleep('a day', 86_400_000);
 *   return run.step('greet', () => `Hello, ${name}`);
 * });
 * ```
 */
export function workflow<M extends WorkflowMessages, A = void>(
  protocol: Protocol<M>,
  body: (run: Run<M>, input: InputOf<M>, args: A) => ResultOf<M> | PromiseLike<ResultOf<M>>,
  options?: WorkflowOptions,
): Workflow<M, A> {
  const { version } = workflowOptions.read(options);
  requireProtocol(protocol);
  if (typeof body !== 'function') throw optionsError([{ path: 'body', message: 'must be a function' }]);
  return { protocol, version, body: body as Workflow<M, A>['body'] };
}

/** @throws {@link ActorError} ACTOR_CONFIG_INVALID unless a workflow can have it. */
export function requireProtocol(protocol: Protocol): void {
  const { methods } = (protocol as Partial<Protocol> | undefined) ?? {};
  if (methods?.get('run')?.kind !== 'ask')
    throw optionsError([{ path: 'protocol', message: 'must have the message `run: ask<Input, Result>()`' }]);
  const issues = [...methods.values()].flatMap(({ name, kind }) => {
    const path = `protocol.${name}`;
    if (kind === 'stream') return { path, message: 'must be a tell or an ask: a workflow has no streams' };
    return name.startsWith('workflow-') ? { path, message: 'must not begin with "workflow-"' } : [];
  });
  if (issues.length > 0) throw optionsError(issues);
}
