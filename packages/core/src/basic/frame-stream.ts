// Turns the frames of one lane into segments that fit a packet, and back. The segments form a byte stream in
// which each frame follows its length, so small frames share a segment and a large one spans many.

import { bad } from '../membership/byte-reader.ts';
import { RingBuffer } from '../ring-buffer.ts';

const lengthBytes = 4;

export class FrameSplitter {
  readonly #chunks = new RingBuffer<Uint8Array>();
  #bytes = 0;

  /** The number of bytes that have been added and not yet taken. */
  get bytes(): number {
    return this.#bytes;
  }

  add(frame: Uint8Array): void {
    const length = new Uint8Array(lengthBytes);
    new DataView(length.buffer).setUint32(0, frame.length);
    this.#chunks.push(length);
    if (frame.length > 0) this.#chunks.push(frame);
    this.#bytes += lengthBytes + frame.length;
  }

  /** Removes the next `maxBytes` of the stream, or all of it if it is shorter. */
  take(maxBytes: number): Uint8Array {
    const segment = new Uint8Array(Math.min(maxBytes, this.#bytes));
    for (let at = 0, chunk; at < segment.length && (chunk = this.#chunks.shift()) !== undefined;) {
      const count = Math.min(chunk.length, segment.length - at);
      segment.set(chunk.subarray(0, count), at);
      if (count < chunk.length) this.#chunks.unshift(chunk.subarray(count));
      at += count;
    }
    this.#bytes -= segment.length;
    return segment;
  }
}

export class FrameJoiner {
  readonly #frameMaxBytes: number;
  readonly #length = new Uint8Array(lengthBytes);
  /** The buffer that the next bytes belong to, which is either `#length` or a frame. */
  #target: Uint8Array = this.#length;
  #filledBytes = 0;

  constructor(frameMaxBytes: number) {
    this.#frameMaxBytes = frameMaxBytes;
  }

  /**
   * Returns the frames that the segment completes. Each has its own buffer.
   * @throws {@link ActorError} ACTOR_BAD_FRAME if a frame is too large.
   */
  add(segment: Uint8Array): readonly Uint8Array[] {
    const frames: Uint8Array[] = [];
    for (let at = 0; ; this.#filledBytes = 0) {
      const part = segment.subarray(at, at + this.#target.length - this.#filledBytes);
      this.#target.set(part, this.#filledBytes);
      this.#filledBytes += part.length;
      at += part.length;
      if (this.#filledBytes < this.#target.length) return frames;
      if (this.#target === this.#length) {
        const length = new DataView(this.#length.buffer).getUint32(0);
        if (length > this.#frameMaxBytes) throw bad(`a frame of ${length} bytes exceeds frameMaxBytes`);
        this.#target = new Uint8Array(length);
      } else {
        frames.push(this.#target);
        this.#target = this.#length;
      }
    }
  }
}
