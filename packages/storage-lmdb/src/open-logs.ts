// Opens the log file and verifies every record before it is used. A corrupt file is never written to.

import type { Runtime } from '@actor/core';
import type { LogDamage } from '@actor/core/plugin';

import {
  claimDataDirectory,
  type LmdbStorageContext,
  openDataDirectory,
  type OpenDataDirectory,
} from './data-directory.ts';
import type { LmdbFile } from './lmdb-file.ts';
import { type GroupMetadata, metadataKey, emptyMetadata, decodeMetadata } from './group-metadata.ts';
import { entryKey, parseEntryKey, readEntry, undefinedIfCorrupt } from './record.ts';

export interface VerifiedLogs {
  readonly groups: Map<number, GroupMetadata>;
  readonly damage: readonly LogDamage[];
}

export const snapshotsDirectory = 'snapshots';

export function openLogs(context: LmdbStorageContext, dir: string): Promise<OpenDataDirectory<VerifiedLogs>> {
  const directory = { ...context, dir, fileName: 'logs.mdb', format: 1, subdirectory: snapshotsDirectory };
  return openDataDirectory(directory, async (file) => {
    const logs = await verifyLogs(file, context.runtime);
    if (logs.damage.length === 0) await claimDataDirectory(directory, file);
    return logs;
  });
}

const recordsPerEventLoopTurn = 1_000;
/**
 * The maximum number of corrupt records to report. One is enough to reject all appends; the rest help the
 * operator.
 */
const damageReportsMax = 1_000;

/** Reads and verifies every entry that the groups' metadata refers to. */
async function verifyLogs(file: LmdbFile, runtime: Runtime): Promise<VerifiedLogs> {
  const groups = new Map<number, GroupMetadata>();
  const damage: LogDamage[] = [];
  // Count the records that the file should contain, starting with the identity record. The total is compared
  // with the real count below.
  let count = 1;
  const firstKeyFrom = (start: Buffer): Buffer | undefined =>
    undefinedIfCorrupt(() => file.firstKeyFrom(start));
  for (let key = firstKeyFrom(metadataKey(0)); key !== undefined;) {
    const { group } = parseEntryKey(key);
    const metadata = decodeMetadata(metadataKey(group), file.getUnchecked(metadataKey(group)));
    if (metadata === undefined)
      damage.push({ group, why: "a group's metadata record is missing or corrupt" });
    const { base, last } = metadata ?? emptyMetadata;
    for (let index = base.index + 1; index <= last && damage.length < damageReportsMax; index += 1) {
      const found = readEntry(entryKey(group, index), file.getUnchecked(entryKey(group, index)));
      if ('why' in found) damage.push(found);
      if (index % recordsPerEventLoopTurn === 0)
        await new Promise<void>((resolve) => runtime.macrotask(resolve));
    }
    groups.set(group, metadata ?? emptyMetadata);
    count += 1 + last - base.index;
    key = firstKeyFrom(entryKey(group, Infinity));
  }
  if (damage.length === 0 && file.count > 0 && file.count !== count)
    damage.push({ why: `the file has ${file.count} records, but ${count} belong to its groups` });
  return { groups, damage };
}
