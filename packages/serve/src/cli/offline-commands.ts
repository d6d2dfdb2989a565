// The commands that work on the DATA_DIR of a stopped Raft node.

import { describeRecovery } from '@actor/cluster';
import { messageOf } from '@actor/core/plugin';
import { exitWithError } from '../exit.ts';
import { readDataDir } from '../settings.ts';

/** Restores a backup into an empty DATA_DIR. With `--verify`, it only checks the backup. */
export async function restore(file: string, isOnlyVerified: boolean): Promise<void> {
  const { fileStorage, restoreBackup } = await importRaft();
  const dir = isOnlyVerified ? undefined : `${readDataDir()}/raft`;
  const storage = dir === undefined ? undefined : fileStorage({ dir });
  const { nodeId, createdMs } = await restoreBackup({ file, storage }).catch(fail);
  console.log(`The backup is intact. Node ${nodeId} made it at ${new Date(createdMs).toISOString()}.`);
  if (!isOnlyVerified) console.log(`It is restored in ${dir}. The node will start paused.`);
}

/** Describes the data. With `--accept-loss`, it makes this node the only member of the cluster. */
export async function recover(clusterName: string, acceptLoss: boolean): Promise<void> {
  const raft = await importRaft();
  const storage = raft.fileStorage({ dir: `${readDataDir()}/raft` });
  console.log(describeRecovery(await raft.recover({ storage, clusterName, acceptLoss }).catch(fail)));
}

const fail = (error: unknown): never => exitWithError(messageOf(error));

const importRaft = () =>
  import('@actor/raft').catch((error: unknown) =>
    exitWithError(
      `This command is only for Raft. For PostgreSQL, use the database's own backups. ${messageOf(error)}`,
    ),
  );
