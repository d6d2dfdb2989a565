// The handles of `testWorkflow`. Each of their calls lets simulated time pass until it has settled.

import { ActorError, type Asks, type LiveOptions, type LiveView, type Messages } from '@actor/core';
import type { RunHandle } from '../contract/run-handle.ts';
import type { CalledEntities, WorkflowMessages } from '../contract/run.ts';
import type { Workflows } from '../workflows.ts';

type Call = (...given: unknown[]) => Promise<unknown>;

/** Resolves with false if the call hasn't settled within the timeout, or can't settle any more. */
type WaitFor = (call: Promise<unknown>, timeoutMs: number) => Promise<boolean>;

export class TestHandles {
  readonly #waitFor: WaitFor;

  constructor(waitFor: WaitFor) {
    this.#waitFor = waitFor;
  }

  wrapRuns<M extends WorkflowMessages>(runs: Workflows<M>): Workflows<M> {
    return {
      get: (id) => this.#wrapRun(runs.get(id)) as unknown as RunHandle<M>,
      enqueue: (...given) => this.#settle(runs.enqueue(...given)),
      startAll: (...given) => this.#settle(runs.startAll(...given)),
      find: (...query) => this.#settle(runs.find(...query)),
      count: (...query) => this.#settle(runs.count(...query)),
    };
  }

  wrapEntities<M extends Messages>(
    entities: { get(id: string): { readonly ask: object } },
    names: readonly string[],
  ): CalledEntities<Asks<M>> {
    return { get: (id) => ({ ask: this.#wrapMethods(entities.get(id).ask, names) as Asks<M> }) };
  }

  #wrapRun(run: RunHandle): object {
    const { id, tell, ask } = run;
    return {
      id,
      tell: this.#wrapMethods(tell, Object.keys(tell), run),
      ask: this.#wrapMethods(ask, Object.keys(ask), run, 1),
      watch: (options?: LiveOptions) => this.#wrapView(run.watch(options), run),
      ...this.#wrapMethods(run, ['start', 'status', 'history', 'retry', 'cancel', 'delete', 'every'], run),
      ...this.#wrapMethods(run, ['run'], run, 1),
      ...this.#wrapMethods(run, ['result'], run, 0),
    };
  }

  /** @param optionsAt - The position of the options of a call that waits. It has only the timeout that the test passes. */
  #wrapMethods(holder: object, names: readonly string[], run?: RunHandle, optionsAt?: number): object {
    const wrap =
      (name: string): Call =>
      (...given) => {
        const options = given[optionsAt ?? -1] as { timeoutMs?: number } | undefined;
        if (optionsAt !== undefined) given[optionsAt] = { ...options, timeoutMs: Infinity };
        return this.#settle(
          (Reflect.get(holder, name) as Call).apply(holder, given),
          run,
          options?.timeoutMs,
        );
      };
    return Object.fromEntries(names.map((name) => [name, wrap(name)]));
  }

  #wrapView<T>(view: LiveView<T>, run: RunHandle): LiveView<T> {
    return {
      get current() {
        return view.current;
      },
      subscribe: view.subscribe,
      get: (options) => this.#settle(view.get(options), run),
      [Symbol.asyncIterator]: () => {
        const values = view[Symbol.asyncIterator]();
        return {
          next: () => this.#settle(values.next(), run),
          return: async () => (await values.return?.()) ?? { done: true, value: undefined },
        };
      },
    };
  }

  async #settle<T>(call: Promise<T>, run?: RunHandle, timeoutMs = Infinity): Promise<T> {
    if (await this.#waitFor(call, timeoutMs)) return call;
    const status = run && (await this.#settle(run.status()));
    const step = status?.step === undefined ? '' : ` at "${status.step}"`;
    const text = status === undefined ? '' : `: it is ${status.state}${step}`;
    throw new ActorError('ACTOR_ASK_TIMEOUT', `The run did not reply${text}.`, { details: { ...status } });
  }
}
