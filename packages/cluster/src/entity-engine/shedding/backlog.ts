// Counts the unanswered asks of one entity, and maintains its entry in the node's queue. That queue is a
// model of the entities that wait for shared resources: the event loop and the store. An entity is in it
// while it has unanswered asks, unless it only awaits application code. It is also in it during any store
// call, such as the write for an outbox message. It has at most one entry, so that a single busy entity
// doesn't make its node look overloaded.
//
// A step is one pass of the entity through that queue. It usually ends with a reply, or with the entity's
// load.

import type { Runtime } from '@actor/core';
import type { Overload } from './overload.ts';
import type { StoreCalls } from './store-calls.ts';
import { WaitEstimate } from './wait-estimate.ts';

/** Replies that are less than this time apart, such as those of one write, count as one step. */
const sameStepMs = 1;

export class Backlog {
  /**
   * The asks that haven't started. Asks that wait for their write are left out, because they share that
   * write.
   */
  readonly mailbox: WaitEstimate = new WaitEstimate();
  /** Undefined until an ask has timed out behind a long mailbox. */
  overload: Overload | undefined = undefined;
  /** The reads of the entity's views, which bypass its mailbox. */
  viewReads: Backlog | undefined = undefined;
  /**
   * The timeout of the last new ask. For a workflow run, that is the caller's total wait, whereas a later
   * poll for the result carries only the remaining time.
   */
  startTimeoutMs = 0;
  readonly #nodeQueue: WaitEstimate;
  readonly #storeCalls: StoreCalls;
  readonly #runtime: Runtime;
  #unansweredCount = 0;
  #isReturning = false;
  #isBackground = false;
  #inNodeQueueSinceMs: number | undefined = undefined;
  /**
   * The time spent in the node's queue during this step. It is carried over while the entity awaits
   * application code.
   */
  #waitedMs = 0;
  #lastStepMs = -Infinity;
  #isAwaitingOwnCode = false;
  #storeCallCount = 0;
  /**
   * True during a store call that no ask waits for: its caller has given up, or its message was not an ask.
   */
  #hasBackgroundCall = false;
  #needsLoad: boolean;

  /** @param needsLoad - true if the entity's first store call will be its load */
  constructor(nodeQueue: WaitEstimate, storeCalls: StoreCalls, runtime: Runtime, needsLoad: boolean) {
    this.#needsLoad = needsLoad;
    this.#nodeQueue = nodeQueue;
    this.#storeCalls = storeCalls;
    this.#runtime = runtime;
  }

  /**
   * The number of times that a new ask must wait in the node's queue. It is 2 if the entity first has to
   * finish its load, a write or several other asks.
   */
  get passes(): number {
    return this.#needsLoad ||
      this.#hasBackgroundCall ||
      this.#unansweredCount > Math.min(1, this.mailbox.length)
      ? 2
      : 1;
  }

  add(nowMs: number): void {
    this.#unansweredCount += 1;
    this.#updateQueueEntry(nowMs);
  }

  remove(hasStarted: boolean, isWithdrawn: boolean, nowMs: number): void {
    this.#unansweredCount -= 1;
    const hasWaitedForStore =
      this.#storeCallCount > 0 && (hasStarted ? isWithdrawn : this.#unansweredCount === 0);
    if (hasWaitedForStore) this.#hasBackgroundCall = true;
    else if (hasStarted) this.#endStep(!isWithdrawn, nowMs);
    this.#updateQueueEntry(nowMs);
  }

  setAwaitingOwnCode(isAwaiting: boolean): void {
    this.#isAwaitingOwnCode = isAwaiting;
    this.#updateQueueEntry();
  }

  /** Keeps the entity in the node's queue until this call of the store has ended. */
  trackStoreCall(call: Promise<unknown>): void {
    const startMs = this.#runtime.monotonicMs();
    const end = (hasSucceeded: boolean): void => {
      const nowMs = this.#runtime.monotonicMs();
      if (hasSucceeded) this.#storeCalls.noteSuccess(startMs, nowMs, this.startTimeoutMs);
      this.#storeCallCount -= 1;
      // Only a successful call counts toward the queue's service rate. A failed one may have hung without
      // delaying others.
      if (hasSucceeded && (this.#hasBackgroundCall || (this.#needsLoad && this.#hasWaitedItsTurn(nowMs))))
        this.#endStep(true, nowMs);
      this.#needsLoad &&= !hasSucceeded;
      this.#hasBackgroundCall &&= this.#storeCallCount > 0;
      this.#updateQueueEntry(nowMs);
    };
    this.#storeCallCount += 1;
    this.#hasBackgroundCall ||= this.#unansweredCount === 0;
    this.#updateQueueEntry(startMs);
    call.then(
      () => end(true),
      () => end(false),
    );
  }

  /**
   * Returns true if the entity has waited for over half of the queue's recent wait. A quicker load has
   * bypassed the queue, for example while the other entities wait for the event loop, and would inflate the
   * service rate.
   */
  #hasWaitedItsTurn(nowMs: number): boolean {
    return nowMs - (this.#inNodeQueueSinceMs ?? nowMs) > this.#nodeQueue.recentWaitMs(nowMs) / 2;
  }

  /** Removes the entity from the node's queue, and counts the step towards that queue's service rate. */
  #endStep(isFinished: boolean, nowMs: number): void {
    this.#leaveNodeQueue(nowMs);
    if (nowMs - this.#lastStepMs >= sameStepMs)
      this.#nodeQueue.noteServed(nowMs - this.#waitedMs, nowMs, isFinished);
    this.#lastStepMs = nowMs;
    this.#waitedMs = 0;
  }

  #updateQueueEntry(nowMs?: number): void {
    const workCount = this.#unansweredCount + Number(this.#hasBackgroundCall);
    const isQueued = workCount > 0 && (!this.#isAwaitingOwnCode || this.#storeCallCount > 0);
    const isReturning = isQueued && (workCount > 1 || (this.#needsLoad && this.#unansweredCount > 0));
    const hasHadAsk = this.#inNodeQueueSinceMs !== undefined && !this.#isBackground;
    const isBackground = isQueued && this.#unansweredCount === 0 && !hasHadAsk;
    this.#nodeQueue.returningCount += Number(isReturning) - Number(this.#isReturning);
    this.#nodeQueue.backgroundCount += Number(isBackground) - Number(this.#isBackground);
    [this.#isReturning, this.#isBackground] = [isReturning, isBackground];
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
