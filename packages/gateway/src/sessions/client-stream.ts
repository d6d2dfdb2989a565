// A stream as its actor sees it. The client's credit is passed on in small portions: credit that another node has can't be taken back when the
// socket is full, and no number of a client travels between nodes.

import { type Answers, type RequestHead, ServedStream } from '@actor/core/plugin';

const aheadMax = 16;

export class ClientStream extends ServedStream {
  /** What the client has granted, and the actor not yet got. */
  #kept: number;
  /** What the actor has got, and not used. */
  #ahead: number;

  constructor(answers: Answers, head: RequestHead, credit: number) {
    const first = Math.min(credit, aheadMax);
    super(answers, head, first);
    this.#kept = credit - first;
    this.#ahead = first;
  }

  override next(value: unknown): void {
    this.#ahead -= 1;
    super.next(value);
    this.grant(0);
  }

  override grant(added: number): void {
    this.#kept += added;
    if (this.#kept === 0 || this.#ahead > aheadMax / 2) return;
    const portion = Math.min(this.#kept, aheadMax - this.#ahead);
    this.#kept -= portion;
    this.#ahead += portion;
    super.grant(portion);
  }
}
