// Detects "late" messages, which a run has consumed but its workflow function may never use. For example, an
// async helper calls `run.until` and loses a `Promise.race` against a timeout. The helper keeps waiting, and
// consumes the next message although nothing awaits its result.
//
// The engine still delivers the message, because the workflow function may await the helper again later, or
// the helper may be a deliberate background listener. It only reports the message as late. If the workflow
// function later resumes with the helper's result, the report is withdrawn. Nothing here changes what a
// replay does.

import type { PromiseSubscriberObserver, SettleCallback } from '../replay/run-promise.ts';
import type { HistoryEntry } from '../contract/status.ts';
import { type Awaiters, currentAwaiters, findAwaiters } from './awaiters.ts';
import type { Replay, Step } from '../replay/replay.ts';

interface AwaiterTrace {
  readonly resolve: SettleCallback;
  /** The most recent callbacks that were passed to the `then` method of the step's promise. */
  readonly outlets: SettleCallback[];
  isRaced: boolean;
  /**
   * The longest chain of async functions that has been found awaiting this step, or undefined before the
   * first lookup.
   */
  longest?: Awaiters | undefined;
}

const tracedCallbacksMax = 4;
/**
 * The maximum number of pending steps that are checked again each time a step's outcome is delivered. The
 * check finds out whether the workflow function has begun to await a step that was running in the background.
 * The newest steps are checked.
 */
const recheckedPendingStepsMax = 16;
const noAwaiters: Awaiters = { count: 0, reachesWorkflow: false };

const mergeAwaiters = (one: Awaiters, other: Awaiters): Awaiters => ({
  count: Math.max(one.count, other.count),
  reachesWorkflow: one.reachesWorkflow || other.reachesWorkflow,
});

export class DetachedBranches {
  readonly #replay: Replay;
  readonly #awaiterTraces = new Map<Step, AwaiterTrace>();
  /**
   * The history entries whose messages have changed status since the last `takeMessageLatenessChanges` call. The value is
   * true if the message is now late, and false if it has reached the workflow function after all.
   */
  #messageLatenessChanges = new Map<HistoryEntry, boolean>();
  readonly #lateMessageEntriesByStep = new Map<Step, HistoryEntry>();
  /** The steps that the workflow function was not known to be awaiting when their outcome arrived. */
  readonly #unawaitedSteps = new Set<Step>();
  /**
   * The step whose outcome is being processed right now, if the workflow function was not awaiting that step.
   */
  #currentUnawaitedStep: Step | undefined;

  constructor(replay: Replay) {
    this.#replay = replay;
  }

  /**
   * Starts to track a step that the workflow function is requesting, and returns the observer for the step's
   * promise.
   */
  track(step: Step, resolve: SettleCallback): PromiseSubscriberObserver {
    const { cause, kind } = step;
    if (cause !== undefined && this.#unawaitedSteps.has(cause)) {
      if (currentAwaiters().reachesWorkflow) this.#reattachBranch();
      else if (cause.isDetached === true) step.isDetached = true;
    }
    // The engine splits `run.child` into two steps, one that starts the child and one that waits for its
    // result. The workflow function gets a single promise for both, so the second step takes over the `then`
    // callbacks that were recorded for the first.
    const start = kind === 'result' && cause !== undefined ? this.#awaiterTraces.get(cause) : undefined;
    const trace: AwaiterTrace = { resolve, outlets: start?.outlets ?? [], isRaced: start?.isRaced ?? false };
    this.#awaiterTraces.set(step, trace);
    return (outlet, isRace) => {
      trace.isRaced ||= isRace;
      if (outlet !== undefined && trace.outlets.push(outlet) > tracedCallbacksMax) trace.outlets.shift();
      if (kind !== 'until' || step.settledAt !== undefined) return;
      // Find out now which async functions await this `run.until`. The answer comes from an async stack
      // trace, which no longer shows those functions once the `run.until` has lost a `Promise.race`.
      trace.longest = undefined;
      this.#traceAwaiters(trace, [outlet ?? resolve]);
    };
  }

  /**
   * Looks up which async functions await each pending step, and then calls `settle` to deliver this step's
   * outcome. The lookup must come first, because the outcome may settle a `Promise.race`. After that, a
   * branch that lost the race looks the same as a deliberate background listener.
   */
  deliver(step: Step, entry: HistoryEntry, settle: () => void): void {
    this.finishOutcomeDelivery();
    const trace = this.#awaiterTraces.get(step);
    const { pendingSteps, end } = this.#replay;
    const isPlain = pendingSteps.size === 0 && trace?.longest === undefined && step.isDetached !== true;
    if (trace === undefined || isPlain || end !== undefined) return settle();
    const others = [...pendingSteps.values()];
    for (const [at, other] of others.entries()) {
      const otherTrace = this.#awaiterTraces.get(other);
      const isDue =
        otherTrace?.longest === undefined ||
        (!otherTrace.longest.reachesWorkflow && at >= others.length - recheckedPendingStepsMax);
      if (otherTrace !== undefined && isDue) this.#traceAwaiters(otherTrace);
    }
    const before = trace.longest ?? noAwaiters;
    trace.longest = undefined;
    this.#traceAwaiters(trace);
    void Promise.resolve().then(() => {
      const now = trace.longest ?? noAwaiters;
      step.isDetached = !now.reachesWorkflow && (step.isDetached === true || now.count < before.count);
      if (now.reachesWorkflow && trace.isRaced) this.#detachPossibleRaceLosers(others);
      if (!now.reachesWorkflow) {
        this.#unawaitedSteps.add(step);
        this.#currentUnawaitedStep = step;
        if (step.kind === 'until' && entry.message !== undefined) this.#reportLateMessage(step, entry);
      }
      settle();
    });
  }

  /** Signals that the workflow function has finished reacting to the last outcome. */
  finishOutcomeDelivery(): void {
    if (this.#replay.end !== undefined) this.#reattachBranch();
    this.#currentUnawaitedStep = undefined;
  }

  /**
   * Returns the entries whose messages have become late (true) or are no longer late (false) since the last
   * call, or undefined if there are none.
   */
  takeMessageLatenessChanges(): ReadonlyMap<HistoryEntry, boolean> | undefined {
    const changes = this.#messageLatenessChanges;
    if (changes.size === 0) return undefined;
    this.#messageLatenessChanges = new Map();
    return changes;
  }

  #reportLateMessage(step: Step, entry: HistoryEntry): void {
    this.#lateMessageEntriesByStep.set(step, entry);
    this.#messageLatenessChanges.set(entry, true);
  }

  #traceAwaiters(
    trace: AwaiterTrace,
    outlets: readonly SettleCallback[] = [trace.resolve, ...trace.outlets],
  ): void {
    for (const outlet of outlets)
      findAwaiters(
        outlet,
        (awaiters) => (trace.longest = mergeAwaiters(trace.longest ?? noAwaiters, awaiters)),
      );
  }

  /**
   * Called when a step has won a `Promise.race`, to handle the case that the loser of the race can't be
   * identified. Async stack traces normally show the loser, but not if its promise is awaited in several
   * places. Any pending step could then be the loser, so all of them are marked as no longer awaited.
   */
  #detachPossibleRaceLosers(others: readonly Step[]): void {
    if (others.some((other) => this.#awaiterTraces.get(other)?.longest?.reachesWorkflow === true)) return;
    for (const other of others) other.isDetached = true;
  }

  /**
   * Called when the workflow function resumes with the result of a background branch. The messages that this
   * branch consumed were used after all, so they are no longer reported as late.
   */
  #reattachBranch(): void {
    for (
      let step = this.#currentUnawaitedStep;
      step !== undefined && this.#unawaitedSteps.delete(step);
      step = step.cause
    ) {
      const entry = this.#lateMessageEntriesByStep.get(step);
      if (entry !== undefined) this.#messageLatenessChanges.set(entry, false);
      step.isDetached = false;
    }
  }
}
