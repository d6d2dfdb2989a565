// The steps that wait in memory for a slot of a full concurrency limit. If a slot becomes free soon, this
// saves the two writes that joining the limit's queue in the store would cost. When one step has waited too
// long, all waiting steps move to that queue together, which keeps them in order.

import { orderOfTurn } from './turn.ts';

/**
 * How long a step may wait in memory for a slot. After a wait has expired, the list also accepts no steps for
 * this long.
 */
const waitMaxMs = 250;
const waitingStepsMax = 500;

export class WaitList {
  /** The sort keys of the waiting steps, in order. */
  #sortKeys: string[] = [];
  /** The time at which each step's wait expires, by sort key, earliest first. */
  readonly #expiryMsBySortKey = new Map<string, number>();
  #closedUntilMs = -Infinity;

  /** The time at which the first wait expires, or undefined if the list is empty. */
  get firstExpiryMs(): number | undefined {
    return this.#expiryMsBySortKey.values().next().value;
  }

  /**
   * Adds a step to the list if necessary, and returns the number of steps ahead of it. Returns undefined if
   * the step must queue in the store.
   */
  addAndGetPosition(turn: string, nowMs: number): number | undefined {
    this.closeIfExpired(nowMs);
    if (nowMs < this.#closedUntilMs) return undefined;
    if (this.#expiryMsBySortKey.has(turn)) return this.#sortKeys.indexOf(turn);
    const rank = this.#sortKeys.findLastIndex((other) => orderOfTurn(other) < orderOfTurn(turn)) + 1;
    this.#sortKeys.splice(rank, 0, turn);
    this.#expiryMsBySortKey.set(turn, nowMs + waitMaxMs);
    return rank;
  }

  remove(turn: string): void {
    if (this.#expiryMsBySortKey.delete(turn)) this.#sortKeys.splice(this.#sortKeys.indexOf(turn), 1);
  }

  closeIfExpired(nowMs: number): void {
    if ((this.firstExpiryMs ?? Infinity) > nowMs && this.#sortKeys.length < waitingStepsMax) return;
    this.#sortKeys = [];
    this.#expiryMsBySortKey.clear();
    this.#closedUntilMs = nowMs + waitMaxMs;
  }
}
