// A call of the workflow function that has returned or called `run.again`, while branches of it still await detached
// calls. Only such a branch's code says whether it makes another call, so it gets its outcome. Nothing that it then
// requests is executed.

import { readCallOutcome } from '../history/calls.ts';
import type { DetachedCall } from '../history/records.ts';
import type { Replay, Step } from './replay.ts';
import { decideAfterFailure } from './retry-delay.ts';
import type { ValueCodec } from '../history/values.ts';

export class EndedFunction {
  readonly #replay: Replay;
  readonly #values: ValueCodec;
  /** The calls whose outcome the function has not received, by id. */
  readonly #stepsByCallId = new Map<string, Step>();
  #seenStepCount: number;

  constructor(replay: Replay, values: ValueCodec, keyOf: (step: Step) => string) {
    this.#replay = replay;
    this.#values = values;
    this.#seenStepCount = replay.steps.size;
    for (const step of replay.pendingSteps.values())
      if (step.request.call !== undefined) this.#stepsByCallId.set(keyOf(step), step);
  }

  awaits({ id }: DetachedCall): boolean {
    return this.#stepsByCallId.has(id);
  }

  /** Passes the outcome of a call to its branch. Returns false if the function doesn't await it, or it is not final. */
  deliver(call: DetachedCall, nowMs: number): boolean {
    const step = this.#stepsByCallId.get(call.id);
    if (step === undefined || call.outcome === undefined) return false;
    const values = this.#values;
    const outcome = readCallOutcome(call, call.outcome, values);
    if ('error' in outcome) {
      const leftMs = (call.windowEndMs ?? Infinity) - nowMs;
      const failure = { error: outcome.error, tries: call.tries + 1, random: 0, leftMs };
      if (decideAfterFailure(step.request.call?.retry, failure) !== 'final') return false;
    }
    const result =
      'error' in outcome
        ? ({ is: 'failed', value: values.writeError(outcome.error) } as const)
        : ({ is: 'done', value: values.write(outcome.value, 'The reply', Infinity) } as const);
    this.#stepsByCallId.delete(call.id);
    step.settle(
      { kind: step.kind, name: step.name, atMs: nowMs, ...result },
      this.#replay.deliveredEntryCount,
    );
    return true;
  }

  /** Returns the names of the calls that the function has requested since this method was last called. */
  takeDroppedCalls(): readonly string[] {
    const { steps } = this.#replay;
    if (steps.size === this.#seenStepCount) return [];
    const requested = [...steps.values()].slice(this.#seenStepCount);
    this.#seenStepCount = steps.size;
    return requested.filter(({ request }) => request.call !== undefined).map(({ name }) => name);
  }
}
