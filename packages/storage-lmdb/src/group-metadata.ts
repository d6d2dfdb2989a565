// The metadata of a log group, stored in one record that is rewritten with each append.

import type { LogBounds, LogPosition, LogState } from '@actor/core/plugin';

import { hasIntegerFields, entryKey, readJson, encodeJsonRecord } from './record.ts';

export interface GroupMetadata extends Omit<LogState, 'last'> {
  /**
   * The index of the group's last entry. If the group has no entries, it is the index just before the
   * position of the next entry.
   */
  readonly last: number;
}

type StoredGroupMetadata = Omit<GroupMetadata, 'snapshot'> & {
  readonly snapshot?: LogPosition & { readonly data: string };
};

export const emptyMetadata: GroupMetadata = {
  hardState: { term: 0, vote: '', commit: 0 },
  snapshot: undefined,
  base: { index: 0, term: 0 },
  last: 0,
};

export const boundsOf = (metadata: GroupMetadata | undefined): LogBounds | undefined =>
  metadata && { base: metadata.base.index, last: metadata.last };

export const metadataKey = (group: number): Buffer => entryKey(group, 0);

export function encodeMetadata(key: Buffer, metadata: GroupMetadata): Buffer {
  const { hardState, snapshot, base, last } = metadata;
  const stored: StoredGroupMetadata = {
    hardState,
    base,
    last,
    ...(snapshot && { snapshot: { ...snapshot, data: Buffer.from(snapshot.data).toString('base64') } }),
  };
  return encodeJsonRecord(key, stored);
}

/** Parses a group's metadata record. Returns undefined if it is missing or corrupt. */
export function decodeMetadata(key: Buffer, record: Buffer | undefined): GroupMetadata | undefined {
  const stored = record && readJson(key, record);
  if (!isStoredMetadata(stored)) return undefined;
  const { snapshot, ...metadata } = stored;
  return {
    ...metadata,
    snapshot: snapshot && { ...snapshot, data: new Uint8Array(Buffer.from(snapshot.data, 'base64')) },
  };
}

function isStoredMetadata(value: unknown): value is StoredGroupMetadata {
  if (!hasIntegerFields(value, 'last')) return false;
  const { hardState, base, last, snapshot } = value as Partial<StoredGroupMetadata> & typeof value;
  if (!hasIntegerFields(hardState, 'term', 'commit') || typeof hardState.vote !== 'string') return false;
  if (!hasIntegerFields(base, 'index', 'term') || base.index > last) return false;
  return (
    snapshot === undefined ||
    (hasIntegerFields(snapshot, 'index', 'term') && typeof snapshot.data === 'string')
  );
}
