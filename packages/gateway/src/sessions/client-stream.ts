// Flow control between a client's stream and the actor that produces its values. The client grants credit,
// which is the number of further values that it accepts.
//
// The gateway passes this credit on to the actor in small portions. If it passed on a large amount at once,
// an actor on another node would keep sending that many values, even after the client's socket has filled up.

import { type Answers, type RequestHead, ServedStream } from '@actor/core/internal';
import { isNonNegativeInteger } from './frame.ts';

const forwardedCreditMax = 16;
const defaultCredit = 16;

/** Returns the initial credit of a stream, given the `credit` field of its frame. */
export const readCredit = (field: unknown): number =>
  isNonNegativeInteger(field) && field > 0 ? field : defaultCredit;

export class ClientStream extends ServedStream {
  /**
   * The number of values that the client has requested, but that the gateway has not yet requested from the
   * actor.
   */
  #withheldCredit: number;
  /** The number of values that the gateway has requested from the actor and not yet received. */
  #forwardedCredit: number;

  constructor(answers: Answers, head: RequestHead, credit: number) {
    const first = Math.min(credit, forwardedCreditMax);
    super(answers, head, first);
    this.#withheldCredit = credit - first;
    this.#forwardedCredit = first;
  }

  override next(value: unknown): void {
    this.#forwardedCredit -= 1;
    super.next(value);
    this.grant(0);
  }

  override grant(added: number): void {
    this.#withheldCredit += added;
    if (this.#withheldCredit === 0 || this.#forwardedCredit > forwardedCreditMax / 2) return;
    const portion = Math.min(this.#withheldCredit, forwardedCreditMax - this.#forwardedCredit);
    this.#withheldCredit -= portion;
    this.#forwardedCredit += portion;
    super.grant(portion);
  }
}
