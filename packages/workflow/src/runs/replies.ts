// Holds the latest replies of a run in memory until their callers have them. A function may give more replies in one turn than its history
// can store.

import type { Receipt } from '../history/receipts.ts';

const repliesMax = 1_000;
/** A waiting caller fetches its reply long before this. */
const holdMs = 60_000;

export class Replies {
  /** The oldest first. */
  #held: { readonly receipt: Receipt; readonly atMs: number }[] = [];

  add(receipt: Receipt, nowMs: number): void {
    this.#held = this.#held.filter(({ atMs }) => nowMs - atMs < holdMs).slice(1 - repliesMax);
    this.#held.push({ receipt, atMs: nowMs });
  }

  /** Removes and returns the first reply to that ask. */
  take(name: string, key: string): Receipt['answer'] {
    const at = this.#held.findIndex(({ receipt }) => receipt.key === key && receipt.name === name);
    return at < 0 ? undefined : this.#held.splice(at, 1)[0]?.receipt.answer;
  }
}
