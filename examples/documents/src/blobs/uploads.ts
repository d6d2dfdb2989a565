// The entity's side of writing a blob. An upload stores one part per transaction, and counts for nothing until a
// handler adopts it. A reminder deletes an upload that is never adopted, even if the entity gets no further call.

import { ask, type ContextOf, message, type Protocol, tell } from '@actor/core';
import { blobMaxBytes, type BlobRef, partCountOf, partKeyOf, Parts, partSizeOf } from './blob.ts';

/** The time from the start of an upload until it is deleted, unless it has been adopted. */
export const uploadTimeoutMs = 10 * 60_000;
export const uploadsMax = 100;

export interface Part {
  readonly id: string;
  readonly index: number;
  readonly bytes: Uint8Array;
}

/** Spread these into an entity's protocol. Never expose them through a gateway. */
export const blobMessages = {
  blobStart: ask<number, BlobRef>(),
  blobPart: ask<Part>(),
  blobDiscard: tell<string>(),
};

export type BlobProtocol = Protocol<typeof blobMessages>;

export interface Upload extends BlobRef {
  storedParts: number;
}

/** Returns the value for the field `blobs` of the entity's state. */
export const blobState = () => ({ startedCount: 0, uploads: new Map<string, Upload>() });

type Context = Pick<
  ContextOf<BlobProtocol, { state: { readonly blobs: ReturnType<typeof blobState> } }>,
  'state' | 'collection' | 'remind' | 'forget' | 'now'
>;

const reminderOf = (id: string): string => `blob/${id}`;

/** Spread these into the entity's `on`. */
export const blobHandlers = {
  blobStart(ctx: Context, sizeBytes: number): BlobRef {
    const { blobs } = ctx.state;
    if (!Number.isInteger(sizeBytes) || sizeBytes < 0 || sizeBytes > blobMaxBytes)
      throw new RangeError(`A blob must have 0 to ${blobMaxBytes} bytes, not ${sizeBytes}.`);
    if (blobs.uploads.size >= uploadsMax)
      throw new Error(`The entity has ${uploadsMax} unfinished uploads. Retry when some have ended.`);
    // The count starts again after a deletion or a restore, while an earlier writer may still be sending parts.
    const id = `${Math.floor(ctx.now()).toString(36)}-${blobs.startedCount++}`;
    blobs.uploads.set(id, { id, sizeBytes, storedParts: 0 });
    ctx.remind(reminderOf(id), { afterMs: uploadTimeoutMs }, message('blobDiscard', id));
    return { id, sizeBytes };
  },

  blobPart(ctx: Context, { id, index, bytes }: Part): void {
    const upload = requireUpload(ctx, id);
    if (index !== upload.storedParts || bytes.length !== partSizeOf(upload, index))
      throw new Error(`Part ${index} of the blob ${id} is out of order, or has the wrong size.`);
    ctx.collection(Parts).put(partKeyOf(id, upload.storedParts++), bytes);
  },

  blobDiscard(ctx: Context, id: string): void {
    const upload = ctx.state.blobs.uploads.get(id);
    if (upload === undefined) return;
    deleteParts(ctx, id, upload.storedParts);
    endUpload(ctx, id);
  },
};

/**
 * Makes an upload permanent. Store the ref in the same transaction, because only `deleteBlob` or the deletion of the
 * entity removes the blob from then on.
 * @throws if the upload is incomplete, has expired, or was adopted before.
 */
export function adoptBlob(ctx: Context, blob: BlobRef): void {
  const { sizeBytes, storedParts } = requireUpload(ctx, blob.id);
  if (sizeBytes !== blob.sizeBytes || storedParts !== partCountOf(blob))
    throw new Error(`The blob ${blob.id} is incomplete. Adopt only what writeBlob has returned.`);
  endUpload(ctx, blob.id);
}

/** Deletes an adopted blob with the handler's transaction. */
export function deleteBlob(ctx: Pick<Context, 'collection'>, blob: BlobRef): void {
  deleteParts(ctx, blob.id, partCountOf(blob));
}

function deleteParts(ctx: Pick<Context, 'collection'>, id: string, count: number): void {
  for (let index = 0; index < count; index++) ctx.collection(Parts).delete(partKeyOf(id, index));
}

function requireUpload(ctx: Context, id: string): Upload {
  const upload = ctx.state.blobs.uploads.get(id);
  if (upload === undefined)
    throw new Error(`The blob ${id} has expired, or was adopted or deleted. Write it again.`);
  return upload;
}

function endUpload(ctx: Context, id: string): void {
  ctx.state.blobs.uploads.delete(id);
  ctx.forget(reminderOf(id));
}
