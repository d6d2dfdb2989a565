// Reads an export into memory, because a simulation can't wait for a file. A large export is sampled. Each group of
// entities gets an equal share of the limit, so a rare type or version is read in full. The others go to the reserve.

import { stat } from 'node:fs/promises';
import type { ImportRequest } from '@actor/cluster';
import {
  ExportFileError,
  type ExportHeader,
  type FileRecord,
  openExportFile,
  readRecords,
} from '@actor/core/internal';
import type { EntityReserve, ExportedEntity } from './entity-reserve.ts';
import type { Findings } from './findings.ts';

export interface ExportSample {
  readonly header: ExportHeader;
  readonly createdMs: number;
  readonly entities: readonly ExportedEntity[];
  /** The import empties this list. */
  readonly records: FileRecord[];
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
}

/** Even a tiny entity takes time and memory. */
const entityMinBytes = 1_000;

export function toImportRequest(exportId: string, lines: readonly FileRecord[]): ImportRequest {
  // The check reports each entity of a type that is not hosted.
  const optionalTypes = [...new Set(lines.map(({ type }) => type))];
  return {
    exportId,
    digest: 'rehearsal',
    attemptId: 'rehearsal',
    replace: false,
    isCheck: false,
    optionalTypes,
    lines,
  };
}

export async function readSample(
  file: string,
  maxBytes: number,
  findings: Findings,
  reserve: EntityReserve,
): Promise<ExportSample> {
  if (!(await stat(file)).isFile()) throw new ExportFileError('It is not a regular file.');
  const groups = new Map<string, { bytes: number; share: number; credit: number }>();
  let header!: ExportHeader;
  const onWarning = (warning: string): void => findings.skip(`data that the export lacks. ${warning}`);
  const all = readRecords(openExportFile(file), (found) => (header = found), onWarning);
  for await (const { group, bytes } of readEntities(all))
    if (group !== undefined)
      groups.set(group, { bytes: bytes + (groups.get(group)?.bytes ?? 0), share: 1, credit: 0 });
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
  const sample = { header, createdMs, entities: [] as ExportedEntity[], records: [] as FileRecord[] };
  const again = readEntities(readRecords(openExportFile(file)));
  for await (const { last, records, bytes, entity, group = '' } of again) {
    const quota = groups.get(group);
    let isKept = !isSampled || !['reply', 'remembered', 'deleted-keys'].includes(last.record);
    if (quota !== undefined) {
      isKept = quota.credit >= 0;
      quota.credit += bytes * (quota.share - Number(isKept));
    }
    if (last.receiver === '$dead') findings.skip('dead letters that the export already had', 1);
    else if (isKept) for (const record of records) sample.records.push(record);
    if (entity === undefined) continue;
    if (isKept) sample.entities.push(entity);
    else reserve.add({ entity, group, records });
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
  return { entity: { type, id, version }, group };
}
