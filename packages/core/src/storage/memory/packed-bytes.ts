// Holds immutable bytes compactly. A small array becomes a Latin-1 string, because one ArrayBuffer for each would
// slow the garbage collector. A large one stays outside the JavaScript heap, whose size is limited.

import { arenaAllocationMaxBytes } from '../../plugin/owned-bytes.ts';
import { toLatin1 } from '../state-listing.ts';

/** A copy of some bytes. Its `length` is their number. */
export type PackedBytes = string | Uint8Array;

export const packBytes = (bytes: Uint8Array): PackedBytes =>
  bytes.length > arenaAllocationMaxBytes ? new Uint8Array(bytes) : toLatin1(bytes);

/** Returns the bytes in an array that the caller owns. */
export const unpackBytes = (packed: PackedBytes): Uint8Array =>
  new Uint8Array(typeof packed === 'string' ? Buffer.from(packed, 'latin1') : packed);

/**
 * Returns the bytes for immediate use, which is faster than {@link unpackBytes}. The caller must neither change nor
 * retain them.
 */
export const viewBytes = (packed: PackedBytes): Uint8Array =>
  typeof packed === 'string' ? Buffer.from(packed, 'latin1') : packed;
