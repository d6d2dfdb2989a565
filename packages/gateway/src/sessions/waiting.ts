// A call of a client until it has started. While it waits, only its text is kept: parsed JSON can take twenty times the memory.

import { weightOf } from '@actor/client/wire';
import type { Limit } from '../limits.ts';
import { type CallFrame, readFrame } from './frame.ts';

export class Waiting {
  readonly kind: string;
  /** Null for a plain tell. */
  readonly id: number | null;
  readonly arrivedMs: number;
  /** How many counted frames came before it. */
  readonly count: number;
  readonly bytes: number;
  /** Its client has cancelled it, or is gone. */
  isVoid = false;
  /** The limit that was last reported for it. */
  delayedBy: Limit | undefined;
  #text: string | undefined;
  #frame: CallFrame | undefined;

  constructor(text: string, frame: CallFrame, arrivedMs: number, count: number) {
    this.kind = frame.kind;
    this.id = frame.head;
    this.arrivedMs = arrivedMs;
    this.count = count;
    this.bytes = weightOf(text);
    this.#text = text;
    this.#frame = frame;
  }

  /** Not available once the call is shed. */
  get frame(): CallFrame {
    return (this.#frame ??= readFrame(this.#text as string) as CallFrame);
  }

  /** The call did not fit its user's budget. It keeps its place in the order, and is then rejected. */
  get isShed(): boolean {
    return this.#text === undefined;
  }

  /** Frees the parsed frame. */
  compact(): void {
    this.#frame = undefined;
  }

  shed(): void {
    this.#text = this.#frame = undefined;
  }
}
