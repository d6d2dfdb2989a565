// Tracks how fresh a shared view is. A barrier is a number that a caller draws. Once the view has passed it,
// the view's value includes every write that was acknowledged before it was drawn.
//
// The view passes a barrier in one of two ways, each of which must start after the barrier was drawn: it opens
// a stream and receives the first value, or it asks the owner for its position and the stream reaches that
// position. One such round serves all barriers that were drawn before it started. This class does no I/O.

import type { ViewPosition } from '@actor/core/internal';

export class Barriers {
  #startedRound = 0;
  #passedRound = 0;
  #requiredRound = 0;
  /** The position of the current stream's latest value. */
  #position: ViewPosition | undefined;
  /** The `seq` that completes the round in progress, once it is known. */
  #targetSeq: number | undefined;

  /** True if a barrier is waiting, and the caller should ask the owner for its position now. */
  get needsPosition(): boolean {
    return this.#position !== undefined && !this.isRoundOpen && this.#requiredRound > this.#passedRound;
  }

  get isRoundOpen(): boolean {
    return this.#startedRound > this.#passedRound;
  }

  draw(): number {
    return (this.#requiredRound = this.#startedRound + 1);
  }

  hasPassed(barrier: number): boolean {
    return this.#passedRound >= barrier;
  }

  /** Call this before opening a stream. It supersedes a round in progress. */
  streamOpening(): void {
    this.#startedRound += 1;
    this.#targetSeq = -Infinity;
  }

  streamBroken(): void {
    this.#position = this.#targetSeq = undefined;
  }

  valueReceived(position: ViewPosition): void {
    this.#position = position;
    this.#passIfReached();
  }

  /** Call this before asking the owner for its position. */
  positionRequested(): void {
    this.#startedRound += 1;
  }

  /** Returns false if the stream will never reach the position, because it comes from a former owner. */
  positionReceived({ life, seq }: ViewPosition): boolean {
    if (life !== this.#position?.life) return false;
    this.#targetSeq = seq;
    this.#passIfReached();
    return true;
  }

  #passIfReached(): void {
    if (this.#targetSeq === undefined || (this.#position as ViewPosition).seq < this.#targetSeq) return;
    this.#passedRound = this.#startedRound;
    this.#targetSeq = undefined;
  }
}
