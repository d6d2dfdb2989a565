// Encodes a large value as its difference from the value that it replaces, the base. Patches exist only in the log:
// replicas, snapshots and loads hold whole values. Numbers below are sizes in bytes, and integers are big-endian.
//
// - patch: CRC-32 of the value 4 | { length 4 | new bytes | offset in the base 4 | length to copy from there 4 }

import { crc32 } from 'node:zlib';
import { asBuffer } from './state-codec.ts';

/** A smaller value is always written whole. */
export const patchedValueMinBytes = 2_048;
/** A value has at most this multiple of its base's size, so that a short entry can't allocate much memory. */
const growthMax = 2;
const checksumBytes = 4;
const editHeaderBytes = 12;
/** Limits the time spent on a value that has changed all over. */
const editsMax = 256;
/** The length of the blocks that are looked up in the base. In a list of similar items, shorter ones are ambiguous. */
const probeBytes = 96;
/** A native comparison costs mostly its call, so a match is extended in large chunks first, and then in smaller ones. */
const compareChunksBytes = [16_384, 2_048, 256];

/** The bytes from `start` to `end` of the value, which the base has at `start + shift`. */
interface Match {
  readonly start: number;
  readonly end: number;
  readonly shift: number;
}

/** Returns a patch from `base` to `value`, or undefined if it finds none that halves the size. */
export function createPatch(base: Uint8Array, value: Uint8Array): Uint8Array | undefined {
  if (value.length > growthMax * base.length) return undefined;
  const [from, to] = [asBuffer(base), asBuffer(value)];
  const edits: (readonly [added: Buffer, match: Match])[] = [];
  let patchBytes = checksumBytes;
  for (let last: Match = { start: 0, end: 0, shift: 0 }; last.end < to.length;) {
    const match = findNextMatch(from, to, last) ?? { start: to.length, end: to.length, shift: -to.length };
    patchBytes += editHeaderBytes + match.start - last.end;
    if (2 * patchBytes > to.length || edits.length === editsMax) return undefined;
    edits.push([to.subarray(last.end, match.start), match]);
    last = match;
  }
  const patch = Buffer.allocUnsafe(patchBytes);
  let at = patch.writeUInt32BE(crc32(to));
  for (const [added, { start, end, shift }] of edits) {
    at = patch.writeUInt32BE(added.length, at);
    at = patch.writeUInt32BE(start + shift, at + added.copy(patch, at));
    at = patch.writeUInt32BE(end - start, at);
  }
  return patch;
}

/** Returns the patched value, or undefined if the patch is malformed or was made for another base. */
export function applyPatch(base: Uint8Array, patch: Uint8Array): Uint8Array | undefined {
  if (patch.length < checksumBytes) return undefined;
  const bytes = asBuffer(patch);
  const parts: Uint8Array[] = [];
  let valueBytes = 0;
  for (let at = checksumBytes; at < bytes.length;) {
    const end = at + editHeaderBytes + (at + 4 <= bytes.length ? bytes.readUInt32BE(at) : 0);
    if (end > bytes.length) return undefined;
    const added = bytes.subarray(at + 4, end - 8);
    const [offset, length] = [bytes.readUInt32BE(end - 8), bytes.readUInt32BE(end - 4)];
    valueBytes += added.length + length;
    if (offset + length > base.length || valueBytes > growthMax * base.length) return undefined;
    parts.push(added, base.subarray(offset, offset + length));
    at = end;
  }
  const value = Buffer.concat(parts, valueBytes);
  return crc32(value) === bytes.readUInt32BE(0) ? value : undefined;
}

/**
 * Finds the next part of the value that the base has too, near the place where the last match would continue. The
 * steps and the searched range grow with the distance from that match, so the time is linear in the value's size.
 */
function findNextMatch(base: Buffer, value: Buffer, last: Match): Match | undefined {
  for (let gap = 0; last.end + gap + probeBytes <= value.length; gap += 32 + (gap >> 1)) {
    const at = last.end + gap;
    const probe = value.subarray(at, at + probeBytes);
    const [expected, reach] = [at + last.shift, 512 + 16 * gap];
    const first = Math.max(0, expected - reach);
    const range = base.subarray(first, expected + reach);
    // Repetitive data has the probe on both sides, and the longer match is the one that keeps the alignment.
    let best: Match | undefined;
    for (const found of [
      range.indexOf(probe, expected - first),
      range.lastIndexOf(probe, expected - first),
    ]) {
      const shift = first + found - at;
      if (found < 0 || shift === best?.shift) continue;
      const match = extendMatch(base, value, { start: at, end: at + probeBytes, shift }, last.end);
      if (best === undefined || match.end > best.end) best = match;
    }
    if (best !== undefined) return best;
  }
  return undefined;
}

/** Extends a match in both directions, but not to before `startMin`. */
function extendMatch(base: Buffer, value: Buffer, { start, end, shift }: Match, startMin: number): Match {
  const endMax = Math.min(value.length, base.length - shift);
  const isChunkEqual = (at: number, bytes: number): boolean =>
    value.compare(base, at + shift, at + shift + bytes, at, at + bytes) === 0;
  let [first, after] = [start, end];
  while (first > startMin && first + shift > 0 && value[first - 1] === base[first - 1 + shift]) first -= 1;
  for (const bytes of compareChunksBytes)
    while (after + bytes <= endMax && isChunkEqual(after, bytes)) after += bytes;
  while (after < endMax && value[after] === base[after + shift]) after += 1;
  return { start: first, end: after, shift };
}
