// A file beside the snapshots that marks an unfinished restore. The log stays empty until the restore's last
// write, so without the marker a node would mistake it for a new log, and start a cluster without data.

import { type FileSystem, type LogStorage, storageCorrupt, storageError } from '@actor/core/plugin';

const markerFile = 'restoring';

/** Runs `restore`, and leaves the marker behind unless it succeeds. */
export async function withRestoreMarker(
  { directory }: LogStorage,
  files: FileSystem,
  restore: () => Promise<void>,
): Promise<void> {
  if (directory === undefined) return restore();
  await files.makeDirectory(directory);
  const marker = await files.open(`${directory}/${markerFile}`, 'write');
  await marker.close();
  await files.syncDirectory(directory);
  await restore();
  await files.unlink(`${directory}/${markerFile}`);
}

/**
 * Checks that no restore into this log was interrupted. A marker beside a log that has groups means nothing,
 * because the restore has made its last write.
 * @throws {@link ActorError} ACTOR_STORAGE_CORRUPT, ACTOR_STORAGE_IO.
 */
export async function requireFinishedRestore(log: LogStorage, files: FileSystem): Promise<void> {
  if (log.directory === undefined || log.groups().length > 0) return;
  const names = await files.list(log.directory).catch((error: unknown) => {
    throw storageError(error, `opening ${log.directory}`);
  });
  if (names.includes(markerFile))
    throw storageCorrupt('the restore of a backup did not finish. Run restoreBackup() again');
}
