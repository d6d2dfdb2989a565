// Reuses the buffers that hold copies of binary payloads until the peer acknowledges them. Such a copy often
// survives the young generation, so discarding it would lead to a collection of the whole heap. Each session
// has its own pool, so a buffer never holds data for another peer.

import { Buffer } from 'node:buffer';

/** Buffer sizes are multiples of this, so that payloads of similar sizes can use the same buffer. */
const sizeStepBytes = 2_048;
export const pooledMaxBytes: number = 8 * 1024 * 1024;

export class PayloadPool {
  readonly #buffersBySize = new Map<number, ArrayBufferLike[]>();
  #pooledBytes = 0;

  copy(bytes: Uint8Array): Uint8Array {
    const size = Math.ceil(bytes.length / sizeStepBytes) * sizeStepBytes;
    const pooled = this.#buffersBySize.get(size)?.pop();
    if (pooled !== undefined) this.#pooledBytes -= size;
    const copy = new Uint8Array(pooled ?? Buffer.allocUnsafeSlow(size).buffer, 0, bytes.length);
    copy.set(bytes);
    return copy;
  }

  /** Takes back a result of `copy` that nothing reads any more. */
  recycle({ buffer }: Uint8Array): void {
    const size = buffer.byteLength;
    if (this.#pooledBytes + size > pooledMaxBytes) return;
    this.#pooledBytes += size;
    const buffers = this.#buffersBySize.get(size);
    if (buffers === undefined) this.#buffersBySize.set(size, [buffer]);
    else buffers.push(buffer);
  }

  clear(): void {
    this.#buffersBySize.clear();
    this.#pooledBytes = 0;
  }
}
