// Defines a listing, which is the index data that a state table stores with each state: the original key, the
// index row and the reminder record (`times`). The row and the reminders are Latin-1 strings, because a
// million strings are cheaper on the heap than buffers, and can be shared with a snapshot.

import type { RowOptions } from './state-index.ts';
import { decodeRow, encodeRow } from './state-row.ts';
import type { StoredState } from './state-store.ts';
import { decodeTimes, encodeTimes, hasWake } from './state-times.ts';

export interface Listing {
  /** The original, unhashed key, as the store's callers know it. */
  readonly name: string;
  /** The encoded index row, or an empty string if the value is a tombstone that queries must not return. */
  readonly row: string | undefined;
  readonly times: string | undefined;
}

/** The stored state of a key, with its owner. */
export interface OwnedState extends Omit<StoredState, 'row' | 'times'> {
  /** The epoch that last loaded the key, or 0 if it is unknown. */
  readonly owner: number;
  /**
   * The original key, the index row and the reminder record. It is undefined if the table knows only the hash
   * of the key.
   */
  readonly listing?: Listing | undefined;
}

/** The encoded form of `RowOptions`. */
export interface ListingChange {
  /**
   * The original, unhashed key. It must be given if the state table has only the hash of the key, because
   * index rows and reminders can't be stored without the original.
   */
  readonly name?: string | undefined;
  readonly row?: Uint8Array | 'same' | 'unlisted' | undefined;
  readonly times?: Uint8Array | undefined;
}

export const toLatin1 = ({ buffer, byteOffset, length }: Uint8Array): string =>
  Buffer.from(buffer, byteOffset, length).toString('latin1');

export const fromLatin1 = (text: string): Uint8Array => Buffer.from(text, 'latin1');

/**
 * Encodes the index data of a write. Returns undefined if the write has neither an index row nor a reminder
 * record.
 */
export function listingChangeOf({ row, times }: RowOptions = {}): ListingChange | undefined {
  if (row === undefined && times === undefined) return undefined;
  return { row: typeof row === 'object' ? encodeRow(row) : row, times: times && encodeTimes(times) };
}

/** Converts a state to the form that `load` returns. Its value and events are not copied. @experimental */
export function toStoredState({ fence, value, events, listing }: OwnedState): StoredState {
  const { row = '', times } = listing ?? {};
  return {
    fence,
    value,
    events,
    ...(row !== '' && { row: decodeRow(fromLatin1(row)) }),
    ...(times !== undefined && { times: decodeTimes(fromLatin1(times)) }),
  };
}

export const ensureListing = (listing: Listing | undefined, name: string | undefined): Listing | undefined =>
  listing ?? (name === undefined ? undefined : { name, row: undefined, times: undefined });

/**
 * Returns the index data to retain for a key that has no state and no pending reminders. The original key,
 * which contains the entity id, and the index row are removed. Only the version number of the key's reminder
 * record remains.
 */
export const withoutName = (listing: Listing | undefined): Listing | undefined =>
  listing?.times === undefined ? undefined : { name: '', row: undefined, times: listing.times };

/** Returns the index data of a key after a change. Returns the same object if nothing changes. */
export function applyListingChange(listing: Listing, change: ListingChange): Listing {
  const row = applyRowChange(listing.row, change.row);
  const times = change.times === undefined ? listing.times : toLatin1(change.times);
  return row === listing.row && times === listing.times ? listing : { name: listing.name, row, times };
}

function applyRowChange(stored: string | undefined, row: ListingChange['row']): string | undefined {
  if (row === 'same') return stored === '' ? undefined : stored;
  return row === 'unlisted' ? '' : row && toLatin1(row);
}

export const hasPendingReminders = (
  listing: Listing | undefined,
): listing is Listing & { readonly times: string } => listing?.times !== undefined && hasWake(listing.times);

/** Returns the number of bytes that a key's index row and pending reminders add to the store's total size. */
export const listingBytes = (listing: Listing | undefined): number =>
  (listing?.row?.length ?? 0) + (hasPendingReminders(listing) ? listing.times.length : 0);
