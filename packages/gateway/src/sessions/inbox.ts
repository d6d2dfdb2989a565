// The calls of one client until their turn: they begin in their order, and no faster than the limit. A call counts as seen when it has begun, and a
// client sends only a window beyond that, so one that sends too fast waits and loses nothing.

import type { Timer } from '@actor/core';
import { badFrame } from '../access/failures.ts';
import type { Context } from '../context.ts';
import { TokenBucket } from '../token-bucket.ts';
import type { CallFrame } from './frame.ts';

export interface Waiting {
  readonly frame: CallFrame;
  readonly arrivedMs: number;
  /** How many counted frames came before it. */
  readonly count: number;
  readonly bytes: number;
  /** Its client has cancelled it, or is gone. */
  isVoid: boolean;
}

export interface InboxReader {
  /** False while the call has to wait. `wake` looks again. */
  canBegin(frame: CallFrame): boolean;
  /** Never rejects. */
  begin(call: Waiting): Promise<void>;
  /** `seen` has grown. */
  progressed(): void;
}

export const windowBytes = 131_072;

export class Inbox {
  readonly #context: Context;
  readonly #reader: InboxReader;
  readonly #waiting: Waiting[] = [];
  #rate: TokenBucket | undefined;
  #timer: Timer | undefined;
  #received = 0;
  /** So many frames of the present connection have come before. */
  #repeated = 0;
  #bytes = 0;
  #isBusy = false;

  constructor(context: Context, reader: InboxReader) {
    this.#context = context;
    this.#reader = reader;
  }

  get isEmpty(): boolean {
    return this.#waiting.length === 0;
  }

  get seen(): number {
    return this.#waiting[0]?.count ?? this.#received;
  }

  /** A new connection sends again what is not `seen`. Returns that count. */
  rewind(): number {
    this.#repeated = this.#received - this.seen;
    return this.seen;
  }

  /** Counts a frame. False for one that has come before. */
  count(): boolean {
    const isNew = this.#repeated === 0;
    if (isNew) this.#received += 1;
    else this.#repeated -= 1;
    return isNew;
  }

  /** The frame that was counted last. @throws {@link ActorError} ACTOR_BAD_FRAME */
  add(frame: CallFrame, bytes: number): void {
    if (this.#bytes >= windowBytes) throw badFrame('The client has sent more than its window.');
    const arrivedMs = this.#context.runtime.monotonicMs();
    this.#waiting.push({ frame, arrivedMs, count: this.#received - 1, bytes, isVoid: false });
    this.#bytes += bytes;
    this.wake();
  }

  cancel(id: number): void {
    for (const call of this.#waiting) if (call.frame.head === id) call.isVoid = true;
    this.wake();
  }

  /** @param keepsTells - the client has left in good order, and counts on its last tells */
  end(keepsTells: boolean): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    for (const call of this.#waiting) call.isVoid ||= !(keepsTells && call.frame.head === null);
    this.wake();
  }

  wake(): void {
    if (!this.#isBusy && this.#timer === undefined && this.#waiting.length > 0) void this.#work();
  }

  async #work(): Promise<void> {
    this.#isBusy = true;
    for (let call; (call = this.#waiting[0]) !== undefined;) {
      if (!call.isVoid) {
        if (!this.#hasTurn(call)) break;
        await this.#reader.begin(call);
      }
      this.#waiting.shift();
      this.#bytes -= call.bytes;
      this.#reader.progressed();
    }
    // This gives the list's memory back, which `shift` does not.
    if (this.isEmpty) this.#waiting.length = 0;
    this.#isBusy = false;
  }

  #hasTurn({ frame }: Waiting): boolean {
    if (!this.#reader.canBegin(frame)) return false;
    const { runtime, settings } = this.#context;
    const waitMs = (this.#rate ??= new TokenBucket(settings.callsPerSecond)).take(runtime.monotonicMs());
    if (waitMs === 0) return true;
    this.#timer = runtime.after(waitMs, () => {
      this.#timer = undefined;
      this.wake();
    });
    return false;
  }
}
