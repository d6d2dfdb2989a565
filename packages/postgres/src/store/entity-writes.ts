// Converts store calls into `Write` records for the statement builder. It copies the bytes that the caller may
// reuse, and rejects invalid writes without asking the database.

import { isDeepStrictEqual } from 'node:util';

import type { ActorError } from '@actor/core';
import {
  bytesAfter,
  type Fence,
  type IndexRow,
  noState,
  type SaveWriteOptions,
  type StateRefusal,
  stateRefused,
  type StateStoreContext,
  type StateTimes,
  type StateWrite,
} from '@actor/core/plugin';

import { changesSizeBytes } from './change-calls.ts';
import { type ContentColumns, toContentColumns, emptyContent } from './content.ts';
import { type OptionalWriteColumns, keyListingLevels, type Write } from './entity-statements.ts';
import { toIndexRowColumns, toReminderColumns } from './index-content.ts';
import { encodeWtf8, type IndexNames, keyColumns, entityTypeOf } from './index-names.ts';
import { toInlineReminderColumns, toInlineRowColumns } from './inline-rows.ts';

export interface EntityWritesOptions extends Pick<StateStoreContext, 'clusterVersion'> {
  readonly valueMaxBytes: number;
  readonly keepsEvents: boolean;
}

const deletedKeysMax = 10_000;
const emptyOptionalColumns: OptionalWriteColumns = {
  key: null,
  exactKey: null,
  row: null,
  inlineRow: null,
  revision: null,
  wake: null,
  inlineWake: null,
};
const emptyWriteFields = { bytes: 0, ...emptyContent, isMarked: false, hasEvents: false };

export class EntityWrites {
  readonly #indexNames: IndexNames;
  readonly #options: EntityWritesOptions;
  /**
   * The keys of recently deleted entities. A deletion clears the key in the entity's row, so the next write
   * includes the key right away instead of being rejected and retried.
   */
  readonly #deletedKeys = new Set<string>();

  constructor(names: IndexNames, options: EntityWritesOptions) {
    this.#indexNames = names;
    this.#options = options;
  }

  /**
   * Builds a save, append or delete.
   * @throws {@link ActorError} like `save`.
   */
  buildStateWrite(
    key: string,
    change: StateWrite,
    { epoch, version }: Fence,
    options: SaveWriteOptions = {},
  ): Write {
    const { kind } = change;
    const { events, row, times, validJson, changes } = options;
    const history = kind === 'save' ? options.history?.map((event) => this.#toColumns(event)) : undefined;
    const isFirst = version === 1 + (history?.length ?? 0);
    if (!isPositiveInteger(epoch) || !isPositiveInteger(version)) throw this.refusalError('outdated');
    const size = kind === 'delete' ? 0 : (change.size ?? change.bytes.length);
    if (size > this.#options.valueMaxBytes) throw this.refusalError('too-large', size);
    const bytes = bytesAfter(noState, change);
    const { program, json, content } =
      kind === 'delete' ? emptyContent : this.#toColumns(change.bytes, change.bytes === validJson);
    const isMarked = kind !== 'save' && this.#options.keepsEvents && key.includes('/');
    const hasEvents = events !== 0;
    const listing = kind === 'delete' ? keyListingLevels.nothing : keyListingLevelOf(key, row, isFirst);
    const id = this.#indexNames.rowIdForKey(key);
    const extras = this.#buildOptionalColumns(
      key,
      id,
      listing,
      typeof row === 'object' ? row : undefined,
      times,
    );
    const sentBytes =
      bytes + optionalColumnsSizeBytes(extras) + (changes === undefined ? 0 : changesSizeBytes(changes));
    const write = {
      kind,
      id,
      epoch,
      version,
      bytes,
      program,
      json,
      content,
      isMarked,
      hasEvents,
      listing,
      extras,
      changes: changes && { clusterName: this.#indexNames.clusterName, key, ...changes },
      history,
      sentBytes,
    };
    // Readers of the events need the key, even if the same write deletes the entity.
    if (history !== undefined)
      return row === 'unlisted'
        ? withTombstoneKey(withEntityKey(write, key), key)
        : withEntityKey(write, key);
    if (kind === 'delete') this.recordDeletion(key);
    else if (row === 'unlisted' && entityTypeOf(key) !== undefined) return withTombstoneKey(write, key);
    return listing !== keyListingLevels.nothing && (this.#deletedKeys.delete(key) || isFirst)
      ? withEntityKey(write, key)
      : write;
  }

  /** Builds a write of an index row, or returns undefined if there is nothing to write. */
  row(key: string, row: IndexRow, { epoch, version }: Fence): Write | undefined {
    if (entityTypeOf(key) === undefined || !isPositiveInteger(epoch) || !isPositiveInteger(version))
      return undefined;
    return withEntityKey(this.#buildWriteWithoutState('row', key, { epoch, version }, row, undefined), key);
  }

  /**
   * Builds a write of an entity's reminders.
   * @throws {@link ActorError} like `putTimes`.
   */
  buildRemindersWrite(key: string, times: StateTimes, epoch: number): Write {
    if (!isPositiveInteger(epoch)) throw this.refusalError('outdated');
    return this.#buildWriteWithoutState('times', key, { epoch, version: 0 }, undefined, times);
  }

  /** Returns whether the stored reminders equal those of the write. */
  hasSameReminders(
    key: string,
    stored: StateTimes | undefined,
    { extras = emptyOptionalColumns }: Write,
  ): boolean {
    if (stored?.revision !== extras.revision) return false;
    if (stored.wake === undefined) return extras.wake === null;
    return isDeepStrictEqual(toReminderColumns(this.#indexNames, key, stored.wake), extras.wake);
  }

  refusalError(refusal: StateRefusal, bytes?: number): ActorError {
    return stateRefused(
      refusal,
      { valueMaxBytes: this.#options.valueMaxBytes, totalMaxBytes: Infinity },
      'none',
      bytes,
    );
  }

  /** Makes the entity's next write include its key. */
  recordDeletion(key: string): void {
    if (this.#deletedKeys.size === deletedKeysMax) this.#deletedKeys.clear();
    if (entityTypeOf(key) !== undefined) this.#deletedKeys.add(key);
  }

  #toColumns(bytes: Uint8Array, isValidJson?: boolean): ContentColumns {
    // The previous release would load the readable copy instead of the exact bytes.
    return toContentColumns(bytes, isValidJson, this.#options.clusterVersion?.isActive(9));
  }

  #buildWriteWithoutState(
    kind: 'row' | 'times',
    key: string,
    fence: Fence,
    row: IndexRow | undefined,
    times: StateTimes | undefined,
  ): Write {
    const id = this.#indexNames.rowIdForKey(key);
    const listing = kind === 'row' ? keyListingLevels.row : keyListingLevels.nothing;
    const extras = this.#buildOptionalColumns(key, id, listing, row, times);
    return {
      kind,
      id,
      ...fence,
      ...emptyWriteFields,
      listing,
      extras,
      sentBytes: optionalColumnsSizeBytes(extras),
    };
  }

  #buildOptionalColumns(
    key: string,
    id: Buffer,
    listing: Write['listing'],
    givenRow: IndexRow | undefined,
    times: StateTimes | undefined,
  ): OptionalWriteColumns | undefined {
    const row = listing === keyListingLevels.row ? givenRow : undefined;
    if (row === undefined && times === undefined) return undefined;
    if (times !== undefined && !isPositiveInteger(times.revision)) throw this.refusalError('outdated');
    const wake = times?.wake;
    if (wake !== undefined && wake.notes.length > this.#options.valueMaxBytes / 2)
      throw this.refusalError('too-large');
    const isInline = this.#options.clusterVersion?.isActive(9) === true;
    const inlineRow = row && isInline ? toInlineRowColumns(this.#indexNames, key, row) : undefined;
    const reminders = wake && toReminderColumns(this.#indexNames, key, wake);
    const storesKey = listing !== keyListingLevels.nothing && keyColumns(key).exactKey === null;
    return {
      key: null,
      exactKey: null,
      row: row && !inlineRow ? toIndexRowColumns(this.#indexNames, key, row) : null,
      inlineRow: inlineRow ?? null,
      revision: times?.revision ?? null,
      wake: reminders ?? null,
      inlineWake: reminders && isInline ? toInlineReminderColumns(id, reminders, storesKey) : null,
    };
  }
}

/** Returns a copy of the write that also stores the entity's key. */
export const withEntityKey = (write: Write, key: string): Write => ({
  ...write,
  extras: { ...(write.extras ?? emptyOptionalColumns), ...keyColumns(key) },
});

/**
 * Stores the key of a tombstone, so that an export finds it. The column `key` stays as it is, because it says whether the
 * entity has had a state, and thus whether its deletion is an event.
 */
const withTombstoneKey = (write: Write, key: string): Write => ({
  ...write,
  extras: { ...(write.extras ?? emptyOptionalColumns), exactKey: encodeWtf8(key) },
});

const isPositiveInteger = (count: number): boolean => Number.isSafeInteger(count) && count > 0;

const optionalColumnsSizeBytes = ({
  row,
  inlineRow,
  wake,
}: OptionalWriteColumns = emptyOptionalColumns): number =>
  (row === null ? 0 : 2 * row.entry.length + row.places.length) +
  (inlineRow?.fields.length ?? 0) +
  (wake?.notes.length ?? 0);

function keyListingLevelOf(key: string, row: SaveWriteOptions['row'], isFirst: boolean): Write['listing'] {
  if (row === 'unlisted' || entityTypeOf(key) === undefined) return keyListingLevels.nothing;
  // Decide whether the entity has only its key in the table
  // `entity_key`, or secondary index data as well. `row === 'same'` means that the write keeps the existing
  // index data. An entity's first write has none to keep, so only its key is stored.
  return row === undefined || (row === 'same' && isFirst) ? keyListingLevels.key : keyListingLevels.row;
}
