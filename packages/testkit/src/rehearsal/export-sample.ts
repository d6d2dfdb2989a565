// Reads an export into memory, because a simulation can't wait for a file. A large export is sampled. Each group of
// entities gets an equal share of the limit, so a rare type or version is read in full.

import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import { ExportFileError, type ExportHeader, type FileRecord, readRecords } from '@actor/core/internal';
import type { Findings } from './findings.ts';

export interface ExportedEntity {
  readonly type: string;
  readonly id: string;
  /** The oldest version of its snapshot and events. Undefined if it has only reminders. */
  readonly version: number | undefined;
}

export interface ExportSample {
  readonly header: ExportHeader;
  readonly createdMs: number;
  readonly entities: readonly ExportedEntity[];
  readonly records: readonly FileRecord[];
}

/** The fields that the sample depends on. The import validates them later. */
interface Fields {
  readonly state?: { readonly version?: number; readonly value?: unknown };
  readonly events?: readonly Fields['state'][];
  readonly reminders?: { readonly value?: readonly { name: string }[] };
}

/** The state of a run, or one of its changes. */
interface RunPart {
  readonly summary?: { readonly state?: string };
  readonly parent?: { readonly id?: string; readonly onEnd?: { readonly type?: string } };
}

/** Even a tiny entity takes time and memory. */
const entityMinBytes = 1_000;

export async function readSample(file: string, maxBytes: number, findings: Findings): Promise<ExportSample> {
  if (!(await stat(file)).isFile()) throw new ExportFileError('It is not a regular file.');
  const groups = new Map<string, { bytes: number; share: number; credit: number }>();
  const receivers = new Set<string | undefined>();
  let header!: ExportHeader;
  const onWarning = (warning: string): void => findings.skip(`data that the export lacks. ${warning}`);
  const all = readRecords(createReadStream(file), (found) => (header = found), onWarning);
  let hasAwaitedRuns = false;
  for await (const { last, group, bytes, awaitedBy } of readEntities(all)) {
    hasAwaitedRuns ||= awaitedBy !== undefined;
    receivers.add(last.receiver);
    if (group !== undefined)
      groups.set(group, { bytes: bytes + (groups.get(group)?.bytes ?? 0), share: 1, credit: 0 });
  }
  const createdMs = /^\d{4}-.*(Z|[+-]\d\d:\d\d)$/.test(header.createdAt) ? Date.parse(header.createdAt) : NaN;
  if (Number.isNaN(createdMs))
    throw new ExportFileError('"createdAt" in the header must be an ISO 8601 time with a time zone.');
  if (groups.size === 0) throw new ExportFileError('It has no entities.');
  if (header.type !== undefined)
    findings.skip(`all data but ${[header.type, header.id ?? '*'].join('/')}, which the export selected`);
  if (!header.consistent) findings.skip('changes during the export, which does not show one moment');

  let leftBytes = maxBytes;
  for (const [at, group] of [...groups.values()].sort((a, b) => a.bytes - b.bytes).entries()) {
    group.share = Math.min(1, leftBytes / (groups.size - at) / group.bytes);
    leftBytes -= group.share * group.bytes;
  }
  const isSampled = [...groups.values()].some(({ share }) => share < 1);
  async function* select() {
    for (const group of groups.values()) group.credit = 0;
    for await (const one of readEntities(readRecords(createReadStream(file)))) {
      const { last, group = '', bytes } = one;
      const quota = groups.get(group);
      let isKept = !isSampled || !['reply', 'remembered', 'deleted-keys'].includes(last.record);
      if (quota !== undefined) {
        isKept = quota.credit >= 0 || receivers.has(`${last.type}/${last.id}`);
        quota.credit += bytes * (quota.share - Number(isKept));
      }
      yield { ...one, isKept };
    }
  }
  // A run sends its end to the entity that has started it, and a chat's run can't be replayed without its chat.
  if (isSampled && hasAwaitedRuns)
    for await (const { isKept, awaitedBy } of select()) if (isKept) receivers.add(awaitedBy);

  const sample = { header, createdMs, entities: [] as ExportedEntity[], records: [] as FileRecord[] };
  for await (const { last, records, entity, group, isKept } of select()) {
    if (!isKept && group !== undefined)
      findings.skip(`entities of ${group} outside the sample, which look new to their callers`, 1);
    if (last.receiver === '$dead') findings.skip('dead letters that the export already had', 1);
    else if (isKept) for (const record of records) sample.records.push(record);
    if (isKept && entity !== undefined) sample.entities.push(entity);
  }
  return sample;
}

/** Yields each entity together with its items, and every other record on its own. It drops past events. */
async function* readEntities(all: AsyncIterable<FileRecord>) {
  let records: FileRecord[] = [];
  for await (const last of all) {
    if (last.record !== 'event') records.push(last);
    if (['event', 'item', 'keys'].includes(last.record)) continue;
    const bytes = Math.max(
      entityMinBytes,
      records.reduce((sum, { text }) => sum + text.length, 0),
    );
    yield { last, records, bytes, ...(last.record === 'entity' && describeEntity(last)) };
    records = [];
  }
}

function describeEntity({ type, id = '', text }: FileRecord) {
  const { state, events, reminders } = JSON.parse(text) as Fields;
  const first = state ?? events?.[0];
  const version = first && (first.version ?? 1);
  const parts = [state, events].flat().flatMap((part) => part?.value) as (RunPart | null | undefined)[];
  const runState = parts.findLast((part) => part?.summary !== undefined)?.summary?.state;
  // Ended runs are a group of their own, so they don't crowd out the open ones.
  const isExpiring =
    runState === 'done' ||
    runState === 'cancelled' ||
    [reminders?.value].flat().some((one) => one?.name === '');
  const group = `${type} (version ${version ?? 1}${isExpiring ? ', expiring' : ''})`;
  const parent = parts.findLast((part) => part?.parent?.onEnd !== undefined)?.parent;
  return {
    entity: { type, id, version },
    // Pages are never sampled, because a run can't be replayed without its own.
    group: type.startsWith('workflow-pages-') ? undefined : group,
    awaitedBy: parent && `${parent.onEnd?.type}/${parent.id}`,
  };
}
