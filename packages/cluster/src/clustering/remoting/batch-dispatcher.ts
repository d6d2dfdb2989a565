// Reads the incoming batches of one session and dispatches each envelope. An undecodable payload loses only
// its own message, which becomes a dead letter. A malformed batch throws ACTOR_BAD_FRAME at the point of the
// error.

import { Buffer } from 'node:buffer';
import { ActorError, type MessageKind, type Runtime } from '@actor/core';
import { type BridgePort, type Exchange, type Inbound, ServedAsk, ServedStream } from '@actor/core/internal';
import { ownedBytes, type Serializer } from '@actor/core/plugin';
import type { RemotingLimits } from '../../codec/limits.ts';
import { MessageHeaderReader } from './message-header.ts';
import { InboundParts, orderingKey } from './payload-parts.ts';
import { type PayloadReader, createPayloadReader } from './payload-codec.ts';
import type { RemoteRecipient } from './remote-recipient.ts';
import { InboundStringTable } from './string-table.ts';
import { detailsMaxBytes, fromWireError } from './wire-error.ts';
import {
  asBuffer,
  badFrameError,
  BatchReader,
  envelopesPerBatchMax,
  headerFlag,
  envelopeKind,
  stringMaxBytes,
} from '../../codec/wire.ts';
import { readGeneratedKey } from './generated-key.ts';

const shapeKeysMax = 64;

export interface BatchDispatcherOptions {
  readonly limits: RemotingLimits;
  readonly serializer: Serializer;
  readonly runtime: Pick<Runtime, 'wallMs'>;
  readonly localSystem: BridgePort;
  readonly origin: string;
  readonly peerOrigin: string;
  /** True if the bytes passed to `read` may be retained without copying them. */
  readonly ownsBytes: boolean;
  readonly exchange: Exchange<RemoteRecipient>;
}

export class BatchDispatcher {
  readonly #options: BatchDispatcherOptions;
  readonly #decoder: PayloadReader;
  readonly #stringTable = new InboundStringTable();
  /** The header of the message that is being read. */
  readonly #headerReader: MessageHeaderReader;
  readonly #inboundParts = new InboundParts();
  /** The size of the next envelope's payload, if that payload arrives in parts. */
  #nextLargePayloadBytes: number | undefined;
  #reader = new BatchReader(Buffer.alloc(0));
  #bytes: Buffer = Buffer.alloc(0);
  #nowMs = 0;

  constructor(options: BatchDispatcherOptions) {
    this.#options = options;
    this.#headerReader = new MessageHeaderReader(this.#stringTable, options.localSystem, options.peerOrigin);
    this.#decoder = createPayloadReader(options.serializer, {
      limits: options.limits,
      ref: (address, { uid, protocol }) => options.localSystem.ref(address, { uid, protocol }),
    });
  }

  /** True while views of the bytes passed to `read` may be waiting for the rest of a large payload. */
  get mayRetainBytes(): boolean {
    return !this.#inboundParts.isEmpty;
  }

  /**
   * Dispatches the envelopes in `bytes`, starting at the offset `start`.
   * @throws {@link ActorError} ACTOR_BAD_FRAME if the batch is malformed. The envelopes before the error have
   * been dispatched.
   */
  read(bytes: Uint8Array, start: number, now: number): void {
    this.#bytes = asBuffer(bytes);
    this.#reader = new BatchReader(this.#bytes, start);
    this.#nowMs = now;
    this.#nextLargePayloadBytes = undefined;
    for (let count = 0; !this.#reader.isAtEnd; count += 1) {
      if (count >= envelopesPerBatchMax) throw badFrameError('it has too many envelopes');
      this.#dispatch(this.#reader.byte());
    }
  }

  #dispatch(envelopeType: number): void {
    const reader = this.#reader;
    const { asking, serving, watching, watched } = this.#options.exchange;
    switch (envelopeType) {
      case envelopeKind.tell:
        return this.#readTell();
      case envelopeKind.ask:
      case envelopeKind.voidAsk:
        return this.#readRequest('ask', envelopeType === envelopeKind.voidAsk);
      case envelopeKind.stream:
      case envelopeKind.voidStream:
        return this.#readRequest('stream', envelopeType === envelopeKind.voidStream);
      case envelopeKind.shape:
        return this.#readObjectShape();
      case envelopeKind.resolve:
      case envelopeKind.item:
        return this.#readReply(envelopeType === envelopeKind.resolve);
      case envelopeKind.reject:
        return this.#readRejection();
      case envelopeKind.end: {
        const id = reader.integer();
        return this.#runInOrder(this.#replyOrderingKey(id), () => asking.ended(id));
      }
      case envelopeKind.credit:
        return serving.grant(reader.integer(), reader.integer());
      case envelopeKind.cancel:
        return serving.cancel(reader.integer(), reader.integer() === 1);
      case envelopeKind.started:
        return asking.started(reader.integer());
      case envelopeKind.watch: {
        const id = reader.integer();
        const path = this.#stringTable.read(reader);
        return watched.watch(id, this.#options.localSystem.local(path, reader.integer() || undefined));
      }
      case envelopeKind.unwatch:
        return watched.unwatch(reader.integer());
      case envelopeKind.terminated: {
        const id = reader.integer();
        // Report the actor's termination only after all large payloads that are still incomplete, so that it
        // doesn't overtake any message that the actor sent.
        return this.#inboundParts.runInOrder(undefined, () => watching.terminated(id));
      }
      case envelopeKind.large:
        return this.#expectLargePayload(reader.integer());
      case envelopeKind.part: {
        const length = reader.integer();
        const start = reader.skip(length);
        return this.#inboundParts.add(this.#retainBytes(start, start + length));
      }
      default:
        throw badFrameError(`it has an envelope of unknown type ${envelopeType}`);
    }
  }

  #readTell(): void {
    this.#headerReader.read(this.#reader);
    this.#deliver('tell', undefined);
  }

  #readRequest(messageKind: 'ask' | 'stream', isVoid: boolean): void {
    this.#headerReader.read(this.#reader);
    const reader = this.#reader;
    const id = reader.integer();
    const credit = messageKind === 'stream' ? reader.integer() : 0;
    const deadlineMs =
      (this.#headerReader.flags & headerFlag.deadline) === 0 ? Infinity : this.#nowMs + reader.integer();
    const key = (this.#headerReader.flags & headerFlag.key) === 0 ? undefined : reader.text(stringMaxBytes);
    const generated =
      (this.#headerReader.flags & headerFlag.generatedKey) === 0
        ? undefined
        : readGeneratedKey(reader, this.#options.runtime);
    const askId =
      (this.#headerReader.flags & headerFlag.askId) === 0 ? undefined : reader.text(stringMaxBytes);
    const causes =
      (this.#headerReader.flags & headerFlag.causes) === 0
        ? undefined
        : this.#headerReader.readCauses(this.#reader);
    if (isVoid) {
      reader.skip(reader.integer());
      this.#discardLargePayload();
      return;
    }
    const { serving } = this.#options.exchange;
    if (serving.has(id)) throw badFrameError('it reuses the id of an open request');
    const head = {
      id,
      method: this.#headerReader.method,
      cause: causes?.cause,
      readOnlyFor: causes?.readOnlyFor,
      deadlineMs,
    };
    const request =
      messageKind === 'ask'
        ? new ServedAsk(serving, head, key, generated, askId)
        : new ServedStream(serving, head, credit);
    const deliveredKind = key === undefined ? messageKind : 'tell';
    if (serving.size >= this.#options.limits.requestsMax) {
      this.#reportDeadLetter(deliveredKind, 'queue-full');
      reader.skip(reader.integer());
      this.#discardLargePayload();
      request.reject(
        new ActorError(
          'ACTOR_SEND_QUEUE_FULL',
          'The receiving node has too many open requests from this node. Retry later.',
        ),
      );
      return;
    }
    this.#deliver(deliveredKind, request);
  }

  #deliver(deliveryKind: MessageKind, reply: ServedAsk | ServedStream | undefined): void {
    if (this.#nextLargePayloadBytes !== undefined) {
      this.#deliverLarge(deliveryKind, reply, this.#nextLargePayloadBytes);
      return;
    }
    let payload: unknown;
    try {
      payload = this.#decodePayload();
    } catch (error) {
      if (!this.#isPayloadError) throw error;
      this.#reportDeadLetter(deliveryKind, 'undecodable');
      reply?.reject(error as ActorError);
      return;
    }
    const inbound = this.#buildInboundMessage(deliveryKind, reply, payload);
    if (this.#inboundParts.isFull && this.#inboundParts.has(this.#orderingKey)) {
      this.#reportDeadLetter(deliveryKind, 'queue-full');
      reply?.reject(
        new ActorError(
          'ACTOR_SEND_QUEUE_FULL',
          'Too many messages are queued behind a large message on the receiving node. Retry later.',
        ),
      );
      return;
    }
    // Register the request only after its payload has been read. Reading throws if the batch is malformed,
    // and a request that was registered before that would stay open forever.
    if (reply !== undefined) this.#options.exchange.serving.add(reply);
    if (this.#inboundParts.isEmpty) this.#options.localSystem.deliver(inbound);
    else this.#inboundParts.runInOrder(this.#orderingKey, () => this.#options.localSystem.deliver(inbound));
  }

  /**
   * Delivers the message once all parts of its payload have arrived. The request is registered immediately,
   * so that it can be cancelled.
   */
  #deliverLarge(deliveryKind: MessageKind, reply: ServedAsk | ServedStream | undefined, bytes: number): void {
    this.#reader.skip(this.#reader.integer());
    this.#nextLargePayloadBytes = undefined;
    if (reply !== undefined) this.#options.exchange.serving.add(reply);
    const inbound = this.#buildInboundMessage(deliveryKind, reply, undefined);
    this.#inboundParts.expectPayload(this.#orderingKey, bytes, (whole) => {
      let payload: unknown;
      try {
        payload = this.#decoder.decode(whole, 0, whole.length);
      } catch (error) {
        this.#reportDeadLetter(deliveryKind, 'undecodable', inbound);
        reply?.reject(error as ActorError);
        return;
      }
      this.#options.localSystem.deliver({ ...inbound, payload });
    });
  }

  #buildInboundMessage(deliveryKind: MessageKind, reply: Inbound['reply'], payload: unknown): Inbound {
    return {
      path: this.#headerReader.path,
      uid: this.#headerReader.uid,
      kind: deliveryKind,
      method: this.#headerReader.method,
      payload,
      sender: this.#headerReader.sender,
      reply,
      headers: this.#headerReader.headers,
    };
  }

  get #orderingKey(): string {
    return orderingKey(this.#headerReader.path, this.#headerReader.sender?.address);
  }

  /** Discards the parts of a dropped message's large payload, which the peer still sends. */
  #discardLargePayload(): void {
    if (this.#nextLargePayloadBytes !== undefined)
      this.#inboundParts.expectPayload('', this.#nextLargePayloadBytes, () => {});
    this.#nextLargePayloadBytes = undefined;
  }

  #expectLargePayload(bytes: number): void {
    if (bytes === 0 || bytes > this.#options.limits.frameMaxBytes) {
      throw badFrameError(`it announces a payload of ${bytes} bytes`);
    }
    this.#nextLargePayloadBytes = bytes;
  }

  /** Returns a range of the batch that is safe to retain, copying it if necessary. */
  #retainBytes(start: number, end: number): Buffer {
    const bytes = this.#bytes.subarray(start, end);
    return asBuffer(this.#options.ownsBytes ? ownedBytes(bytes) : new Uint8Array(bytes));
  }

  #runInOrder(order: string, body: () => void): void {
    if (this.#inboundParts.isEmpty) body();
    else this.#inboundParts.runInOrder(order, body);
  }

  #isPayloadError = false;

  /**
   * Decodes the next payload. Returns undefined if it is empty or larger than
   * `maxBytes`. If this method throws, `#isPayloadError` tells the caller whether only the payload is invalid
   * (true) or the whole batch (false).
   */
  #decodePayload(maxBytes = Infinity): unknown {
    this.#isPayloadError = false;
    const length = this.#reader.integer();
    const start = this.#reader.skip(length);
    if (length === 0 || length > maxBytes) return undefined;
    this.#isPayloadError = true;
    return this.#decoder.decode(this.#bytes, start, start + length);
  }

  #reportDeadLetter(
    deliveryKind: MessageKind,
    reason: 'undecodable' | 'queue-full',
    { method, path, sender }: Pick<Inbound, 'method' | 'path' | 'sender'> = this.#headerReader,
  ): void {
    this.#options.localSystem.deadLetter({
      message: { name: method, payload: undefined, kind: deliveryKind },
      recipient: `${this.#options.origin}/${path}`,
      sender: sender?.address,
      reason,
    });
  }

  #readObjectShape(): void {
    const count = this.#reader.integer();
    if (count > shapeKeysMax) throw badFrameError('it defines a shape with too many keys');
    const keys = Array.from({ length: count }, () => this.#reader.text(stringMaxBytes * 4));
    this.#decoder.defineShape(keys);
  }

  #readReply(isLast: boolean): void {
    const id = this.#reader.integer();
    const length = this.#reader.integer();
    const start = this.#reader.skip(length);
    const { asking } = this.#options.exchange;
    const deliverReply = (bytes: Buffer, from: number, to: number): void =>
      asking.answer(id, isLast, () => (from === to ? undefined : this.#decoder.decode(bytes, from, to)));
    const largeBytes = this.#nextLargePayloadBytes;
    if (largeBytes !== undefined) {
      this.#nextLargePayloadBytes = undefined;
      this.#inboundParts.expectPayload(this.#replyOrderingKey(id), largeBytes, (whole) =>
        deliverReply(whole, 0, whole.length),
      );
    } else if (this.#inboundParts.isEmpty) deliverReply(this.#bytes, start, start + length);
    else {
      const retained = this.#retainBytes(start, start + length);
      this.#inboundParts.runInOrder(this.#replyOrderingKey(id), () =>
        deliverReply(retained, 0, retained.length),
      );
    }
  }

  #readRejection(): void {
    const id = this.#reader.integer();
    const code = this.#stringTable.read(this.#reader);
    const isUnknown = this.#reader.byte() !== 0;
    const message = this.#reader.text(stringMaxBytes);
    let details: unknown;
    try {
      details = this.#decodePayload(detailsMaxBytes);
    } catch (error) {
      if (!this.#isPayloadError) throw error;
    }
    const { asking } = this.#options.exchange;
    const error = fromWireError({ code, message, outcome: isUnknown ? 'unknown' : 'none', details });
    this.#runInOrder(this.#replyOrderingKey(id), () => asking.rejected(id, error));
  }

  /**
   * Returns the key that orders a reply after the earlier messages from the replying actor to the asking
   * actor. If the ask was not sent by an actor, the reply gets a key of its own and waits for no other
   * message.
   */
  #replyOrderingKey(id: number): string {
    const request = this.#options.exchange.asking.get(id);
    const sender = request?.envelope.sender;
    return sender === undefined ? `#${id}` : orderingKey(sender.path, request?.to.address);
  }
}
