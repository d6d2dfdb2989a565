// Restores a backup as the disk of a new cluster with one voter. The disk gets a new cluster id and member
// id, so nodes of the original cluster can't mix with it. Its log stays empty until the last write, so a
// restore that fails can simply be repeated.

import { ActorError, type Runtime, systemRuntime } from '@actor/core';
import {
  consoleLogger,
  type FileSystem,
  type LogStorage,
  type LogWrite,
  optionRules as rules,
  OptionTable,
  storageError,
  systemFiles,
  verifyBackupFile,
} from '@actor/core/plugin';
import { configuration } from '../core/configuration.ts';
import { createSnapshotStore, requireUndamagedLog } from '../driver/disk.ts';
import { randomMemberId, writeIdentity } from '../driver/identity.ts';
import { toStoredMark } from '../driver/log-codec.ts';
import { bootstrapTimeAfterRecovery } from '../members/bootstrap-time.ts';
import { storage } from '../options.ts';
import type { FileStorageContext } from '../storage/wal/wal.ts';
import {
  type BackupDescription,
  type BackupHeader,
  BackupReader,
  requireBackupMagic,
} from './backup-format.ts';
import { withRestoreMarker } from './restore-marker.ts';

export interface RestoreOptions {
  /** The path of the backup. */
  readonly file: string;
  /** The empty log storage to restore into. Without it, `restoreBackup` only verifies and describes the backup. */
  readonly storage?: ((context: FileStorageContext) => LogStorage) | undefined;
  /**
   * The name of the new cluster. Set it to try a restore beside production. @defaultValue the name of the
   * cluster that the backup was taken from
   */
  readonly clusterName?: string | undefined;
  /** The source of time and randomness. @defaultValue the system runtime */
  readonly runtime?: Runtime | undefined;
  /** The file system that holds the backup and the log. @defaultValue the system's file system */
  readonly files?: FileSystem | undefined;
}

const restoreOptions: OptionTable<RestoreOptions, 'storage' | 'clusterName' | 'runtime' | 'files'> =
  new OptionTable({
    file: { rule: rules.string, required: true },
    storage: { rule: storage },
    clusterName: { rule: rules.string },
    runtime: { rule: rules.runtime },
    files: { rule: rules.files },
  });

/**
 * Verifies a backup, and restores it into an empty storage. A node that starts on that storage is the only
 * voter of a new cluster, which is paused until `cluster.resume()`. Other nodes join it with empty storages.
 *
 * @example
 * await restoreBackup({ file: 'shop.backup', storage: fileStorage({ dir: './data' }) });
 * @throws {@link ActorError} ACTOR_STORAGE_CORRUPT if the backup is damaged; ACTOR_STORAGE_FOREIGN if the file
 * is not a backup; ACTOR_CONFIG_INVALID if the storage is not empty or not durable; ACTOR_STORAGE_LOCKED,
 * ACTOR_STORAGE_FULL or ACTOR_STORAGE_IO.
 */
export async function restoreBackup(options: RestoreOptions): Promise<BackupDescription> {
  const { file: path, storage, ...given } = restoreOptions.read(options);
  const { runtime = systemRuntime(), files = systemFiles() } = given;
  try {
    const file = await files.open(path, 'read');
    try {
      await requireBackupMagic(file, path);
      await verifyBackupFile(file, path);
      const reader = new BackupReader(file);
      const header = await reader.readHeader();
      const { clusterName, nodeId, createdMs, groups } = header;
      const context = {
        runtime,
        files,
        clusterName: given.clusterName ?? clusterName,
        logger: consoleLogger(),
      };
      if (storage !== undefined) await fillLog(storage(context), context, header, reader);
      return { clusterName, nodeId, createdMs, groups };
    } finally {
      await file.close();
    }
  } catch (error) {
    throw storageError(error, `reading the backup ${path}`);
  }
}

async function fillLog(
  log: LogStorage,
  context: FileStorageContext,
  header: BackupHeader,
  reader: BackupReader,
): Promise<void> {
  await log.start();
  try {
    requireEmptyDisk(log);
    await withRestoreMarker(log, context.files, () => writeGroups(log, context, header, reader));
  } finally {
    await log.stop();
  }
}

async function writeGroups(
  log: LogStorage,
  context: FileStorageContext,
  { nodeId, place, bootstrapTime, groups }: BackupHeader,
  reader: BackupReader,
): Promise<void> {
  const { runtime } = context;
  const snapshots = createSnapshotStore(log, context);
  try {
    await snapshots.start();
    const id = randomMemberId(runtime);
    const members = configuration([id], [], { [id]: place });
    const writes: LogWrite[] = [];
    for (const { number: group, index, term } of groups) {
      await snapshots.write({ group, index, term }, reader.readSnapshot());
      writes.push({
        group,
        snapshot: toStoredMark({ index, term, configuration: members }),
        resetTo: { index, term },
        hardState: { term, vote: '', commit: index },
      });
    }
    const charter = {
      clusterId: Buffer.from(runtime.randomBytes(8)).toString('hex'),
      // Lock tokens and epochs continue from this time, above all that were issued after the backup.
      foundedMs: bootstrapTimeAfterRecovery(runtime, bootstrapTime),
      configuration: members,
    };
    const founding = { promised: { round: 0, proposer: id }, charter };
    await log.append([...writes, writeIdentity({ id, nodeId, founding, isPaused: true, version: 1 })]);
  } finally {
    snapshots.stop();
  }
}

function requireEmptyDisk(log: LogStorage): void {
  requireUndamagedLog(log);
  if (log.durable && log.groups().length === 0) return;
  const why = log.durable
    ? 'already holds a Raft log. Move its directory away, or restore into an empty one'
    : 'is in memory, so the restored data would be lost. Use fileStorage()';
  throw new ActorError('ACTOR_CONFIG_INVALID', `The storage ${why}.`, { details: { path: 'storage' } });
}
