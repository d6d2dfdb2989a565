// Reads the batches of one session and acts on each envelope. A payload that can't be decoded costs its own message, and
// that message is accounted for. A batch that breaks the layout throws ACTOR_BAD_FRAME where it breaks.

import { Buffer } from 'node:buffer';
import { ActorError, type MessageKind } from '@actor/core';
import {
  type BridgePort,
  type Exchange,
  type Inbound,
  ownedBytes,
  type Serializer,
  ServedAsk,
  ServedStream,
} from '@actor/core/plugin';
import type { RemotingLimits } from './limits.ts';
import { HeadReader } from './message-head.ts';
import { InboundParts, orderOf } from './parts.ts';
import { type PayloadReader, readerFor } from './payload-codec.ts';
import type { RemoteRecipient } from './remote-recipient.ts';
import { InboundTexts } from './texts.ts';
import { detailsMaxBytes, errorTold } from './told-error.ts';
import { asBuffer, badFrame, BatchReader, envelopesMax, field, kind, textMaxBytes } from './wire.ts';

const shapeKeysMax = 64;

export interface InboxOptions {
  readonly limits: RemotingLimits;
  readonly serializer: Serializer;
  readonly localSystem: BridgePort;
  readonly origin: string;
  readonly peerOrigin: string;
  /** Whether what `read` gets may be kept. */
  readonly ownsBytes: boolean;
  readonly exchange: Exchange<RemoteRecipient>;
}

export class Inbox {
  readonly #options: InboxOptions;
  readonly #decoder: PayloadReader;
  readonly #texts = new InboundTexts();
  /** Of the message that is being read. */
  readonly #head: HeadReader;
  readonly #parts = new InboundParts();
  /** How many bytes the payload of the next envelope has, where that follows in parts. */
  #largeBytes: number | undefined;
  #reader = new BatchReader(Buffer.alloc(0));
  #bytes: Buffer = Buffer.alloc(0);
  #now = 0;

  constructor(options: InboxOptions) {
    this.#options = options;
    this.#head = new HeadReader(this.#texts, options.localSystem, options.peerOrigin);
    this.#decoder = readerFor(options.serializer, {
      limits: options.limits,
      ref: (address, { uid, protocol }) => options.localSystem.ref(address, { uid, protocol }),
    });
  }

  /**
   * Acts on the envelopes in `bytes` from `start` on.
   * @throws {@link ActorError} ACTOR_BAD_FRAME; the envelopes before the bad one have been acted on.
   */
  read(bytes: Uint8Array, start: number, now: number): void {
    this.#bytes = asBuffer(bytes);
    this.#reader = new BatchReader(this.#bytes, start);
    this.#now = now;
    this.#largeBytes = undefined;
    for (let count = 0; !this.#reader.done; count += 1) {
      if (count >= envelopesMax) throw badFrame('it has too many envelopes');
      this.#envelope(this.#reader.byte());
    }
  }

  #envelope(number: number): void {
    const reader = this.#reader;
    const { asking, serving, watching, watched } = this.#options.exchange;
    switch (number) {
      case kind.tell:
        return this.#tell();
      case kind.ask:
      case kind.voidAsk:
        return this.#request('ask', number === kind.voidAsk);
      case kind.stream:
      case kind.voidStream:
        return this.#request('stream', number === kind.voidStream);
      case kind.shape:
        return this.#shape();
      case kind.resolve:
      case kind.item:
        return this.#answer(number === kind.resolve);
      case kind.reject:
        return this.#reject();
      case kind.end: {
        const id = reader.integer();
        return this.#inOrder(this.#orderOf(id), () => asking.ended(id));
      }
      case kind.credit:
        return serving.grant(reader.integer(), reader.integer());
      case kind.cancel:
        return serving.cancel(reader.integer(), reader.integer() === 1);
      case kind.started:
        return asking.started(reader.integer());
      case kind.watch: {
        const id = reader.integer();
        const path = this.#text();
        return watched.watch(id, this.#options.localSystem.local(path, reader.integer() || undefined));
      }
      case kind.unwatch:
        return watched.unwatch(reader.integer());
      case kind.terminated: {
        const id = reader.integer();
        // Behind all that the actor has sent, whoever it was for.
        return this.#parts.run(undefined, () => watching.terminated(id));
      }
      case kind.large:
        return this.#announced(reader.integer());
      case kind.part: {
        const length = reader.integer();
        const start = reader.skip(length);
        return this.#parts.add(this.#kept(start, start + length));
      }
      default:
        throw badFrame(`it has an envelope of the unknown kind ${number}`);
    }
  }

  #tell(): void {
    this.#head.read(this.#reader);
    this.#deliver('tell', undefined);
  }

  #request(messageKind: 'ask' | 'stream', isVoid: boolean): void {
    this.#head.read(this.#reader);
    const reader = this.#reader;
    const id = reader.integer();
    const credit = messageKind === 'stream' ? reader.integer() : 0;
    const deadlineMs = (this.#head.flags & field.deadline) === 0 ? Infinity : this.#now + reader.integer();
    const key = (this.#head.flags & field.key) === 0 ? undefined : reader.text(textMaxBytes);
    const cause = (this.#head.flags & field.causes) === 0 ? undefined : this.#head.causes(this.#reader);
    if (isVoid) {
      reader.skip(reader.integer());
      this.#ignoreLarge();
      return;
    }
    const { serving } = this.#options.exchange;
    if (serving.has(id)) throw badFrame('a request of it has a number that is in use');
    const head = { id, method: this.#head.method, cause, deadlineMs };
    const request =
      messageKind === 'ask' ? new ServedAsk(serving, head, key) : new ServedStream(serving, head, credit);
    const messageIs = key === undefined ? messageKind : 'tell';
    if (serving.size >= this.#options.limits.requestsMax) {
      this.#giveUp(messageIs, 'queue-full');
      reader.skip(reader.integer());
      this.#ignoreLarge();
      request.reject(new ActorError('ACTOR_SEND_QUEUE_FULL', 'The node has too many open requests.'));
      return;
    }
    this.#deliver(messageIs, request);
  }

  #deliver(kindOf: MessageKind, reply: ServedAsk | ServedStream | undefined): void {
    if (this.#largeBytes !== undefined) {
      this.#deliverLarge(kindOf, reply, this.#largeBytes);
      return;
    }
    let payload: unknown;
    try {
      payload = this.#decode();
    } catch (error) {
      if (!this.#isPayloadError) throw error;
      this.#giveUp(kindOf, 'undecodable');
      reply?.reject(error as ActorError);
      return;
    }
    const inbound = this.#inbound(kindOf, reply, payload);
    if (this.#parts.isFull && this.#parts.has(this.#order)) {
      this.#giveUp(kindOf, 'queue-full');
      reply?.reject(new ActorError('ACTOR_SEND_QUEUE_FULL', 'Too much waits behind a large message.'));
      return;
    }
    // Not before: what comes of a batch that breaks off here would stay open for nobody.
    if (reply !== undefined) this.#options.exchange.serving.add(reply);
    if (this.#parts.isEmpty) this.#options.localSystem.deliver(inbound);
    else this.#parts.run(this.#order, () => this.#options.localSystem.deliver(inbound));
  }

  /** Hands the message over when its payload is whole. The request is open from now on, so that it can be withdrawn. */
  #deliverLarge(kindOf: MessageKind, reply: ServedAsk | ServedStream | undefined, bytes: number): void {
    this.#reader.skip(this.#reader.integer());
    this.#largeBytes = undefined;
    if (reply !== undefined) this.#options.exchange.serving.add(reply);
    const inbound = this.#inbound(kindOf, reply, undefined);
    this.#parts.expect(this.#order, bytes, (whole) => {
      let payload: unknown;
      try {
        payload = this.#decoder.decode(whole, 0, whole.length);
      } catch (error) {
        this.#giveUp(kindOf, 'undecodable', inbound);
        reply?.reject(error as ActorError);
        return;
      }
      this.#options.localSystem.deliver({ ...inbound, payload });
    });
  }

  #inbound(kindOf: MessageKind, reply: Inbound['reply'], payload: unknown): Inbound {
    return {
      path: this.#head.path,
      uid: this.#head.uid,
      kind: kindOf,
      method: this.#head.method,
      payload,
      sender: this.#head.sender,
      reply,
      headers: this.#head.headers,
    };
  }

  get #order(): string {
    return orderOf(this.#head.path, this.#head.sender?.address);
  }

  /** The payload comes all the same. */
  #ignoreLarge(): void {
    if (this.#largeBytes !== undefined) this.#parts.expect('', this.#largeBytes, () => {});
    this.#largeBytes = undefined;
  }

  #announced(bytes: number): void {
    if (bytes === 0 || bytes > this.#options.limits.frameMaxBytes) {
      throw badFrame(`it announces a payload of ${bytes} bytes`);
    }
    this.#largeBytes = bytes;
  }

  /** A part of the batch that may be kept. */
  #kept(start: number, end: number): Buffer {
    const bytes = this.#bytes.subarray(start, end);
    return asBuffer(this.#options.ownsBytes ? ownedBytes(bytes) : new Uint8Array(bytes));
  }

  #inOrder(order: string, body: () => void): void {
    if (this.#parts.isEmpty) body();
    else this.#parts.run(order, body);
  }

  #isPayloadError = false;

  /** Reads a payload; undefined for a larger one. What throws while `#isPayloadError` is true concerns it alone. */
  #decode(maxBytes = Infinity): unknown {
    this.#isPayloadError = false;
    const length = this.#reader.integer();
    const start = this.#reader.skip(length);
    if (length === 0 || length > maxBytes) return undefined;
    this.#isPayloadError = true;
    return this.#decoder.decode(this.#bytes, start, start + length);
  }

  #giveUp(
    kindOf: MessageKind,
    reason: 'undecodable' | 'queue-full',
    { method, path, sender }: Pick<Inbound, 'method' | 'path' | 'sender'> = {
      method: this.#head.method,
      path: this.#head.path,
      sender: this.#head.sender,
    },
  ): void {
    this.#options.localSystem.deadLetter({
      message: { name: method, payload: undefined, kind: kindOf },
      recipient: `${this.#options.origin}/${path}`,
      sender: sender?.address,
      reason,
    });
  }

  #text(): string {
    return this.#texts.read(this.#reader);
  }

  #shape(): void {
    const count = this.#reader.integer();
    if (count > shapeKeysMax) throw badFrame('a shape of it has too many keys');
    const keys = Array.from({ length: count }, () => this.#reader.text(textMaxBytes * 4));
    this.#decoder.define(keys);
  }

  #answer(isLast: boolean): void {
    const id = this.#reader.integer();
    const length = this.#reader.integer();
    const start = this.#reader.skip(length);
    const { asking } = this.#options.exchange;
    const answer = (bytes: Buffer, from: number, to: number): void =>
      asking.answer(id, isLast, () => (from === to ? undefined : this.#decoder.decode(bytes, from, to)));
    const largeBytes = this.#largeBytes;
    if (largeBytes !== undefined) {
      this.#largeBytes = undefined;
      this.#parts.expect(this.#orderOf(id), largeBytes, (whole) => answer(whole, 0, whole.length));
    } else if (this.#parts.isEmpty) answer(this.#bytes, start, start + length);
    else {
      const kept = this.#kept(start, start + length);
      this.#parts.run(this.#orderOf(id), () => answer(kept, 0, kept.length));
    }
  }

  #reject(): void {
    const id = this.#reader.integer();
    const code = this.#text();
    const isUnknown = this.#reader.byte() !== 0;
    const message = this.#reader.text(textMaxBytes);
    let details: unknown;
    try {
      details = this.#decode(detailsMaxBytes);
    } catch (error) {
      if (!this.#isPayloadError) throw error;
    }
    const { asking } = this.#options.exchange;
    const error = errorTold({ code, message, outcome: isUnknown ? 'unknown' : 'none', details });
    this.#inOrder(this.#orderOf(id), () => asking.rejected(id, error));
  }

  /** Who asks whom: an answer stays behind the messages from that actor to the caller. Outside actors each ask is on its own. */
  #orderOf(id: number): string {
    const request = this.#options.exchange.asking.get(id);
    const sender = request?.envelope.sender;
    return sender === undefined ? `#${id}` : orderOf(sender.path, request?.to.address);
  }
}
