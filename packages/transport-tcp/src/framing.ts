// The wire format of a connection after the handshake: frames of [u32 length][u8 kind][body], little-endian.
// A frame doesn't name its lane, because each lane has its own connection to avoid head-of-line blocking
// between lanes.

import { ActorError } from '@actor/core';
import { freeBuffer, freedFrameMinBytes } from './free-buffer.ts';

export const headerBytes = 5;

/**
 * The frame kinds. `frame` carries the caller's payload, and `ping` and `pong` are keep-alive frames without
 * a body.
 */
export const frameKind = { frame: 0, ping: 1, pong: 2 } as const;

export function writeHeader(target: Uint8Array, at: number, length: number, kind: number): void {
  target[at] = length;
  target[at + 1] = length >>> 8;
  target[at + 2] = length >>> 16;
  target[at + 3] = length >>> 24;
  target[at + 4] = kind;
}

/** The most memory that is allocated for a frame before its body has arrived. */
const initialBodyMaxBytes = 1_048_576;

export interface FrameSink {
  /** Receives a frame. The bytes may be a view of a larger buffer, which the decoder never changes. */
  onFrame(bytes: Uint8Array): void;
  onPing(): void;
}

/**
 * Splits a byte stream into frames, regardless of chunk boundaries. A body is copied only if it spans chunks.
 * The buffer of a large body grows as data arrives, because the declared length is untrusted.
 */
export class FrameDecoder {
  readonly #frameMaxBytes: number;
  readonly #sink: FrameSink;
  readonly #header = Buffer.allocUnsafeSlow(headerBytes);
  #headerBytesRead = 0;
  #frameKind = 0;
  /** The declared length of the body being received. `#body` grows towards this length. */
  #bodyLength = 0;
  #body: Buffer | undefined;
  #bodyBytesRead = 0;
  /** True if the sink has received a view of the current chunk. */
  #isChunkShared = false;

  constructor(frameMaxBytes: number, sink: FrameSink) {
    this.#frameMaxBytes = frameMaxBytes;
    this.#sink = sink;
  }

  /**
   * Decodes a chunk of the byte stream and calls the `FrameSink` callbacks for each complete frame. It takes
   * ownership of the chunk, and may free it.
   * @throws {@link ActorError} ACTOR_BAD_FRAME if the bytes violate the protocol. The stream is unusable
   * afterwards.
   */
  push(chunk: Buffer): void {
    this.#isChunkShared = false;
    this.#decode(chunk);
    this.#freeIfCopied(chunk);
  }

  #freeIfCopied(chunk: Buffer): void {
    if (!this.#isChunkShared && this.#bodyLength >= freedFrameMinBytes) freeBuffer(chunk);
  }

  #decode(chunk: Buffer): void {
    let at = 0;
    while (at < chunk.length) {
      if (this.#body !== undefined) {
        at += this.#fillBody(this.#body, chunk, at);
        continue;
      }
      if (this.#headerBytesRead === 0 && chunk.length - at >= headerBytes) {
        at = this.#startFrame(chunk, at, chunk.readUInt32LE(at), chunk[at + 4] as number);
        continue;
      }
      const copied = chunk.copy(this.#header, this.#headerBytesRead, at);
      this.#headerBytesRead += copied;
      at += copied;
      if (this.#headerBytesRead < headerBytes) return;
      this.#headerBytesRead = 0;
      const [length, kind] = [this.#header.readUInt32LE(0), this.#header[4] as number];
      at = this.#startFrame(chunk, at - headerBytes, length, kind);
    }
  }

  /**
   * Validates a frame header and starts reading the frame's body. `at` is the offset of the header in the
   * chunk, which is negative if the header began in an earlier chunk. Returns the offset of the next unread
   * byte.
   */
  #startFrame(chunk: Buffer, at: number, length: number, kind: number): number {
    const bodyAt = at + headerBytes;
    if (kind > frameKind.pong) throw badFrameError(`Received a frame of unknown kind ${kind}.`, { kind });
    const maxBytes = kind === frameKind.frame ? this.#frameMaxBytes : 0;
    if (length > maxBytes) {
      throw badFrameError(`Received a frame of ${length} bytes, which exceeds the limit of ${maxBytes}.`, {
        length,
        maxBytes,
      });
    }
    if (chunk.length - bodyAt >= length) {
      this.#isChunkShared = true;
      this.#emitFrame(kind, chunk.subarray(bodyAt, bodyAt + length));
      return bodyAt + length;
    }
    this.#frameKind = kind;
    this.#bodyLength = length;
    this.#body = Buffer.allocUnsafeSlow(Math.min(length, initialBodyMaxBytes));
    this.#bodyBytesRead = 0;
    return bodyAt + this.#fillBody(this.#body, chunk, bodyAt);
  }

  #fillBody(body: Buffer, chunk: Buffer, at: number): number {
    const copied = chunk.copy(body, this.#bodyBytesRead, at);
    this.#bodyBytesRead += copied;
    if (this.#bodyBytesRead < body.length) return copied;
    if (this.#bodyBytesRead === this.#bodyLength) {
      this.#body = undefined;
      this.#emitFrame(this.#frameKind, body);
    } else {
      this.#body = Buffer.allocUnsafeSlow(Math.min(this.#bodyLength, 4 * body.length));
      body.copy(this.#body);
    }
    return copied;
  }

  #emitFrame(kind: number, body: Buffer): void {
    if (kind === frameKind.frame) this.#sink.onFrame(body);
    else if (kind === frameKind.ping) this.#sink.onPing();
  }
}

function badFrameError(message: string, details: Readonly<Record<string, unknown>>): ActorError {
  return new ActorError('ACTOR_BAD_FRAME', message, { details });
}
