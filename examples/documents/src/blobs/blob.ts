// How a blob is stored: as numbered parts in a collection of its entity, each small enough to share a write.

import { collection } from '@actor/core';

/** The handle of a stored value. It is plain data, so it fits into a state or an item. */
export interface BlobRef {
  readonly id: string;
  readonly sizeBytes: number;
}

export const partBytes = 256 * 1024;
/** Deleting the largest blob takes 256 of the 1,000 changes that one transaction may make. */
export const blobMaxBytes = 256 * partBytes;

export const Parts = collection<Uint8Array>('blob-parts');

export const partCountOf = ({ sizeBytes }: BlobRef): number => Math.ceil(sizeBytes / partBytes);

export const partSizeOf = ({ sizeBytes }: BlobRef, index: number): number =>
  Math.min(partBytes, sizeBytes - index * partBytes);

export const partKeyOf = (id: string, index: number): string => `${id}/${index}`;
