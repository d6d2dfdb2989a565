// The pieces that a client has sent and the entity hasn't confirmed. It decides when the next may leave: a client
// stays within its rates, with a burst of one second, and has only a small window of pieces in flight.

import type { SettledLimits } from './limits.ts';
import { type EncodedFrame, type Piece, pieceMaxBytes, split, weightOf } from './pieces.ts';

const burstMs = 1_000;
const windowBytes = 2 * pieceMaxBytes;

export class InboundQueue {
  readonly #limits: SettledLimits;
  readonly #waiting: Piece[] = [];
  /** The size of each frame whose last piece is unconfirmed. */
  readonly #frameSizes: number[] = [];
  #heldBytes = 0;
  #inFlightBytes = 0;
  /** The time by which the client's rates have paid for all pieces taken so far. */
  #paidAtMs = -Infinity;

  constructor(limits: SettledLimits) {
    this.#limits = limits;
  }

  get hasWaiting(): boolean {
    return this.#waiting.length > 0;
  }

  get isEmpty(): boolean {
    return !this.hasWaiting && this.#inFlightBytes === 0;
  }

  /** A frame counts whole until its end is confirmed, because its pieces share its memory, and the entity holds them. */
  get heldBytes(): number {
    return this.#heldBytes;
  }

  add(frame: EncodedFrame): void {
    this.#frameSizes.push(frame.bytes.length);
    this.#heldBytes += frame.bytes.length;
    for (const piece of split(frame)) this.#waiting.push(piece);
  }

  /** Returns how long the rates delay the next piece. */
  delayMs(nowMs: number): number {
    return Math.max(0, this.#paidAtMs - burstMs - nowMs);
  }

  /** Returns the next piece if it may leave now. Pass it to `confirm` once the entity has handled it. */
  take(nowMs: number): Piece | undefined {
    if (this.#inFlightBytes >= windowBytes || this.delayMs(nowMs) > 0) return undefined;
    const piece = this.#waiting.shift();
    if (piece === undefined) return undefined;
    const { framesPerSecond, bytesPerSecond } = this.#limits;
    const seconds = Math.max(piece.isLast ? 1 / framesPerSecond : 0, piece.bytes.length / bytesPerSecond);
    this.#paidAtMs = Math.max(this.#paidAtMs, nowMs) + seconds * 1_000;
    this.#inFlightBytes += weightOf(piece);
    return piece;
  }

  confirm(piece: Piece): void {
    this.#inFlightBytes -= weightOf(piece);
    if (piece.isLast) this.#heldBytes -= this.#frameSizes.shift() ?? 0;
  }

  /** Frees the waiting pieces of a socket that has ended. */
  discard(): void {
    this.#waiting.length = 0;
  }
}
