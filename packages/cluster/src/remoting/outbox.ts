// What one session has to say: envelopes are written as they come into one buffer, and leave as one batch. Paths, names
// and addresses travel in full once and as numbers afterwards; the other side counts along, in the order of the session.

import { Buffer } from 'node:buffer';
import { ActorError } from '@actor/core';
import {
  type AnsweredRequest,
  type Envelope,
  escapeSurrogates,
  type OpenRequest,
  type Serializer,
  withParsedHeader,
} from '@actor/core/plugin';
import { Batch, newList } from './batch.ts';
import type { RemotingLimits } from './limits.ts';
import { HeadWriter } from './message-head.ts';
import { OutboundPayloads } from './outbound-payloads.ts';
import { OutboundParts } from './parts.ts';
import { plainMaxBytes } from './plain-payload.ts';
import type { RemoteRecipient } from './remote-recipient.ts';
import { OutboundTexts } from './texts.ts';
import { briefly, toldError } from './told-error.ts';
import { BatchWriter, envelopesMax, frameHeaderBytes, kind, textMaxBytes } from './wire.ts';

export interface OutboxOptions {
  readonly limits: RemotingLimits;
  readonly serializer: Serializer;
  /** This node's own: addresses below it travel without it. */
  readonly origin: string;
  /** Room that the channel needs before a frame. */
  readonly channelHeadBytes: number;
  /** Whether the other side reads objects of any size. @defaultValue it does not */
  readonly isLargeRead?: (() => boolean) | undefined;
  /** Whether the other side puts large payloads together. @defaultValue it does not */
  readonly takesParts?: () => boolean;
  /** The longest path or address that the other side reads. @defaultValue that of the first release */
  readonly addressMaxBytes?: number | undefined;
  /** Something other than a message waits to be taken. */
  readonly onWritten?: () => void;
}

export class Outbox {
  windowMaxBytes: number;
  readonly #batchMaxBytes: number;
  readonly #headBytes: number;
  readonly #writer: BatchWriter;
  readonly #payloads: OutboundPayloads;
  readonly #texts: OutboundTexts;
  readonly #head: HeadWriter;
  readonly #parts = new OutboundParts();
  readonly #takesParts: () => boolean;
  readonly #written: () => void;
  #hasPart = false;
  #messages: (RemoteRecipient | Envelope)[] = newList();
  #requests: OpenRequest[] = newList();
  /** Requests of the other side whose handlers have begun. */
  #begun: AnsweredRequest[] = [];

  constructor({
    limits,
    serializer,
    origin,
    channelHeadBytes,
    isLargeRead,
    takesParts = () => false,
    addressMaxBytes = textMaxBytes,
    onWritten = () => {},
  }: OutboxOptions) {
    const { batchMaxBytes, windowMaxBytes } = limits;
    this.#takesParts = takesParts;
    this.#written = onWritten;
    this.windowMaxBytes = windowMaxBytes;
    this.#batchMaxBytes = batchMaxBytes;
    const headBytes = channelHeadBytes + frameHeaderBytes;
    this.#headBytes = headBytes;
    this.#writer = new BatchWriter({ batchMaxBytes, headBytes, plainMaxBytes });
    this.#payloads = new OutboundPayloads(this.#writer, { limits, serializer, headBytes, isLargeRead });
    this.#texts = new OutboundTexts(this.#writer, Math.min(addressMaxBytes, this.#payloads.maxBytes / 2));
    this.#head = new HeadWriter(this.#writer, this.#texts, origin);
  }

  /** Bytes waiting. */
  get bytes(): number {
    return this.#writer.length + (this.#payloads.tail?.length ?? 0);
  }

  /** Bytes of large payloads that wait beside the batch. */
  get largeBytes(): number {
    return this.#parts.bytes;
  }

  /** The batch must be taken before anything else is written. */
  get isFull(): boolean {
    const { length, count } = this.#writer;
    return this.#payloads.tail !== undefined || length >= this.#batchMaxBytes || count >= envelopesMax;
  }

  get count(): number {
    return this.#writer.count;
  }

  /**
   * Writes a tell, or the ask or stream of `request`. The caller tells the session.
   * @throws {@link ActorError} ACTOR_NOT_SERIALIZABLE, ACTOR_FRAME_TOO_LARGE, or ACTOR_SEND_QUEUE_FULL when too many large payloads wait
   * already; nothing is written then.
   */
  message(
    recipient: RemoteRecipient,
    envelope: Envelope,
    request: OpenRequest | undefined,
    now: number,
  ): void {
    const written = withParsedHeader(envelope);
    const { method, payload, headers } = written;
    if (headers !== undefined) this.#head.check(headers);
    const payloads = this.#payloads;
    // One without a contract is another one each time.
    payloads.prepare(payload, method.name, payloads.messages, method.index < 0 ? undefined : method);
    const isLarge = payload !== undefined && this.#isLarge();
    if (isLarge) this.#requireRoom(method.name);
    const writer = this.#writer;
    const { length, count } = writer;
    const texts = this.#texts.size;
    let offset = length;
    let isWritten = false;
    try {
      if (isLarge) this.#announce();
      offset = writer.length;
      writer.open(request === undefined ? kind.tell : request.sink.kind === 'ask' ? kind.ask : kind.stream);
      this.#head.write(recipient, written, request?.sink);
      if (request !== undefined) this.#head.writeRequest(request, now);
      if (isLarge) writer.byte(0);
      else payloads.write(payload);
      payloads.requireFit(writer.length - length + (payloads.tail?.length ?? 0), method.name);
      isWritten = true;
    } finally {
      if (!isWritten) {
        payloads.tail = undefined;
        writer.truncate(length, count);
        this.#texts.forget(texts);
      }
    }
    // Whoever loses the last part of it has lost the message.
    if (isLarge) this.#parts.add(payloads.pieces(), [recipient, envelope]);
    else this.#messages.push(recipient, envelope);
    if (request !== undefined) {
      request.offset = offset;
      this.#requests.push(request);
    }
  }

  /** Makes an ask or stream void, so that it never runs. False when it has left already. */
  void(request: OpenRequest): boolean {
    // Undefined while it is in the batch that is being written.
    const batch = request.batch as Batch | undefined;
    if (batch?.sent === true) return false;
    const number = request.sink.kind === 'ask' ? kind.voidAsk : kind.voidStream;
    this.#parts.forget(request.envelope);
    if (batch === undefined) this.#writer.patch(request.offset, number);
    else batch.frame[this.#headBytes + request.offset] = number;
    return true;
  }

  /** @throws {@link ActorError} as `message` does. */
  answer(
    number: typeof kind.resolve | typeof kind.item,
    { id, method }: Pick<AnsweredRequest, 'id' | 'method'>,
    value: unknown,
  ): void {
    const payloads = this.#payloads;
    payloads.prepare(value, 'the answer', payloads.answers, method);
    const isLarge = value !== undefined && this.#isLarge();
    if (isLarge) this.#announce();
    this.#writer.open(number);
    this.#writer.integer(id);
    if (isLarge) {
      this.#writer.byte(0);
      this.#parts.add(payloads.pieces(), undefined);
    } else payloads.write(value);
    this.#written();
  }

  /** Writes the next part of a large payload. False: there is none. */
  part(): boolean {
    const part = this.#parts.next();
    if (part === undefined) return false;
    this.#writer.open(kind.part);
    this.#writer.integer(part.bytes.length);
    this.#payloads.tail = part.bytes;
    this.#hasPart = true;
    if (part.completes !== undefined) this.#messages.push(...part.completes);
    return true;
  }

  /** Nothing more is sent. Returns the messages whose payloads have not left whole. */
  end(): readonly (readonly [RemoteRecipient, Envelope])[] {
    return this.#parts.end();
  }

  /** Returns what is told instead of a refusal that can't travel whole. */
  reject(id: number, error: ActorError): ActorError | undefined {
    const { code, message, outcome, details } = toldError(error);
    const fault = this.#payloads.faultOf(details);
    if (fault !== undefined && error.code === 'ACTOR_REFUSED') {
      const why = `The refusal was lost: ${fault.message}`;
      const lost = new ActorError(fault.code, why, { details: fault.details, outcome: 'unknown' });
      this.reject(id, lost);
      return lost;
    }
    const rest = fault === undefined ? details : briefly(details);
    const sent = fault === undefined || this.#payloads.faultOf(rest) === undefined ? rest : undefined;
    // A character takes three bytes at most, except for a lone surrogate, whose escape takes seven.
    const maxBytes = Math.min(textMaxBytes, this.#payloads.maxBytes / 4);
    const start = message.slice(0, Math.floor(maxBytes / 3));
    const isWhole = start.length === message.length && Buffer.byteLength(escapeSurrogates(start)) <= maxBytes;
    const shown = isWhole ? start : start.toWellFormed();
    const writer = this.#writer;
    writer.open(kind.reject);
    writer.integer(id);
    this.#texts.write(code);
    writer.byte(outcome === 'none' ? 0 : 1);
    writer.text(shown);
    this.#payloads.write(sent);
    this.#written();
    return undefined;
  }

  /** An envelope that is its number alone, or has one argument more. */
  note(number: number, id: number, argument?: number): void {
    this.#writer.open(number);
    this.#writer.integer(id);
    if (argument !== undefined) this.#writer.integer(argument);
    this.#written();
  }

  /** The handler of a request has begun: noted by `mentionBegun`. */
  begun(request: AnsweredRequest): void {
    this.#begun.push(request);
    this.#written();
  }

  /** Writes which handlers have begun; one that has answered by now needs no mention. */
  mentionBegun(): void {
    if (this.#begun.length === 0) return;
    for (const { closed, id } of this.#begun) {
      if (closed) continue;
      this.#writer.open(kind.started);
      this.#writer.integer(id);
    }
    this.#begun = [];
  }

  /** @throws {@link ActorError} ACTOR_NOT_SERIALIZABLE; nothing is written then. */
  watch(id: number, path: string, uid: number | undefined): void {
    this.#texts.requireShort(path);
    this.#writer.open(kind.watch);
    this.#writer.integer(id);
    this.#texts.write(path);
    // Uids begin at 1.
    this.#writer.integer(uid ?? 0);
    this.#written();
  }

  /** Closes the batch; undefined when nothing was written. */
  take(): Batch | undefined {
    if (this.#writer.length === 0) return undefined;
    const batch = new Batch(
      this.#writer.take(),
      this.#payloads.tail,
      this.#messages,
      this.#requests,
      this.#hasPart,
    );
    for (const request of this.#requests) request.batch = batch;
    this.#payloads.tail = undefined;
    this.#hasPart = false;
    this.#messages = newList();
    this.#requests = newList();
    return batch;
  }

  /** Does what was encoded last travel in parts? */
  #isLarge(): boolean {
    return this.#payloads.isLarge && this.#takesParts();
  }

  #requireRoom(what: string): void {
    const waitingBytes = this.#parts.bytes;
    if (waitingBytes === 0 || waitingBytes + this.#payloads.length <= this.windowMaxBytes) return;
    const why = `"${what}" is large, and ${waitingBytes} bytes of other large messages wait already.`;
    throw new ActorError('ACTOR_SEND_QUEUE_FULL', why, { details: { waitingBytes } });
  }

  #announce(): void {
    this.#writer.open(kind.large);
    this.#writer.integer(this.#payloads.length);
  }
}
