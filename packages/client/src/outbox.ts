// The line to the gateway: counted frames wait here until the gateway has seen them. A call that was never sent outlives its session, and so
// does one that does no harm when it is repeated.

import { ActorError } from '@actor/core';
import { Asking, type AskingLine, type Envelope, type OpenRequest } from '@actor/core/plugin';
import { type Welcome, weightOf } from './wire/frames.ts';
import { toWire } from './wire/values.ts';

/** A call without its payload. */
export interface Target {
  readonly address: string;
  readonly kind: 'ask' | 'tell' | 'stream' | 'subscribe';
  /** The other fields of its frame. */
  readonly fields: object;
  /** The next session gets it again, in its place. */
  readonly isRepeatable?: boolean;
}

interface Entry {
  readonly text: string;
  /** Undefined for credit and cancel, which mean nothing to another session. */
  readonly target?: Target;
  readonly request?: OpenRequest<Target> | undefined;
  isSent?: boolean;
}

export interface OutboxOptions {
  readonly send: (text: string) => void;
  readonly onError: (error: unknown) => void;
}

const queueMaxBytes = 1_048_576;

export class Outbox implements AskingLine<Target> {
  // Whoever calls is told why a message does not leave.
  readonly asking: Asking<Target> = new Asking(this, { discard() {}, logger: { warn() {} } });
  /** No further call is sent, until the session ends. */
  isHeld = false;
  readonly #options: OutboxOptions;
  /** What the gateway has not seen. The first `#sent` went out on this connection. */
  #queue: Entry[] = [];
  /** The requests that were sent in this session and are open, in their order. */
  readonly #open = new Map<number, Entry>();
  #sent = 0;
  #seen = 0;
  #queueBytes = 0;
  #sentBytes = 0;
  /** Undefined without a connection. */
  #limits: Welcome | undefined;

  constructor(options: OutboxOptions) {
    this.#options = options;
  }

  get hasRoom(): boolean {
    return this.#queueBytes < queueMaxBytes;
  }

  /** The end of the session would lose no tell and no answer. */
  get isSettled(): boolean {
    const isWaiting = ({ target }: Entry): boolean => target?.kind === 'ask' || target?.kind === 'tell';
    const unseen = this.#queue.filter(({ isSent }) => isSent || !this.isHeld);
    return ![...unseen, ...this.#open.values()].some(isWaiting);
  }

  queueFull(): ActorError {
    return new ActorError('ACTOR_SEND_QUEUE_FULL', 'Too much waits for the gateway.');
  }

  message(target: Target, { payload }: Envelope, request: OpenRequest<Target> | undefined): void {
    let text: string;
    try {
      const p = payload === undefined ? undefined : toWire(payload);
      text = JSON.stringify({ [target.kind]: request?.id ?? null, ...target.fields, p });
    } catch (cause) {
      const why = `Can't send ${target.address}: ${String(cause)}.`;
      throw this.#told(new ActorError('ACTOR_NOT_SERIALIZABLE', why, { cause }), request);
    }
    const tooLarge = this.#tooLarge(text, target);
    if (tooLarge) throw this.#told(tooLarge, request);
    this.#add({ text, target, request });
  }

  credit(id: number, added: number): void {
    this.#add({ text: `{"credit":${id},"n":${added}}` });
  }

  takeBack(request: OpenRequest<Target>): boolean {
    const at = this.#queue.findIndex((entry) => entry.request === request && !entry.isSent);
    if (at >= 0) this.#remove(at);
    return at >= 0;
  }

  cancel(id: number): void {
    this.closed(id);
    this.#add({ text: `{"cancel":${id}}` });
  }

  /** The request has had its last frame. */
  closed(id: number): void {
    this.#open.delete(id);
  }

  seen(count: number): void {
    for (; this.#seen < count && this.#queue[0]?.isSent; this.#seen += 1) {
      const bytes = this.#remove(0);
      if (this.#sent === 0) continue;
      this.#sent -= 1;
      this.#sentBytes -= bytes;
    }
    this.#pump();
  }

  /** With the welcome of a connection; without one when that has ended. */
  connected(welcome?: Welcome): void {
    this.#limits = welcome;
    this.#sent = this.#sentBytes = 0;
    this.seen(welcome?.seen ?? 0);
  }

  /** The session has ended. What may have run fails; with `isFinal`, everything does. */
  end(error: (outcome: 'none' | 'unknown') => ActorError, isFinal?: boolean): void {
    const all = [...this.#open.values(), ...this.#queue.filter((one) => !(one.isSent && one.request))];
    this.#open.clear();
    this.#queue = [];
    this.#queueBytes = this.#seen = 0;
    this.isHeld = false;
    this.connected();
    const failed = all.filter(({ text, target, request, isSent }) => {
      const goesOn = !isFinal && (!isSent || target?.isRepeatable);
      if (target && goesOn) this.#add({ text, target, request });
      return target && !goesOn;
    });
    for (const entry of failed) {
      const hasLeft = entry.request ? entry.request.sink.stage !== 'queued' : entry.isSent;
      this.#fail(entry, error(hasLeft ? 'unknown' : 'none'));
    }
  }

  #add(entry: Entry): void {
    this.#queue.push(entry);
    this.#queueBytes += weightOf(entry.text);
    this.#pump();
  }

  /** Returns the weight of the entry. */
  #remove(at: number): number {
    const bytes = weightOf((this.#queue.splice(at, 1)[0] as Entry).text);
    this.#queueBytes -= bytes;
    return bytes;
  }

  #pump(): void {
    for (let entry; (entry = this.#queue[this.#sent]);) {
      const { text, target, request, isSent } = entry;
      if (this.#sentBytes >= (this.#limits?.windowBytes ?? 0) || (this.isHeld && target && !isSent)) return;
      const tooLarge = target && !isSent && this.#tooLarge(text, target);
      if (tooLarge) {
        this.#remove(this.#sent);
        this.#fail(entry, tooLarge);
        continue;
      }
      if (request && !isSent) {
        request.sink.stage = 'sent';
        this.#open.set(request.id, entry);
      }
      entry.isSent = true;
      this.#sent += 1;
      this.#sentBytes += weightOf(text);
      this.#options.send(text);
    }
  }

  /** Sent, such a frame would break each new connection. */
  #tooLarge(text: string, { address }: Target): ActorError | false {
    const max = this.#limits?.frameMaxBytes ?? Infinity;
    return (
      3 * text.length > max &&
      new TextEncoder().encode(text).length > max &&
      new ActorError('ACTOR_FRAME_TOO_LARGE', `Can't send ${address}: it has more than ${max} bytes.`)
    );
  }

  #fail({ request }: Entry, error: ActorError): void {
    if (request) this.asking.rejected(request.id, error);
    else this.#options.onError(error);
  }

  /** A plain tell has nobody who waits for its error. */
  #told(error: ActorError, request: unknown): ActorError {
    if (!request) this.#options.onError(error);
    return error;
  }
}
