// The storage that keeps the replicas of `replicatedState()` on disk, and its stand-in for simulations.

import { optionRules as rules, OptionTable, type ReplicaStorage } from '@actor/core/plugin';

import { trimTrailingSlashes } from './data-directory.ts';
import { DiskReplica, type DiskReplicaOptions } from './replica/disk-replica.ts';
import { openLmdbRecords } from './replica/lmdb-records.ts';
import { openSimulatedRecords } from './replica/simulated-records.ts';

export interface LmdbReplicaOptions {
  /**
   * A dedicated directory on a local disk, outside the Raft log's. It is created if it doesn't exist. Each
   * store gets a subdirectory. Always keep, copy and empty this directory together with the log.
   */
  readonly dir: string;
  /**
   * The size of the changes in memory at which they are committed. Until then, the Raft log makes them
   * durable. While one commit is written, as many more may wait, and then writes wait for the disk. Larger
   * commits write fewer pages, but block the event loop for longer.
   * @defaultValue 4_194_304
   */
  readonly pendingMaxBytes?: number | undefined;
}

/** @internal */
export const lmdbReplicaOptions: OptionTable<LmdbReplicaOptions> = new OptionTable({
  dir: { rule: rules.directory, required: true },
  pendingMaxBytes: { rule: rules.whole(1), default: 4_194_304 },
});

/**
 * Keeps this node's replica of `replicatedState()` in an LMDB file, so that the store can be larger than memory.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID naming the invalid option.
 *
 * @example
 * const store = replicatedState({ storage: lmdbReplica({ dir: './data/states' }) });
 */
export function lmdbReplica(options: LmdbReplicaOptions): ReplicaStorage {
  return createStorage(options, openLmdbRecords);
}

/**
 * Like {@link lmdbReplica}, but for simulations, in which LMDB can't run. It holds the records in memory, and each commit
 * writes all of them to the node's simulated disk.
 *
 * @example
 * const store = replicatedState({ storage: simulatedReplica({ dir: '/states', pendingMaxBytes: 10_000 }) });
 */
export function simulatedReplica(options: LmdbReplicaOptions): ReplicaStorage {
  return createStorage(options, openSimulatedRecords);
}

function createStorage(
  options: LmdbReplicaOptions,
  openRecords: DiskReplicaOptions['openRecords'],
): ReplicaStorage {
  const { dir: root, pendingMaxBytes } = lmdbReplicaOptions.read(options);
  return (context, group) => {
    const dir = `${trimTrailingSlashes(root)}/group-${encodeURIComponent(group)}`;
    return new DiskReplica({ context, dir, pendingMaxBytes, openRecords });
  };
}
