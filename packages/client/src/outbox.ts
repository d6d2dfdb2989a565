// The calls of a client: each waits here until the gateway has seen it, and stays open until its last frame. A call that was never sent
// outlives its session, and so does one that does no harm when it is repeated.

import { ActorError, type Outcome } from '@actor/core';
import { messageOf } from '@actor/core/plugin';
import { type Welcome, weightOf } from './wire/frames.ts';
import { toWire } from './wire/values.ts';

/** The first key of a frame, and its other fields but the payload. */
export type Head = readonly [kind: 'ask' | 'tell' | 'stream' | 'subscribe', fields: object];

/** Who waits for a call. */
export interface Sink {
  readonly resolve?: (value: unknown) => void;
  readonly reject: (error: unknown) => void;
  readonly next?: ((value: unknown) => void) | undefined;
  /** Returns the time until the call's deadline. */
  readonly leftMs?: () => number;
  /** An earlier session had the call, so it may have run, whatever this one says. */
  wasRepeated?: boolean;
}

interface Entry {
  /** Sets the entry's weight. What is sent may be shorter, but the gateway may still hold a longer copy. */
  readonly text: string;
  /** The timeout that is written in `text`. */
  readonly ms?: number | undefined;
  /** Undefined for credit and cancel, which mean nothing to another session. */
  readonly sink?: Sink;
  /** Null for a plain tell. */
  readonly id?: number | null;
  /** The next session gets it again, in its place. */
  readonly repeats?: boolean;
  /** In this session. */
  sent?: boolean;
  /** `unknown` once it was sent, in whichever session. */
  outcome?: Outcome;
}

const queueMaxBytes = 1_048_576;

export class Outbox {
  /** No further call is sent: the client moves to another node. */
  isHeld = false;
  readonly #send: (text: string) => void;
  /** What the gateway has not seen. The first `#sent` went out on this connection. */
  #queue: Entry[] = [];
  /** Calls with a number, in their order. */
  readonly #open = new Map<unknown, Entry>();
  #lastId = 0;
  #sent = 0;
  #seen = 0;
  #bytes = 0;
  /** Undefined without a connection. */
  #limits: Welcome | undefined;

  constructor(send: (text: string) => void) {
    this.#send = send;
  }

  /** The end of the session would lose no tell and no answer. */
  get isSettled(): boolean {
    const waits = ({ sink, sent }: Entry): unknown => sink && !sink.next && (sent || !this.isHeld);
    return ![...this.#queue, ...this.#open.values()].some(waits);
  }

  /**
   * Returns the number of the call: a sink without `resolve` is that of a plain tell, which has none.
   * @throws {@link ActorError} ACTOR_SEND_QUEUE_FULL, ACTOR_NOT_SERIALIZABLE, ACTOR_FRAME_TOO_LARGE
   */
  add([kind, fields]: Head, payload: unknown, sink: Sink): number | null {
    if (this.#bytes >= queueMaxBytes)
      throw new ActorError(
        'ACTOR_SEND_QUEUE_FULL',
        "The client's send queue is full. Wait for earlier calls, then retry.",
      );
    const id = sink.resolve ? ++this.#lastId : null;
    let text: string;
    try {
      text = JSON.stringify({ [kind]: id, ...fields, p: payload === undefined ? payload : toWire(payload) });
    } catch (cause) {
      throw new ActorError('ACTOR_NOT_SERIALIZABLE', `Can't send the payload: ${messageOf(cause)}.`, {
        cause,
      });
    }
    this.#checkSize(text);
    const { ms } = fields as Pick<Entry, 'ms'>;
    const entry = { text, sink, id, ms, repeats: kind === 'subscribe' || 'once' in fields };
    if (id) this.#open.set(id, entry);
    this.#push(entry);
    return id;
  }

  /** Undefined when the call is over. With `isLast`, it is from now on. */
  sink(id: unknown, isLast?: boolean): Sink | undefined {
    const sink = this.#open.get(id)?.sink;
    if (isLast) this.#open.delete(id);
    return sink;
  }

  credit(id: unknown, n: number): void {
    if (this.#open.has(id)) this.#push({ text: JSON.stringify({ credit: id, n }) });
  }

  /** Gives a call up. Returns whether it may have run. */
  cancel(id: unknown): Outcome {
    const entry = this.#open.get(id);
    this.#open.delete(id);
    if (entry?.sent) this.#push({ text: JSON.stringify({ cancel: id }) });
    else if (entry) this.#remove(this.#queue.indexOf(entry));
    return entry?.outcome ?? 'none';
  }

  seen(count: number): void {
    for (; this.#seen < count && this.#queue[0]?.sent; this.#seen += 1) this.#remove(0);
    this.#pump();
  }

  /** With the welcome of a connection; without one when that has ended. */
  connected(welcome?: Welcome): void {
    this.#limits = welcome;
    this.#sent = 0;
    this.seen(welcome?.seen ?? 0);
  }

  /** The session has ended. What may have run fails; with `isFinal`, everything does. */
  end(error: (outcome: Outcome) => ActorError, isFinal?: boolean): void {
    const all = [...this.#open.values()].filter(({ sent }) => sent);
    for (const entry of this.#queue) if (entry.sink && !(entry.id && entry.sent)) all.push(entry);
    this.#queue = [];
    this.#bytes = this.#seen = 0;
    this.isHeld = false;
    this.connected();
    for (const entry of all) {
      const fails = isFinal || (entry.sent && !entry.repeats);
      if (entry.sent) (entry.sink as Sink).wasRepeated = true;
      entry.sent = false;
      if (fails) this.#fail(entry, error(entry.outcome ?? 'none'));
      else this.#push(entry);
    }
  }

  #push(entry: Entry): void {
    this.#queue.push(entry);
    this.#bytes += weightOf(entry.text);
    this.#pump();
  }

  #remove(at: number): void {
    this.#bytes -= weightOf((this.#queue.splice(at, 1)[0] as Entry).text);
    if (at < this.#sent) this.#sent -= 1;
  }

  #pump(): void {
    let room = this.#limits?.windowBytes ?? 0;
    for (let at = 0, entry; room > 0 && (entry = this.#queue[at]); at += 1) {
      if (at === this.#sent) {
        if (this.isHeld && entry.sink && !entry.sent) return;
        try {
          if (!entry.sent) this.#checkSize(entry.text);
        } catch (error) {
          this.#remove(at--);
          this.#fail(entry, error);
          continue;
        }
        entry.sent = true;
        this.#sent += 1;
        this.#transmit(entry);
      }
      room -= weightOf(entry.text);
    }
  }

  /** Sends a call with its remaining time. A cancel replaces a call that is over, because both sides count frames by their position. */
  #transmit(entry: Entry): void {
    const { text, id, ms, sink } = entry;
    const leftMs = sink?.leftMs?.() ?? Infinity;
    if (id && (leftMs <= 0 || !this.#open.has(id))) return this.#send(`{"cancel":${id}}`);
    entry.outcome = 'unknown';
    // The fields come before the payload, so the first match is the timeout.
    this.#send(ms && leftMs < ms ? text.replace(`,"ms":${ms}`, `,"ms":${leftMs}`) : text);
  }

  /** Sent, such a frame would break each new connection. */
  #checkSize(text: string): void {
    const max = this.#limits?.frameMaxBytes ?? Infinity;
    if (3 * text.length > max && new TextEncoder().encode(text).length > max)
      throw new ActorError('ACTOR_FRAME_TOO_LARGE', `The message has more than ${max} bytes.`);
  }

  #fail({ id, sink }: Entry, error: unknown): void {
    this.#open.delete(id);
    sink?.reject(error);
  }
}
