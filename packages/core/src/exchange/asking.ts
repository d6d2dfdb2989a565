// The side of a line that sends and asks. What comes back settles the sink that waits in this process. What the caller withdraws is made void
// while it is still here, and cancelled on the other side after that. Each message that does not leave is a dead letter.

import type { DeadLetterReason, Discard } from '../contract/dead-letter.ts';
import type { Envelope } from '../contract/envelope.ts';
import type { Recipient } from '../contract/recipient.ts';
import type { SendResult } from '../contract/ref.ts';
import { ActorError, type ActorErrorCode, isActorError, type Outcome } from '../errors.ts';
import type { Logger } from '../runtime/logger.ts';
import type { AskingLine, OpenRequest } from './line.ts';
import { OpenRequests } from './open-requests.ts';

/** @experimental */
export interface AskingOptions {
  /** Accounts for a message that is given up. */
  readonly discard: Discard;
  /** Hears of values that can't travel. */
  readonly logger: Pick<Logger, 'warn'>;
  /**
   * How many asks and streams may be open at once.
   * @defaultValue 65,536, which is the most
   */
  readonly requestsMax?: number | undefined;
}

/** Why a line refuses a message, as its dead letter has it. */
const reasons: { readonly [Code in ActorErrorCode]?: DeadLetterReason } = {
  ACTOR_SEND_QUEUE_FULL: 'queue-full',
  ACTOR_PROTOCOL_MISMATCH: 'incompatible',
  ACTOR_FRAME_TOO_LARGE: 'too-large',
};

/** @experimental */
export class Asking<To extends Recipient> {
  readonly #line: AskingLine<To>;
  readonly #options: AskingOptions;
  readonly #requests: OpenRequests<To>;

  constructor(line: AskingLine<To>, options: AskingOptions) {
    this.#line = line;
    this.#options = options;
    this.#requests = new OpenRequests(options.requestsMax);
  }

  /** The number of open asks and streams. */
  get size(): number {
    return this.#requests.size;
  }

  /** As {@link Recipient.send}. */
  send(to: To, envelope: Envelope): SendResult {
    const line = this.#line;
    const sink = envelope.reply;
    if (!line.hasRoom || (sink !== undefined && this.#requests.isFull)) {
      this.#options.discard(envelope, to.address, 'queue-full');
      sink?.reject(line.queueFull(to));
      return 'rejected';
    }
    const request = sink === undefined ? undefined : this.#requests.add(to, envelope, sink);
    try {
      line.message(to, envelope, request);
    } catch (error) {
      if (request !== undefined) this.#requests.remove(request);
      return this.#refuse(to, envelope, error);
    }
    if (request !== undefined) this.#follow(request);
    return 'accepted';
  }

  /** Undefined when it is answered or withdrawn. */
  get(id: number): OpenRequest<To> | undefined {
    return this.#requests.get(id);
  }

  /** The answer to an ask, which is the last, or a value of a stream. `decode` throws an ActorError when it is none. */
  answer(id: number, isLast: boolean, decode: () => unknown): void {
    const request = this.#requests.get(id);
    if (request === undefined) return;
    const { sink } = request;
    let value: unknown;
    try {
      if (isLast !== (sink.kind === 'ask'))
        throw new ActorError('ACTOR_BAD_FRAME', 'The other side answered in the wrong way.');
      value = decode();
    } catch (error) {
      if (!isActorError(error)) throw error;
      const { code, message, details } = error;
      this.rejected(id, new ActorError(code, message, { details, outcome: 'unknown' }));
      if (sink.kind === 'stream') this.#line.cancel(id, false, error);
      return;
    }
    if (sink.kind === 'ask') {
      this.#requests.remove(request);
      sink.resolve(value);
    } else {
      sink.next(value);
      // Beyond its credit the sink has ended the stream.
      if (sink.closed) this.#withdraw(request, undefined);
    }
  }

  rejected(id: number, error: ActorError): void {
    const request = this.#requests.get(id);
    if (request === undefined) return;
    this.#requests.remove(request);
    request.sink.reject(error);
  }

  /** A stream has ended in good order. */
  ended(id: number): void {
    const request = this.#requests.get(id);
    if (request?.sink.kind !== 'stream') return;
    this.#requests.remove(request);
    request.sink.end();
  }

  /** The handler has begun. */
  started(id: number): void {
    const request = this.#requests.get(id);
    if (request !== undefined) request.sink.stage = 'started';
  }

  /** Another line takes the open requests over. */
  forget(): void {
    this.#requests.drain();
  }

  /** The line is lost: what never left did not happen, and the rest may have. */
  end(lost: (outcome: Outcome) => ActorError): void {
    for (const { sink } of this.#requests.drain())
      sink.reject(lost(sink.stage === 'queued' ? 'none' : 'unknown'));
  }

  /** From now on the caller may withdraw the request, and grant credit. */
  #follow(request: OpenRequest<To>): void {
    const { id, sink } = request;
    const withdraw = (reason: unknown): void => this.#withdraw(request, reason);
    sink.onAbort = withdraw;
    if (sink.kind === 'stream') {
      sink.onCredit = (added) => {
        if (this.#requests.get(id) === request) this.#line.credit(id, added);
      };
    }
    // A getter of the payload may have withdrawn it.
    if (sink.withdrawn !== undefined) withdraw(undefined);
  }

  #withdraw(request: OpenRequest<To>, reason: unknown): void {
    if (!this.#requests.remove(request)) return;
    const { id, to, envelope, sink } = request;
    const isExpired = sink.withdrawn === 'expired';
    if (this.#line.takeBack(request))
      this.#options.discard(envelope, to.address, isExpired ? 'expired' : 'cancelled');
    else this.#line.cancel(id, isExpired, reason);
  }

  #refuse({ address }: To, envelope: Envelope, error: unknown): SendResult {
    if (!isActorError(error)) throw error;
    const { code, message } = error;
    const reason = reasons[code] ?? 'not-serializable';
    // The other reasons say nothing about this message.
    if (reason === 'not-serializable' || reason === 'too-large')
      this.#options.logger.warn({ code, recipient: address, method: envelope.method.name }, message);
    this.#options.discard(envelope, address, reason);
    envelope.reply?.reject(error);
    return reason === 'queue-full' ? 'rejected' : 'dropped';
  }
}
