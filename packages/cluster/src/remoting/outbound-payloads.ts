// Payloads on their way into the batch. Each is read before anything of its envelope is written: to read it may run code of users,
// which may throw, or send messages itself.

import { ActorError, isActorError } from '@actor/core';
import type { Method, Serializer } from '@actor/core/plugin';
import type { RemotingLimits } from './limits.ts';
import { notSerializable } from './not-serializable.ts';
import { largeMinBytes } from './parts.ts';
import { type PayloadWriter, writerFor } from './payload-codec.ts';
import { Habits } from './plain-payload.ts';
import { shapesMaxBytes } from './shared-shapes.ts';
import { detailsMaxBytes } from './told-error.ts';
import { type BatchWriter, kind } from './wire.ts';

/** Bytes from this length on are not written into the batch: they close it, and their copy travels behind it. */
const tailMinBytes = 8_192;
/** In smaller frames there is no room to spare for shapes. */
const shapedFrameMinBytes = 1024 * 1024;

export interface OutboundPayloadsOptions {
  readonly limits: RemotingLimits;
  readonly serializer: Serializer;
  /** Room that a frame needs for headers. */
  readonly headBytes: number;
  /** Whether the other side reads objects of any size. @defaultValue it does not */
  readonly isLargeRead?: (() => boolean) | undefined;
}

export class OutboundPayloads {
  /** The largest message, with all that it has beside its payload. */
  readonly maxBytes: number;
  /** What has been sent as each message, and as the answer to those of each name. */
  readonly messages: Habits<Method>;
  readonly answers: Habits<string>;
  /** The payload that was written last, when it is not in the batch. */
  tail: Uint8Array | undefined;
  readonly #writer: BatchWriter;
  readonly #encoder: PayloadWriter;
  /** The payload that was prepared last is plain; else the encoder has it. */
  #isPlain = false;

  constructor(writer: BatchWriter, { limits, serializer, headBytes, isLargeRead }: OutboundPayloadsOptions) {
    const { batchMaxBytes, frameMaxBytes } = limits;
    const sharesShapes = frameMaxBytes >= shapedFrameMinBytes;
    // A batch that is not yet full takes one more message and the shapes that come with it, and must fit a frame with both.
    const roomBytes = frameMaxBytes - headBytes - batchMaxBytes - (sharesShapes ? shapesMaxBytes : 0);
    this.maxBytes = Math.max(0, roomBytes);
    this.messages = new Habits(limits);
    this.answers = new Habits(limits);
    this.#writer = writer;
    this.#encoder = writerFor(serializer, { limits, sharesShapes, isLargeRead });
  }

  /**
   * Reads a value that is to be written next. What the other side has to know for it is written already, in envelopes of their own.
   * @throws {@link ActorError} ACTOR_NOT_SERIALIZABLE or ACTOR_FRAME_TOO_LARGE
   */
  prepare<Kind>(value: unknown, what: string, habits: Habits<Kind>, of: Kind | undefined): void {
    if (value === undefined) return;
    const habit = of === undefined ? undefined : habits.of(of);
    if (habit !== undefined && this.#writer.preparePlain(habit, value)) {
      this.#isPlain = true;
      return;
    }
    const { shapes } = this.#encoder;
    if (shapes !== undefined && of !== undefined) habits.learn(of, value, shapes);
    this.#encode(value);
    const { length } = this.#encoder;
    this.requireFit(length, what);
    this.#writeShapes();
    // Else its envelope would take memory that is too small for it.
    if (this.#encoder.lead.length === 0 && length < largeMinBytes) this.#writer.reserve(length + 64);
  }

  /** Why an error can't have these details; undefined when they are encoded. */
  faultOf(details: unknown): ActorError | undefined {
    try {
      this.#encode(details);
    } catch (error) {
      return isActorError(error) ? error : notSerializable(details, error);
    }
    const { length: bytes } = this.#encoder;
    const limitBytes = Math.min(detailsMaxBytes, this.maxBytes / 4);
    if (bytes <= limitBytes) {
      this.#writeShapes();
      return undefined;
    }
    const why = `Its details have ${bytes} bytes; ${limitBytes} can be sent to another node.`;
    return new ActorError('ACTOR_FRAME_TOO_LARGE', why, { details: { bytes, limitBytes } });
  }

  /** Writes the value that was prepared last. */
  write(value: unknown): void {
    const writer = this.#writer;
    if (value === undefined) {
      writer.byte(0);
      return;
    }
    if (this.#isPlain) {
      writer.plain();
      return;
    }
    const { lead, bytes, start, end } = this.#encoder;
    writer.integer(lead.length + end - start);
    writer.raw(lead, 0, lead.length);
    // The sender may reuse its buffer long before the peer has acknowledged it.
    if (lead.length > 0 && end - start >= tailMinBytes) this.tail = new Uint8Array(bytes);
    else writer.raw(bytes, start, end);
    this.#encoder.release();
  }

  /** Of what was encoded last. */
  get length(): number {
    return this.#encoder.length;
  }

  get isLarge(): boolean {
    return !this.#isPlain && this.#encoder.length >= largeMinBytes;
  }

  /** Returns a copy of what was encoded last. */
  pieces(): readonly Uint8Array[] {
    const { lead, bytes, start, end } = this.#encoder;
    const body = new Uint8Array(bytes.subarray(start, end));
    this.#encoder.release();
    return lead.length > 0 ? [new Uint8Array(lead), body] : [body];
  }

  /** @throws {@link ActorError} ACTOR_FRAME_TOO_LARGE */
  requireFit(bytes: number, what: string): void {
    const limitBytes = this.maxBytes;
    if (bytes <= limitBytes) return;
    throw new ActorError(
      'ACTOR_FRAME_TOO_LARGE',
      `"${what}" has ${bytes} bytes; ${limitBytes} fit one frame.`,
      { details: { bytes, limitBytes } },
    );
  }

  #encode(value: unknown): void {
    this.#encoder.encode(value);
    // Not before: other payloads may have been prepared meanwhile.
    this.#isPlain = false;
  }

  #writeShapes(): void {
    for (let keys; (keys = this.#encoder.nextShape()) !== undefined;) {
      this.#writer.open(kind.shape);
      this.#writer.integer(keys.length);
      for (const key of keys) this.#writer.text(key);
    }
  }
}
