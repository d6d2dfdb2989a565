// Counts the unanswered asks of one entity. While the entity has some and doesn't await its own code, it waits for
// what all entities share: the event loop and the store. It then has one place in the node's queue, so that a single
// busy entity doesn't make its node look overloaded.

import type { Runtime } from '@actor/core';
import { QueueEstimate } from '@actor/core/internal';
import type { Overload } from './overload.ts';

/** Replies within this time, such as those of one write, are one step of the node's queue. */
const sameStepMs = 1;

export class Backlog {
  readonly asks: QueueEstimate = new QueueEstimate();
  /** Undefined until an ask has timed out. */
  overload: Overload | undefined = undefined;
  /** The reads of the entity's views, which bypass its mailbox. */
  viewReads: Backlog | undefined = undefined;
  /** The timeout of the last new ask. For a run, that is its caller's whole wait, of which a poll knows only the rest. */
  startTimeoutMs = 0;
  readonly #nodeQueue: QueueEstimate;
  readonly #runtime: Runtime;
  #inNodeQueueSinceMs: number | undefined = undefined;
  #isAwaitingOwnCode = false;

  constructor(nodeQueue: QueueEstimate, runtime: Runtime) {
    this.#nodeQueue = nodeQueue;
    this.#runtime = runtime;
  }

  add(nowMs: number): void {
    this.asks.add(nowMs);
    this.#joinNodeQueue(nowMs);
  }

  remove(arrivalMs: number, isServed: boolean, nowMs: number): void {
    const { asks } = this;
    asks.remove(arrivalMs);
    if (isServed) {
      if (nowMs - asks.lastServedMs >= sameStepMs)
        this.#nodeQueue.noteServed(Math.max(arrivalMs, asks.lastServedMs), nowMs);
      asks.noteServed(arrivalMs, nowMs);
    }
    if (isServed || asks.length === 0) this.#leaveNodeQueue();
    this.#joinNodeQueue(nowMs);
  }

  setAwaitingOwnCode(isAwaiting: boolean): void {
    this.#isAwaitingOwnCode = isAwaiting;
    if (isAwaiting) this.#leaveNodeQueue();
    else this.#joinNodeQueue();
  }

  #joinNodeQueue(nowMs?: number): void {
    if (this.#inNodeQueueSinceMs !== undefined || this.#isAwaitingOwnCode || this.asks.length === 0) return;
    this.#nodeQueue.add((this.#inNodeQueueSinceMs = nowMs ?? this.#runtime.monotonicMs()));
  }

  #leaveNodeQueue(): void {
    if (this.#inNodeQueueSinceMs !== undefined) this.#nodeQueue.remove(this.#inNodeQueueSinceMs);
    this.#inNodeQueueSinceMs = undefined;
  }
}
