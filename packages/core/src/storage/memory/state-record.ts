// The record that a `StateTable` holds for one key: its content after a write, and the bytes that it counts.
// Replicas must agree on these sizes, because they decide which write is rejected.

import type { RecordParts } from '../records/state-change.ts';
import {
  fromLatin1,
  hasPendingReminders,
  type Listing,
  listingBytes,
  type OwnedState,
} from '../state-listing.ts';
import { noState, type StateMark, type StateWrite } from '../state-write.ts';
import type { StateMemory } from './state-memory.ts';

export interface StateRecord extends StateMark {
  /** The saved value. Like the events, it is allocated from the bucket's memory. */
  readonly value: Uint8Array | undefined;
  /**
   * The events of the key. Records are immutable, but to avoid copying, the record that replaces this one
   * appends to the same array. Only the first `eventCount` events therefore belong to this record.
   */
  readonly events: Uint8Array[];
  readonly eventCount: number;
  readonly listing: Listing | undefined;
}

/** The overhead that each record counts in addition to its key and content. */
const recordOverheadBytes = 64;
const noContent: Content = { value: undefined, events: [], eventCount: 0 };
export const absentRecord: StateRecord = { ...noState, ...noContent, listing: undefined };

export const hasContent = ({ value, eventCount }: StateRecord): boolean =>
  value !== undefined || eventCount > 0;

export const hasContentOrReminders = (record: StateRecord): boolean =>
  hasContent(record) || hasPendingReminders(record.listing);

export const hasContentWithoutKeyName = (record: StateRecord): boolean =>
  record.listing === undefined && hasContent(record);

export function withOwnerAndListing(
  record: StateRecord,
  owner: number,
  listing: Listing | undefined,
): StateRecord {
  const { fence, bytes, value, events, eventCount } = record;
  return { owner, fence, bytes, value, events, eventCount, listing };
}

export const isTombstone = (record: StateRecord): boolean => hasContent(record) && record.listing?.row === '';

export const recordParts: RecordParts<StateRecord> = {
  exists: (record) => record !== absentRecord,
  isListed: (record) => hasContent(record) && !isTombstone(record),
  timesOf: ({ listing }) => (listing?.times === undefined ? undefined : fromLatin1(listing.times)),
  lastWriteOf({ value, events, eventCount }) {
    const event = events[eventCount - 1];
    if (event !== undefined) return { kind: 'append', bytes: event };
    return value === undefined ? { kind: 'delete' } : { kind: 'save', bytes: value };
  },
};

export const recordSizeBytes = (key: string, bytes: number, listing: Listing | undefined): number =>
  Math.max(key.length, listing?.name.length ?? 0) + recordOverheadBytes + bytes + listingBytes(listing);

/** Returns the bytes that a record counts towards the total limit. */
export const bytesCountedTowardsLimit = (key: string, record: StateRecord): number =>
  hasContentOrReminders(record) ? recordSizeBytes(key, record.bytes, record.listing) : 0;

type Content = Pick<StateRecord, 'value' | 'events' | 'eventCount'>;

export function contentAfterWrite(
  { value, events, eventCount }: StateRecord,
  write: StateWrite,
  memory: StateMemory,
  mayRetain: boolean,
): Content {
  switch (write.kind) {
    case 'save':
      return { ...noContent, value: memory.copy(write.bytes, mayRetain) };
    case 'append': {
      const event = memory.copy(write.bytes, mayRetain);
      if (eventCount === 0) return { value, events: [event], eventCount: 1 };
      events.push(event);
      return { value, events, eventCount: eventCount + 1 };
    }
    case 'delete':
      return noContent;
  }
}

/**
 * Converts a record to its public form. A snapshot calls this for every key, so it allocates as little as
 * possible.
 */
export function toOwnedState({ owner, fence, value, events, eventCount, listing }: StateRecord): OwnedState {
  return { owner, fence, value, events: eventCount === 0 ? [] : events.slice(0, eventCount), listing };
}
