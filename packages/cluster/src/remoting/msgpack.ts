// Payloads as MessagePack. The keys of objects that come again and again travel once per session and direction, as
// numbered shapes: the encoder hands them out, the session carries them in order, the decoder knows them. A payload that
// fails to decode changes nothing for the next one. Instances of classes arrive as plain objects: nothing that comes
// from the wire chooses a constructor.

import { Buffer } from 'node:buffer';
import { isActorError } from '@actor/core';
import { messageOf, type Serializer } from '@actor/core/plugin';
import { isManyBytes, leadOf } from './byte-payload.ts';
import { defaultRemotingLimits } from './limits.ts';
import { type Keys, type PayloadLimits, sharedShapesMax } from './msgpack-format.ts';
import { MsgpackOutput } from './msgpack-output.ts';
import { type DecoderOptions, MsgpackReader } from './msgpack-reader.ts';
import { MsgpackWriter, type WriterOptions } from './msgpack-writer.ts';
import { notSerializable } from './not-serializable.ts';
import { RecordBuilder } from './record-builder.ts';
import { SharedShapes } from './shared-shapes.ts';
import { asBuffer, badFrame } from './wire.ts';

const firstBufferBytes = 8_192;
/** A larger working buffer is dropped after use. */
const bufferMaxBytes = 256 * 1024;

const nothing = new Uint8Array(0);

export interface EncoderOptions {
  /** Those of the other side, which has the same config as this one. */
  readonly limits: PayloadLimits;
  readonly sharesShapes: boolean;
  /** Tells whether every reader accepts objects with more than 65,535 keys. @defaultValue they don't */
  readonly isLargeRead?: (() => boolean) | undefined;
  /** Writes refs with the address that their node advertises. Stored refs keep their name, which outlasts that address. @defaultValue false */
  readonly canonicalRefs?: boolean | undefined;
  /** Omits the cause of an error if it can't be encoded, as every store does. @defaultValue false */
  readonly omitsBadCauses?: boolean | undefined;
}

/** One direction of one session. The result of `encode` is `lead`, then `bytes` from `start` to `end`, until the next call. */
export class PayloadEncoder {
  lead: Uint8Array = nothing;
  bytes: Uint8Array = nothing;
  readonly start = 0;
  end = 0;
  /** Those that have been handed out. */
  readonly shapes: Keys[] = [];
  readonly #options: WriterOptions;
  /** The working buffer. It is undefined while in use, so a getter that sends a message gets another one. */
  #spare: Buffer | undefined;

  constructor(options: EncoderOptions) {
    const {
      limits,
      sharesShapes,
      isLargeRead = () => false,
      canonicalRefs = false,
      omitsBadCauses = false,
    } = options;
    const shapes = sharesShapes ? new SharedShapes() : undefined;
    this.#options = { limits, shapes, isLargeRead, canonicalRefs, omitsBadCauses };
  }

  /** @throws {@link ActorError} ACTOR_NOT_SERIALIZABLE with `details.path` naming the value that can't be encoded. */
  encode(value: unknown): void {
    try {
      if (isManyBytes(value)) {
        this.lead = leadOf(value);
        this.bytes = value;
        this.end = value.length;
        return;
      }
      const out = new MsgpackOutput(this.#spare ?? Buffer.allocUnsafeSlow(firstBufferBytes));
      this.#spare = undefined;
      new MsgpackWriter(out, this.#options).value(value, 0);
      // Not before: code of users runs while the value is read, and may have others encoded.
      this.lead = nothing;
      this.bytes = out.bytes;
      this.end = out.length;
      if (out.bytes.length <= bufferMaxBytes) this.#spare = out.bytes;
    } catch (error) {
      throw notSerializable(value, error, this.#options.limits);
    }
  }

  /** Drops the result, so that the encoder doesn't keep a large payload alive. */
  release(): void {
    this.bytes = nothing;
  }

  /** How many bytes the payload has. */
  get length(): number {
    return this.lead.length + this.end - this.start;
  }

  /** The next shape that the other side has to know before the payload just encoded; undefined when it knows all. */
  nextShape(): Keys | undefined {
    const next = this.#options.shapes?.all[this.shapes.length];
    if (next !== undefined) this.shapes.push(next);
    return next;
  }
}

/** The other end of a {@link PayloadEncoder}. */
export class PayloadDecoder {
  readonly #shapes: RecordBuilder[] = [];
  readonly #options: DecoderOptions;

  constructor(options: DecoderOptions) {
    this.#options = options;
  }

  /** Learns the next shared shape. @throws {@link ActorError} ACTOR_BAD_FRAME beyond the number there may be. */
  define(keys: Keys): void {
    if (this.#shapes.length >= sharedShapesMax) throw badFrame('it defines too many shapes');
    this.#shapes.push(new RecordBuilder(keys));
  }

  /**
   * The value in `bytes` from `start` to `end`. Nothing in it refers to `bytes`.
   * @throws {@link ActorError} ACTOR_BAD_FRAME
   */
  decode(bytes: Buffer, start: number, end: number): unknown {
    try {
      return new MsgpackReader(bytes, this.#shapes, this.#options).read(start, end);
    } catch (error) {
      throw isActorError(error) ? error : badFrame(`a payload of it can't be decoded (${messageOf(error)})`);
    }
  }
}

/**
 * The serializer of a cluster that is given none. In a session it does more than these two methods, which are for those
 * that wrap it (to compress, to encrypt): there the keys of objects travel once, refs arrive as refs, and large byte arrays
 * are copied once.
 */
export class Msgpack implements Serializer {
  readonly name = 'msgpack';
  readonly #encoder: PayloadEncoder;
  readonly #decoder = new PayloadDecoder({
    limits: defaultRemotingLimits,
    ref: (address) => {
      throw badFrame(`a ref of it (${address}) leads nowhere outside a session`);
    },
  });

  /** @internal */
  constructor(isLargeRead?: () => boolean) {
    this.#encoder = new PayloadEncoder({
      limits: defaultRemotingLimits,
      sharesShapes: false,
      isLargeRead,
      omitsBadCauses: true,
    });
  }

  encode(value: unknown): Uint8Array {
    const encoder = this.#encoder;
    encoder.encode(value);
    const { lead, bytes, start, end } = encoder;
    const result = new Uint8Array(encoder.length);
    result.set(lead);
    result.set(bytes.subarray(start, end), lead.length);
    encoder.release();
    return result;
  }

  decode(bytes: Uint8Array): unknown {
    return this.#decoder.decode(asBuffer(bytes), 0, bytes.length);
  }
}

export function msgpack(): Serializer {
  return new Msgpack();
}
