// Counts the unanswered asks of one entity. While the entity has some and doesn't await its own code, it waits for
// what all entities share: the event loop and the store. It then has one place in the node's queue, so that a single
// busy entity doesn't make its node look overloaded. A store call keeps that place even if its caller gives up.

import type { Runtime } from '@actor/core';
import type { Overload } from './overload.ts';
import type { StoreCalls } from './store-calls.ts';
import { WaitEstimate } from './wait-estimate.ts';

/** Replies within this time, such as those of one write, are one step of the node's queue. */
const sameStepMs = 1;

export class Backlog {
  /** The asks that haven't started. Those that wait for a write share it, so they don't delay each other. */
  readonly mailbox: WaitEstimate = new WaitEstimate();
  /** Undefined until an ask has timed out behind a long mailbox. */
  overload: Overload | undefined = undefined;
  /** The reads of the entity's views, which bypass its mailbox. */
  viewReads: Backlog | undefined = undefined;
  /** The timeout of the last new ask. For a run, that is its caller's whole wait, of which a poll knows only the rest. */
  startTimeoutMs = 0;
  readonly #nodeQueue: WaitEstimate;
  readonly #storeCalls: StoreCalls;
  readonly #runtime: Runtime;
  #unansweredCount = 0;
  #isReturning = false;
  #inNodeQueueSinceMs: number | undefined = undefined;
  /** The time that the entity had spent in the node's queue since its last step, when it began to await its own code. */
  #waitedMs = 0;
  #lastStepMs = -Infinity;
  #isAwaitingOwnCode = false;
  #storeCallCount = 0;
  /** True while the store works for an ask that has been closed without an answer. */
  #hasAbandonedCall = false;
  #needsLoad: boolean;

  /** @param needsLoad - true if the entity's first store call will be its load */
  constructor(nodeQueue: WaitEstimate, storeCalls: StoreCalls, runtime: Runtime, needsLoad: boolean) {
    this.#needsLoad = needsLoad;
    this.#nodeQueue = nodeQueue;
    this.#storeCalls = storeCalls;
    this.#runtime = runtime;
  }

  /** A new ask passes the node's queue twice if it is behind its entity's load or write, or behind several asks. */
  get passes(): number {
    return this.#needsLoad ||
      this.#hasAbandonedCall ||
      this.#unansweredCount > Math.min(1, this.mailbox.length)
      ? 2
      : 1;
  }

  add(nowMs: number): void {
    this.#unansweredCount += 1;
    this.#updatePlace(nowMs);
  }

  remove(hasStarted: boolean, isWithdrawn: boolean, nowMs: number): void {
    this.#unansweredCount -= 1;
    const hasWaitedForStore =
      this.#storeCallCount > 0 && (hasStarted ? isWithdrawn : this.#unansweredCount === 0);
    if (hasWaitedForStore) this.#hasAbandonedCall = true;
    else if (hasStarted) this.#endStep(!isWithdrawn, nowMs);
    this.#updatePlace(nowMs);
  }

  setAwaitingOwnCode(isAwaiting: boolean): void {
    this.#isAwaitingOwnCode = isAwaiting;
    this.#updatePlace();
  }

  /** Keeps an entity that has asks in the node's queue until this call of the store has ended. */
  trackStoreCall(call: Promise<unknown>): void {
    const startMs = this.#runtime.monotonicMs();
    const end = (hasSucceeded: boolean): void => {
      const nowMs = this.#runtime.monotonicMs();
      if (hasSucceeded) this.#storeCalls.noteSuccess(startMs, nowMs, this.startTimeoutMs);
      this.#storeCallCount -= 1;
      // A call that fails may have been stuck, without delaying any other.
      if (hasSucceeded && (this.#hasAbandonedCall || (this.#needsLoad && this.#hasWaitedItsTurn(nowMs))))
        this.#endStep(true, nowMs);
      this.#needsLoad &&= !hasSucceeded;
      this.#hasAbandonedCall &&= this.#storeCallCount > 0;
      this.#updatePlace(nowMs);
    };
    this.#storeCallCount += 1;
    this.#updatePlace(startMs);
    call.then(
      () => end(true),
      () => end(false),
    );
  }

  /** Returns false if the entity has passed the others, as a load does while they wait for the event loop. */
  #hasWaitedItsTurn(nowMs: number): boolean {
    return nowMs - (this.#inNodeQueueSinceMs ?? nowMs) > this.#nodeQueue.recentWaitMs(nowMs) / 2;
  }

  /** Notes that the node has served the entity, which queues again if it has more to do. */
  #endStep(isFinished: boolean, nowMs: number): void {
    this.#leaveNodeQueue(nowMs);
    if (nowMs - this.#lastStepMs >= sameStepMs)
      this.#nodeQueue.noteServed(nowMs - this.#waitedMs, nowMs, isFinished);
    this.#lastStepMs = nowMs;
    this.#waitedMs = 0;
  }

  #updatePlace(nowMs?: number): void {
    const workCount = this.#unansweredCount + Number(this.#hasAbandonedCall);
    const isQueued = workCount > 0 && (!this.#isAwaitingOwnCode || this.#storeCallCount > 0);
    const isReturning = isQueued && (workCount > 1 || (this.#needsLoad && this.#unansweredCount > 0));
    this.#nodeQueue.returningCount += Number(isReturning) - Number(this.#isReturning);
    this.#isReturning = isReturning;
    if (!isQueued) this.#leaveNodeQueue(nowMs);
    else if (this.#inNodeQueueSinceMs === undefined) {
      this.#inNodeQueueSinceMs = (nowMs ?? this.#runtime.monotonicMs()) - this.#waitedMs;
      this.#nodeQueue.add(this.#inNodeQueueSinceMs);
    }
    if (workCount === 0) this.#waitedMs = 0;
  }

  #leaveNodeQueue(nowMs?: number): void {
    if (this.#inNodeQueueSinceMs === undefined) return;
    this.#nodeQueue.remove(this.#inNodeQueueSinceMs);
    this.#waitedMs = (nowMs ?? this.#runtime.monotonicMs()) - this.#inNodeQueueSinceMs;
    this.#inNodeQueueSinceMs = undefined;
  }
}
