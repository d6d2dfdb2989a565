// Decodes the rows that a read of an entity returns, and compares them with a write that the database rejected.
// The first row is the entity's own, and the others are its events.

import { type IndexRow, type StateMark, storageCorrupt, type StoredState } from '@actor/core/plugin';

import type { Row } from '../connection/pool.ts';
import { fromContentColumns } from './content.ts';
import type { Write } from './entity-statements.ts';
import {
  decodeIndexRow,
  decodeReminders,
  type StoredIndexRow,
  type StoredReminders,
} from './index-content.ts';
import { decodeInlineRow, type StoredInlineRow } from './inline-rows.ts';

export const isNextRevision = (row: Row | undefined, { extras }: Write): boolean =>
  typeof extras?.revision !== 'number' || extras.revision === Number(row?.['revision']) + 1;

/**
 * Returns the mark to judge a write against. A write with a history stores the versions of that history first, so
 * the mark advances past them if they directly follow the stored version.
 */
export function markAfterHistory(mark: StateMark, { version, history }: Write): StateMark {
  const follows = history !== undefined && mark.fence.version + history.length + 1 === version;
  if (follows) return { ...mark, fence: { ...mark.fence, version: version - 1 } };
  // Any other version is outdated, including the one that a write without a history would follow.
  return history !== undefined && mark.fence.version !== version ? { ...mark, owner: 0 } : mark;
}

export function toStateMark(row: Row | undefined): StateMark {
  const [owner, epoch, version, bytes] = ['owner', 'epoch', 'version', 'size'].map((column) =>
    Number(row?.[column] ?? 0),
  );
  return { owner: owner ?? 0, fence: { epoch: epoch ?? 0, version: version ?? 0 }, bytes: bytes ?? 0 };
}

export function toStoredState([row, ...events]: readonly Row[]): StoredState {
  const beside = (row?.['beside'] ?? '[null,null,null]') as string;
  const [tableRow, wake, inlineRow] = JSON.parse(beside) as [
    StoredIndexRow | null,
    StoredReminders | null,
    StoredInlineRow | null,
  ];
  const indexRow = parseIndexRow(tableRow, inlineRow);
  const revision = Number(row?.['revision'] ?? 0);
  return {
    fence: toStateMark(row).fence,
    value: row && fromContentColumns(row),
    events: events.flatMap((event) => fromContentColumns(event) ?? []),
    ...(indexRow !== null && { row: indexRow }),
    ...(revision > 0 && { times: { revision, ...(wake !== null && { wake: decodeReminders(wake) }) } }),
  };
}

function parseIndexRow(tableRow: StoredIndexRow | null, inlineRow: StoredInlineRow | null): IndexRow | null {
  try {
    return tableRow ? decodeIndexRow(tableRow) : inlineRow && decodeInlineRow(inlineRow);
  } catch {
    throw storageCorrupt("an entity's index row is malformed");
  }
}

/** Returns whether the last accepted write has the same content as this one. */
export function matchesLastStoredWrite(found: readonly Row[], write: Write): boolean {
  const [row, ...events] = found;
  const last = events.at(-1);
  if (write.kind === 'append') return last !== undefined && hasSameContent(last, write);
  return events.length === 0 && row !== undefined && hasSameContent(row, write);
}

function hasSameContent(row: Row, { program, json, content }: Write): boolean {
  const bytes = row['bytes'] as Buffer | null;
  if (content !== null) return bytes?.equals(content) === true;
  return bytes === null && row['json'] === json && Number(row['program']) === program;
}
