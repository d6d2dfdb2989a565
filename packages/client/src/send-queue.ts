// The client's send queue. A call stays queued until the gateway acknowledges it, and stays open until its
// last frame arrives. When a session ends, calls that were never sent or are safe to repeat carry over to the
// next session.

import { ActorError, type Outcome } from '@actor/core';
import { messageOf } from '@actor/core/plugin';
import { type Welcome, weightOf } from './wire/frames.ts';
import { toWire } from '@actor/core/internal';

/**
 * The part of a call's frame that precedes the payload: the kind of call, such as `ask`, and the frame's
 * other fields.
 */
export type CallHeader = readonly [kind: 'ask' | 'tell' | 'stream' | 'subscribe', fields: object];

/** The callbacks that receive the results of a call. */
export interface CallCallbacks {
  readonly resolve?: (value: unknown) => void;
  readonly reject: (error: unknown) => void;
  readonly next?: ((value: unknown) => void) | undefined;
  /** Returns the time until the call's deadline. */
  readonly leftMs?: () => number;
  /** Called for each transmission. Returns the frame to send, which must not be longer, or undefined to cancel the call. */
  readonly stamp?: ((text: string) => string | undefined) | undefined;
  /**
   * True if the call was already sent in an earlier session. Such a call may have run, even if the current
   * session reports that it did not.
   */
  wasRepeated?: boolean;
}

interface QueueEntry {
  /**
   * The serialized frame. Its length counts towards the queue limit and the flow control window. A resent
   * frame can be a few characters shorter, because its timeout is reduced. The original length is counted
   * regardless, because the gateway may have received the original frame.
   */
  readonly text: string;
  /** The call's timeout in milliseconds, as it appears in the serialized frame. */
  readonly ms?: number | undefined;
  /**
   * The callbacks of the call. Undefined for `credit` and `cancel` frames, which are dropped when their
   * session ends.
   */
  readonly sink?: CallCallbacks;
  /** The call id, or null for a fire-and-forget tell, which gets no reply. */
  readonly id?: number | null;
  /**
   * True if the call is safe to send again when the session is lost. The call then keeps its position in the
   * queue, and is sent in the next session.
   */
  readonly repeats?: boolean;
  /** True if the entry was sent in the current session. */
  sent?: boolean;
  /** Whether the call may have run. It is set to `unknown` once the call has been sent in any session. */
  outcome?: Outcome;
}

const queueMaxBytes = 1_048_576;
/** Tells can fill the queue during an outage. This further space lets other calls start right after the reconnect. */
const reserveBytes = 65_536;

export class SendQueue {
  /** True while new calls are held back because the client is moving to another node. */
  isHeld = false;
  readonly #send: (text: string) => void;
  /**
   * The frames that the gateway has not acknowledged. The first `#sentCount` of them were sent on the current
   * connection.
   */
  #queue: QueueEntry[] = [];
  /** The open calls by id, in the order in which they were made. */
  readonly #openCalls = new Map<unknown, QueueEntry>();
  #lastCallId = 0;
  #sentCount = 0;
  #ackedCount = 0;
  #queuedBytes = 0;
  /** The limits from the gateway's welcome frame. Undefined while disconnected. */
  #gatewayLimits: Welcome | undefined;

  constructor(send: (text: string) => void) {
    this.#send = send;
  }

  /** The number of frames that the gateway has not acknowledged. */
  get length(): number {
    return this.#queue.length;
  }

  /** True if the session could end now without losing a tell or a reply. */
  get isSettled(): boolean {
    const isPending = ({ sink, sent }: QueueEntry): unknown => sink && !sink.next && (sent || !this.isHeld);
    return ![...this.#queue, ...this.#openCalls.values()].some(isPending);
  }

  /**
   * Queues a call and returns its id. A fire-and-forget tell has no `resolve` callback and needs no id, so
   * the result is then null.
   * @throws {@link ActorError} ACTOR_SEND_QUEUE_FULL, ACTOR_NOT_SERIALIZABLE, ACTOR_FRAME_TOO_LARGE
   */
  add([kind, fields]: CallHeader, payload: unknown, sink: CallCallbacks): number | null {
    if (this.#queuedBytes >= queueMaxBytes + (sink.resolve && this.#gatewayLimits ? reserveBytes : 0))
      throw new ActorError(
        'ACTOR_SEND_QUEUE_FULL',
        "The client's send queue is full. Wait for earlier calls, then retry.",
      );
    const id = sink.resolve ? ++this.#lastCallId : null;
    let text: string;
    try {
      text = JSON.stringify({ [kind]: id, ...fields, p: payload === undefined ? payload : toWire(payload) });
    } catch (cause) {
      throw new ActorError('ACTOR_NOT_SERIALIZABLE', `Can't send the payload: ${messageOf(cause)}.`, {
        cause,
      });
    }
    this.#checkFrameSize(text);
    const { ms } = fields as Pick<QueueEntry, 'ms'>;
    const entry = { text, sink, id, ms, repeats: kind === 'subscribe' || 'once' in fields };
    if (id) this.#openCalls.set(id, entry);
    this.#enqueue(entry);
    return id;
  }

  /**
   * Returns the callbacks of an open call, or undefined if the call has ended. With `isLast`, also closes the
   * call.
   */
  sink(id: unknown, isLast?: boolean): CallCallbacks | undefined {
    const sink = this.#openCalls.get(id)?.sink;
    if (isLast) this.#openCalls.delete(id);
    return sink;
  }

  credit(id: unknown, n: number): void {
    if (this.#openCalls.has(id)) this.#enqueue({ text: JSON.stringify({ credit: id, n }) });
  }

  /** Cancels a call. Returns `unknown` if it may have run, and `none` otherwise. */
  cancel(id: unknown): Outcome {
    const entry = this.#openCalls.get(id);
    this.#openCalls.delete(id);
    if (entry?.sent) this.#enqueue({ text: JSON.stringify({ cancel: id }) });
    else if (entry) this.#removeEntryAt(this.#queue.indexOf(entry));
    return entry?.outcome ?? 'none';
  }

  acknowledge(count: number): void {
    while (this.#ackedCount < count && this.#queue[0]?.sent) {
      this.#removeEntryAt(0);
      this.#ackedCount += 1;
    }
    this.#flush();
  }

  /**
   * Updates the queue after the connection has changed. Pass the gateway's welcome frame when a connection
   * opens, and no argument when the connection is lost.
   */
  setConnection(welcome?: Welcome): void {
    this.#gatewayLimits = welcome;
    this.#sentCount = 0;
    this.acknowledge(welcome?.seen ?? 0);
  }

  /**
   * Handles the end of the session. Sent calls fail unless they are safe to repeat. With `isFinal`, all calls
   * fail.
   */
  end(error: (outcome: Outcome) => ActorError, isFinal?: boolean): void {
    const all = [...this.#openCalls.values()].filter(({ sent }) => sent);
    for (const entry of this.#queue) if (entry.sink && !(entry.id && entry.sent)) all.push(entry);
    this.#queue = [];
    this.#queuedBytes = 0;
    this.#ackedCount = 0;
    this.isHeld = false;
    this.setConnection();
    for (const entry of all) {
      const fails = isFinal || (entry.sent && !entry.repeats);
      if (entry.sent) (entry.sink as CallCallbacks).wasRepeated = true;
      entry.sent = false;
      if (fails) this.#failCall(entry, error(entry.outcome ?? 'none'));
      else this.#enqueue(entry);
    }
  }

  #enqueue(entry: QueueEntry): void {
    this.#queue.push(entry);
    this.#queuedBytes += weightOf(entry.text);
    this.#flush();
  }

  #removeEntryAt(at: number): void {
    const [removed] = this.#queue.splice(at, 1) as [QueueEntry];
    this.#queuedBytes -= weightOf(removed.text);
    if (at < this.#sentCount) this.#sentCount -= 1;
  }

  #flush(): void {
    let windowLeft = this.#gatewayLimits?.windowBytes ?? 0;
    let at = 0;
    while (windowLeft > 0 && at < this.#queue.length) {
      const entry = this.#queue[at] as QueueEntry;
      if (at === this.#sentCount) {
        if (this.isHeld && entry.sink && !entry.sent) return;
        try {
          if (!entry.sent) this.#checkFrameSize(entry.text);
        } catch (error) {
          this.#removeEntryAt(at);
          this.#failCall(entry, error);
          continue;
        }
        entry.sent = true;
        this.#sentCount += 1;
        this.#transmit(entry);
      }
      windowLeft -= weightOf(entry.text);
      at += 1;
    }
  }

  /**
   * Sends a queued frame, with its timeout reduced to the time that remains.
   *
   * If the call has expired or was cancelled, a cancel frame is sent in its place. The frame can't simply be
   * skipped, because the gateway acknowledges frames by number, and skipping one would shift the numbers of
   * all later frames.
   */
  #transmit(entry: QueueEntry): void {
    const { id, ms, sink } = entry;
    const text = sink?.stamp ? sink.stamp(entry.text) : entry.text;
    const leftMs = sink?.leftMs?.() ?? Infinity;
    if (!text || (id && (leftMs <= 0 || !this.#openCalls.has(id))))
      return this.#send(JSON.stringify({ cancel: id }));
    entry.outcome = 'unknown';
    // `replace` changes only the first `"ms"` field. That is the call's timeout, because the payload comes
    // last in the frame.
    this.#send(ms && leftMs < ms ? text.replace(`,"ms":${ms}`, `,"ms":${leftMs}`) : text);
  }

  /**
   * Throws if the frame exceeds the gateway's size limit. The gateway would close the connection on such a
   * frame, and the client would resend it after every reconnect.
   */
  #checkFrameSize(text: string): void {
    const max = this.#gatewayLimits?.frameMaxBytes ?? Infinity;
    const bytes = 3 * text.length > max ? new TextEncoder().encode(text).length : 0;
    if (bytes > max)
      throw new ActorError(
        'ACTOR_FRAME_TOO_LARGE',
        `The message is larger than ${max} bytes (frameMaxBytes): it has ${bytes}.`,
      );
  }

  #failCall({ id, sink }: QueueEntry, error: unknown): void {
    this.#openCalls.delete(id);
    sink?.reject(error);
  }
}
