// Translates log appends into file changes: one record per entry, and each group's metadata record.

import type { LogPosition, LogWrite } from '@actor/core/plugin';

import type { LmdbFile } from './lmdb-file.ts';
import { type GroupMetadata, metadataKey, emptyMetadata, encodeMetadata } from './group-metadata.ts';
import { entryKey, writeRecord } from './record.ts';

/** A log write that holds copies of all the caller's buffers. */
export interface CopiedWrite extends Omit<LogWrite, 'entries'> {
  readonly records: readonly { readonly key: Buffer; readonly value: Buffer }[];
}

export const freesSpace = ({ resetTo, dropThrough, truncateAfter }: CopiedWrite): boolean =>
  resetTo !== undefined || dropThrough !== undefined || truncateAfter !== undefined;

export function copyWrite({ group, snapshot, entries = [], hardState, ...moves }: LogWrite): CopiedWrite {
  const records = entries.map((entry) => {
    const key = entryKey(group, entry.index);
    return { key, value: writeRecord(key, entry, entry.data) };
  });
  return {
    group,
    records,
    ...moves,
    ...(snapshot && { snapshot: { ...snapshot, data: new Uint8Array(snapshot.data) } }),
    ...(hardState && { hardState: { ...hardState } }),
  };
}

/**
 * Writes to the file inside a commit. Returns a callback that publishes the changes to `groups` once they are
 * durable.
 */
export function storeWrites(
  file: LmdbFile,
  groups: Map<number, GroupMetadata>,
  writes: readonly CopiedWrite[],
): () => void {
  const changed = new Map<number, GroupMetadata>();
  for (const write of writes) {
    const metadata = changed.get(write.group) ?? groups.get(write.group) ?? emptyMetadata;
    changed.set(write.group, applyWrite(file, metadata, write));
  }
  for (const [group, metadata] of changed)
    file.put(metadataKey(group), encodeMetadata(metadataKey(group), metadata));
  return () => {
    for (const [group, metadata] of changed) groups.set(group, metadata);
  };
}

/** Applies a write to a group's entries, and returns the group's new metadata. */
function applyWrite(file: LmdbFile, metadata: GroupMetadata, write: CopiedWrite): GroupMetadata {
  const { group, resetTo, dropThrough, truncateAfter, records } = write;
  const { hardState = metadata.hardState, snapshot = metadata.snapshot } = write;
  let { base, last } = metadata;
  const remove = (from: number, through: number): void => {
    for (let index = from; index <= through; index += 1) file.remove(entryKey(group, index));
  };
  if (resetTo !== undefined) {
    remove(base.index + 1, last);
    base = positionOf(resetTo);
    last = base.index;
  }
  if (dropThrough !== undefined) {
    remove(base.index + 1, dropThrough.index);
    base = positionOf(dropThrough);
  }
  if (truncateAfter !== undefined) {
    remove(truncateAfter + 1, last);
    last = truncateAfter;
  }
  for (const { key, value } of records) file.put(key, value);
  return { hardState, snapshot, base, last: last + records.length };
}

/** Copies only the index and term, because the caller's object may have more properties. */
const positionOf = ({ index, term }: LogPosition): LogPosition => ({ index, term });
