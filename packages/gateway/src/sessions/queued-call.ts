// A client's call that is queued and has not started. Only its text is retained, because parsed JSON can use
// twenty times as much memory.

import { weightOf } from '@actor/client/wire';
import type { Limit } from '../limits.ts';
import type { CatchUp } from './catch-up.ts';
import { type CallFrame, readFrame } from './frame.ts';

export class QueuedCall {
  readonly kind: string;
  /** The call id, or null for a fire-and-forget tell, which gets no reply. */
  readonly id: number | null;
  readonly arrivedMs: number;
  /**
   * The number of frames that the client sent in this session before this call, not counting heartbeats and
   * other frames that are never acknowledged.
   */
  readonly precedingFrameCount: number;
  readonly frameBytes: number;
  /** True if the client has cancelled the call or its session has ended. */
  isCancelled = false;
  /** The limit that was last reported as delaying this call. */
  delayedBy: Limit | undefined;
  /** Set if the call has skipped the rate limit, because the client made it while offline. */
  catchUp: CatchUp | undefined;
  #text: string | undefined;
  #frame: CallFrame | undefined;

  constructor(text: string, frame: CallFrame, arrivedMs: number, precedingFrameCount: number) {
    this.kind = frame.kind;
    this.id = frame.head;
    this.arrivedMs = arrivedMs;
    this.precedingFrameCount = precedingFrameCount;
    this.frameBytes = weightOf(text);
    this.#text = text;
    this.#frame = frame;
  }

  /**
   * The parsed frame. It must not be read if `isOverBudget` is true, because the frame has then been
   * discarded.
   */
  get frame(): CallFrame {
    return (this.#frame ??= readFrame(this.#text as string) as CallFrame);
  }

  /**
   * True if the call's frame was discarded because it exceeded the user's memory budget. The call keeps its
   * position in the queue, and is rejected when it reaches the front.
   */
  get isOverBudget(): boolean {
    return this.#text === undefined;
  }

  /** Frees the parsed frame. */
  freeParsedFrame(): void {
    this.#frame = undefined;
  }

  discardAsOverBudget(): void {
    this.#text = this.#frame = undefined;
  }
}
