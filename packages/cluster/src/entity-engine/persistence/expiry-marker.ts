// Encodes when the deduplication keys of a snapshot or event expire. This is a stored format:
//
// ```
// $write until mjsw0000,,mjsw37qo
// ```
//
// The times are in base 36, and belong to the keys before the marker, newest first, without those of reminders. A key
// with no time doesn't expire.

import { isOfReminder } from '@actor/core/internal';
import { isMarker, type StoredEntry, writeTokenPrefix } from './stored-entry.ts';

/** The expiry times of deduplication keys, in milliseconds since the Unix epoch. */
export type ExpiryTimes = ReadonlyMap<string, number>;

const prefix = `${writeTokenPrefix}until `;

const messageKeysNewestFirst = (texts: readonly string[]): readonly string[] =>
  [...new Set(texts)].filter((text) => !isMarker(text) && !isOfReminder(text)).reverse();

/** Returns the keys, followed by the marker if any of them expires. */
export function withExpiryMarker(
  receipts: Iterable<string>,
  expiries: ExpiryTimes | undefined,
): Iterable<string> {
  if (expiries === undefined || expiries.size === 0) return receipts;
  const keys = [...receipts];
  const times = messageKeysNewestFirst(keys).map((key) => expiries.get(key)?.toString(36));
  const count = times.findLastIndex((time) => time !== undefined) + 1;
  return count === 0 ? keys : [...keys, prefix + times.slice(0, count).join(',')];
}

/** Adds the times of an entry's keys to `expiries`, where they replace those of earlier entries. */
export function readExpiryMarker([, ...texts]: StoredEntry, expiries: Map<string, number>): void {
  for (const text of texts) expiries.delete(text);
  const position = texts.findLastIndex((text) => text.startsWith(prefix));
  const times = texts[position]?.slice(prefix.length).split(',');
  if (times === undefined) return;
  for (const [at, key] of messageKeysNewestFirst(texts.slice(0, position)).entries()) {
    const dueMs = Number.parseInt(times[at] ?? '', 36);
    if (Number.isSafeInteger(dueMs)) expiries.set(key, dueMs);
  }
}
