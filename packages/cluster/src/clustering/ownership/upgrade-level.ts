// Defines the upgrade levels, which are the steps of `cluster.upgrade()`. Each level lets the stores write
// new kinds of data that earlier releases would misread. Its number is the shard table version that every
// node must support from then on. A level includes all lower ones.

/**
 * The upgrade level that enables the state index. From this level on, stores keep each entity's key, its
 * index row for queries, and its reminders with its state.
 */
export const indexUpgradeLevel = 4;
/**
 * The upgrade level that enables the outbox and collections. From this level on, `replicatedState()` also
 * erases the ids of deleted entities.
 */
export const queueUpgradeLevel = 6;
/**
 * The upgrade level that lets `replicatedState()` keep its replicas on disk. Only such a store raises the cluster to it,
 * and `cluster.upgrade()` doesn't.
 */
export const diskUpgradeLevel = 7;
/**
 * The upgrade level that lets `replicatedState()` write patches to its log, which an earlier release would skip.
 * `cluster.upgrade()` raises only a cluster with such a store to it.
 */
export const patchUpgradeLevel = 8;

export const upgradeLevels: readonly [4, 6, 7, 8] = [
  indexUpgradeLevel,
  queueUpgradeLevel,
  diskUpgradeLevel,
  patchUpgradeLevel,
];
export type UpgradeLevel = (typeof upgradeLevels)[number];
