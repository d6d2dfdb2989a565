// The steps that wait in memory for a place of a full limit. Behind short steps one is free in a moment, and that saves the two writes of
// a turn in the queue. When one of them has waited in vain, all go to the queue, so that none is passed by a later one.

/** How long a step waits here, and how long nobody does after one has in vain. */
const lineMs = 250;
const lineMax = 500;

export class Line {
  /** In their order. */
  #turns: string[] = [];
  /** By turn, when its time is over; the earliest first. */
  readonly #ends = new Map<string, number>();
  #closedUntilMs = -Infinity;

  /** When the time of the first is over; undefined when nobody waits. */
  get endMs(): number | undefined {
    return this.#ends.values().next().value;
  }

  /** How many are before that turn, which is in the line from now on. Undefined when it has to queue. */
  rank(turn: string, nowMs: number): number | undefined {
    this.review(nowMs);
    if (nowMs < this.#closedUntilMs) return undefined;
    if (this.#ends.has(turn)) return this.#turns.indexOf(turn);
    const rank = this.#turns.findLastIndex((other) => other < turn) + 1;
    this.#turns.splice(rank, 0, turn);
    this.#ends.set(turn, nowMs + lineMs);
    return rank;
  }

  leave(turn: string): void {
    if (this.#ends.delete(turn)) this.#turns.splice(this.#turns.indexOf(turn), 1);
  }

  review(nowMs: number): void {
    if ((this.endMs ?? Infinity) > nowMs && this.#turns.length < lineMax) return;
    this.#turns = [];
    this.#ends.clear();
    this.#closedUntilMs = nowMs + lineMs;
  }
}
