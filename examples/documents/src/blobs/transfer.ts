// Writes and reads a whole blob, one part at a time, so that other calls to the entity and the store run in between.

import type { ActorRef, CollectionReader, Runtime } from '@actor/core';
import { type BlobRef, partBytes, partCountOf, partKeyOf, Parts, partSizeOf } from './blob.ts';
import type { BlobProtocol } from './uploads.ts';

/**
 * Uploads a value, or its chunks, to an entity. Pass the result to one of its handlers, which calls `adoptBlob`. Call
 * this from any node, or with `ctx.self` and `ctx.stopping` in the entity's background work, but never from its handler.
 * @throws the error of a failed call. The parts are then deleted, so start again.
 */
export async function writeBlob(
  entity: Pick<ActorRef<BlobProtocol>, 'ask' | 'tell'>,
  value: Uint8Array | readonly Uint8Array[],
  options: { readonly signal?: AbortSignal; readonly timeoutMs?: number } = {},
): Promise<BlobRef> {
  const chunks = value instanceof Uint8Array ? [value] : value;
  const sizeBytes = chunks.reduce((sum, { length }) => sum + length, 0);
  const blob = await entity.ask.blobStart(sizeBytes, options);
  try {
    for (let index = 0; index < partCountOf(blob); index++) {
      const bytes = copyRange(chunks, index * partBytes, partSizeOf(blob, index));
      await entity.ask.blobPart({ id: blob.id, index, bytes }, options);
    }
    return blob;
  } catch (error) {
    // If this message is lost, the upload's reminder deletes the parts.
    entity.tell.blobDiscard(blob.id);
    throw error;
  }
}

function copyRange(chunks: readonly Uint8Array[], start: number, length: number): Uint8Array {
  const range = new Uint8Array(length);
  let offset = -start;
  for (const chunk of chunks) {
    if (offset >= length) break;
    if (offset + chunk.length > 0)
      range.set(chunk.subarray(Math.max(0, -offset), length - offset), Math.max(0, offset));
    offset += chunk.length;
  }
  return range;
}

interface Reader {
  collection(parts: typeof Parts): CollectionReader<Uint8Array>;
}

/**
 * Yields the parts of a blob. A stream handler can pass them on without blocking the entity.
 * @throws if the blob is deleted meanwhile.
 */
export async function* streamBlob(ctx: Reader, blob: BlobRef): AsyncGenerator<Uint8Array> {
  for (let index = 0; index < partCountOf(blob); index++) {
    const part = await ctx.collection(Parts).get(partKeyOf(blob.id, index));
    if (part === undefined) throw new Error(`Part ${index} of the blob ${blob.id} has been deleted.`);
    yield part;
  }
}

/**
 * Returns the whole value of a blob.
 * @param runtime - pass it to let the node do other work after each part, which a read from an embedded store doesn't
 */
export async function readBlob(
  ctx: Reader,
  blob: BlobRef,
  runtime?: Pick<Runtime, 'macrotask'>,
): Promise<Uint8Array> {
  const value = new Uint8Array(blob.sizeBytes);
  let index = 0;
  for await (const part of streamBlob(ctx, blob)) {
    value.set(part, index++ * partBytes);
    if (runtime) await new Promise<void>((resolve) => runtime.macrotask(resolve));
  }
  return value;
}
