// Makes each call of a tool a step. The step is named after the call's id, which is part of the model's
// stored response.

import { ActorError } from '@actor/core';
import { messageOf } from '@actor/core/plugin';
import { FinalError, type Run, type RunStepContext, type StepOptions } from '@actor/workflow';
import type { ToolExecutionOptions, ToolSet } from 'ai';
import { type RedactionOptions, redactingStep } from './redaction.ts';
import { toolFailureText } from './tool-error-filter.ts';
import type { LateResult } from './transcript.ts';

/**
 * The options of the tools' steps. By default, a tool is retried twice, and then the model gets its error.
 */
export type ToolStepOptions = StepOptions<unknown> & RedactionOptions;

type Execute = (input: unknown, call: ToolExecutionOptions<unknown>) => unknown;
type OnYield = (output: unknown) => void;
const stepKey = Symbol.for('@actor/ai step');

/**
 * Returns tools whose calls are steps of this run. A call can execute more than once, so pass the `key` of
 * {@link stepOf} to the system that it changes. A tool declines by throwing a `FinalError`. Of a tool that
 * yields several results, only the last is used.
 * @example
 * await generateText({ model: durableModel(run, model), tools: durableTools(run, { refund }), prompt });
 */
export function durableTools<T extends ToolSet>(
  run: Pick<Run, 'step'>,
  tools: T,
  options?: ToolStepOptions,
): T {
  return observedTools(run, tools, options);
}

interface ToolObserver {
  /** Gets the error with which a call has ended, also in a replay. */
  onError(toolCallId: string, error: unknown): void;
  /** Is awaited if a tool returns although its step was aborted. */
  onLateResult(result: LateResult): Promise<void>;
}

/** @param observer - With it, the tools are those of a chat, and pass on their preliminary results. */
export function observedTools<T extends ToolSet>(
  run: Pick<Run, 'step'>,
  tools: T,
  options: ToolStepOptions = {},
  observer?: ToolObserver,
): T {
  const retry = { max: 2, exhausted: 'throw', ...options.retry } as const;
  const entries = Object.entries(tools).map(([name, tool]) => {
    const execute = (input: unknown, call: ToolExecutionOptions<unknown>, onYield?: OnYield) => {
      async function attempt(step: RunStepContext): Promise<unknown> {
        const withStep = { ...call, abortSignal: step.signal, [stepKey]: step };
        let output = await (tool.execute as Execute)(input, withStep);
        if (Symbol.asyncIterator in Object(output))
          for await (output of output as AsyncIterable<unknown>) onYield?.(output);
        if (step.signal.aborted) await observer?.onLateResult({ toolCallId: call.toolCallId, output });
        return output;
      }
      const stepName = `${name} ${call.toolCallId}`.slice(0, 200);
      return redactingStep(run, stepName, attempt, { ...options, retry }).catch((error: Error) => {
        observer?.onError(call.toolCallId, error);
        return explain(error);
      });
    };
    if (tool.execute === undefined) return [name, tool];
    // A replay doesn't call the tool, so only its kind of function can tell the SDK to expect several results.
    const yields = observer && Reflect.get(tool.execute, Symbol.toStringTag) === 'AsyncGeneratorFunction';
    const yielding: Execute = (input, call) => resultsOf((onYield) => execute(input, call, onYield));
    return [name, { ...tool, execute: yields ? yielding : execute }];
  });
  return Object.fromEntries(entries) as T;
}

/** Yields the newest preliminary result whenever there is one, and then the step's result. */
async function* resultsOf(execute: (onYield: OnYield) => Promise<unknown>): AsyncIterable<unknown> {
  let next: { output: unknown } | 'ended' | undefined;
  let wake = () => {};
  const result = execute((output) => {
    if (next !== 'ended') next = { output };
    wake();
  });
  const end = () => ((next = 'ended'), wake());
  result.then(end, end);
  while (next !== 'ended') {
    const taken = next;
    next = undefined;
    if (taken) yield taken.output;
    else await new Promise<void>((resolve) => (wake = resolve));
  }
  yield await result;
}

/** A model that mistakes a timeout for a rejection would call the tool again, with a new key. */
function explain(cause: Error & { code?: unknown }): never {
  if (cause instanceof FinalError || cause.code === 'ACTOR_REFUSED') throw cause;
  throw new Error(`${toolFailureText}: ${messageOf(cause)}`, { cause });
}

/**
 * Returns the step in which a tool executes, with its idempotency `key` and its `entities`.
 * @param call - The second argument of the tool's `execute`.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID if the tool doesn't run as a step.
 * @example
 * tool({ inputSchema, execute: ({ cents }, call) => payments.refund(cents, stepOf(call).key) });
 */
export function stepOf(call: { readonly toolCallId: string }): RunStepContext {
  if (stepKey in call) return call[stepKey] as RunStepContext;
  throw new ActorError(
    'ACTOR_CONFIG_INVALID',
    'This tool does not run as a step. Pass it through durableTools() or turn.tools().',
  );
}
