// Implements `cluster.upgrade()`, which finalizes a rolling upgrade. The upgrade has three steps, called
// levels. They enable the state index, the outbox and collections, and patches in the log of a replicated store.
//
// Each step first commits a consensus log entry that makes nodes of older releases stop. Only then do the
// stores start to write data that those nodes would misread.

import { ActorError, type NodeId } from '@actor/core';
import {
  indexUpgradeLevel,
  patchUpgradeLevel,
  queueUpgradeLevel,
  type UpgradeLevel,
} from '../clustering/ownership/upgrade-level.ts';
import {
  type ClusterChangeContext,
  type ClusterChangeOptions,
  clusterChangeOptions,
  pollUntilNoNodesRemain,
} from './cluster-change.ts';
import type { PeerSupport } from '../clustering/remoting/node-rpc.ts';
import type { NodeUpgradeResult, UpgradedStore } from '../operations/upgrade/store-upgrades.ts';

/** The result of {@link ClusterManager.upgrade}. */
export interface ClusterUpgrade {
  /** The result for each state store that supports queries. */
  readonly stores: readonly UpgradedStore[];
  /**
   * The total number of states that queries can't find yet, because their store has only a hash of their key.
   * This is the sum of `unnamed` over all stores.
   */
  readonly unnamed: number;
  /**
   * The nodes that block a later step of the upgrade, because they run an earlier release or are unreachable. Those steps enable the outbox
   * and collections, and make `replicatedState()` drop the ids of deleted entities and write patches to its log. Call `upgrade()` again once these nodes run this
   * release. Undefined if the upgrade is complete.
   */
  readonly blockedBy?: readonly NodeId[] | undefined;
}

interface Deadline {
  /** The deadline, on the monotonic clock. */
  readonly untilMs: number;
  readonly signal?: AbortSignal | undefined;
}

/**
 * How long a state store waits for the handshakes that reveal which release each member runs. This wait can
 * delay the first entity load in a new cluster.
 */
const handshakeTimeoutMs = 3_000;

/** See {@link ClusterManager.upgrade}. */
export async function upgradeCluster(
  options: ClusterChangeOptions,
  node: ClusterChangeContext,
): Promise<ClusterUpgrade> {
  const { timeoutMs, signal } = clusterChangeOptions.read(options);
  const { runtime, logger } = node.settings.config;
  const deadline = { untilMs: runtime.monotonicMs() + timeoutMs, signal };
  await excludeOldReleases(indexUpgradeLevel, node, deadline);
  const stores = mergeSharedStores(await upgradeStores(node, deadline, indexUpgradeLevel));
  // All members have just replied to the first upgrade step, so their releases are known. The later steps
  // therefore don't wait for handshakes.
  const blockersOf = async (level: UpgradeLevel): Promise<readonly NodeId[]> => {
    const { outdated, unresponsive } = await tryExclude(level, node, deadline);
    return [...new Set([...outdated, ...unresponsive])].sort();
  };
  let blockers = await blockersOf(queueUpgradeLevel);
  if (blockers.length === 0) {
    await upgradeStores(node, deadline, queueUpgradeLevel);
    if (stores.some(({ group }) => group !== undefined)) blockers = await blockersOf(patchUpgradeLevel);
  }
  const unnamed = stores.reduce((sum, store) => sum + store.unnamed, 0);
  const pending = blockers.length > 0 && { blockedBy: blockers };
  logger.info({ stores: stores.length, unnamed, ...pending }, 'the cluster is upgraded');
  return { stores, unnamed, ...pending };
}

/**
 * Excludes nodes whose release is too old for the given upgrade level from the cluster. A state store calls
 * this before it starts to write a newer data format. Resolves with true if such nodes are now excluded. See
 * {@link StateStoreContext.excludeEarlier}.
 */
export async function excludeOldReleasesForStore(
  level: UpgradeLevel,
  when: 'now' | 'if-new',
  node: ClusterChangeContext,
): Promise<boolean> {
  const { runtime, logger } = node.settings.config;
  const changes = node.coordination?.ownership.clusterChanges;
  const deadline = { untilMs: runtime.monotonicMs() + handshakeTimeoutMs };
  if (when === 'now') return excludeOldReleases(level, node, deadline).then(() => true);
  if (changes === undefined) return false;
  // Bring this node's copy of the shard table up to date first. An outdated copy may not list the nodes of
  // older releases yet, so an existing cluster would be mistaken for a new one.
  await changes.catchUp();
  const isNew = (): boolean => changes.compatibilityWith(level) === 'new';
  // A node that crashed right after it started may never have completed a handshake with this node. Its
  // release is still known if it registered in the shard table.
  const isReleaseUnknown = (nodeId: NodeId): boolean => !changes.isRegisteredWithSupport(nodeId, level);
  const unknown = (): readonly NodeId[] =>
    isNew() ? filterPeersByUpgradeSupport(node, level, 'unknown').filter(isReleaseUnknown) : [];
  const unresponsive = await pollUntilNoNodesRemain(unknown, runtime, deadline.untilMs, undefined);
  if (!isNew()) return changes.compatibilityWith(level) === 'upgraded';
  if (filterPeersByUpgradeSupport(node, level, 'unsupported').length > 0) return false;
  if (unresponsive.length === 0) return 'version' in (await changes.upgrade(level, {}));
  logger.warn(
    { nodes: unresponsive },
    'some members of the new cluster did not report their release; replicated states are not upgraded until cluster.upgrade() is called',
  );
  return false;
}

/** Creates the function {@link StateStoreContext.mayWritePatches}. */
export function createPatchGate(node: ClusterChangeContext): () => boolean {
  let isAttempted = false;
  return () => {
    const compatibility = node.coordination?.ownership.clusterChanges.compatibilityWith(patchUpgradeLevel);
    if (compatibility === 'new' && !isAttempted) {
      isAttempted = true;
      // After a failure, such as the loss of the quorum, the next call tries again.
      excludeOldReleasesForStore(patchUpgradeLevel, 'if-new', node).catch(() => (isAttempted = false));
    }
    return compatibility === 'upgraded';
  };
}

/**
 * Permanently excludes nodes whose release is too old for the given upgrade level. It first waits for the
 * handshakes that show which release each member runs. Throws if a member is too old, or its release stays
 * unknown.
 */
async function excludeOldReleases(
  level: UpgradeLevel,
  node: ClusterChangeContext,
  deadline: Deadline,
): Promise<void> {
  node.requireIncarnation();
  if (node.coordination?.ownership.clusterChanges.compatibilityWith(level) === 'upgraded') return;
  const unknown = (): readonly NodeId[] =>
    filterPeersByUpgradeSupport(node, level, 'unsupported').length > 0
      ? []
      : filterPeersByUpgradeSupport(node, level, 'unknown');
  await pollUntilNoNodesRemain(unknown, node.settings.config.runtime, deadline.untilMs, deadline.signal);
  const { outdated, unresponsive } = await tryExclude(level, node, deadline);
  if (outdated.length > 0) throw outdatedNodesError(outdated);
  if (unresponsive.length > 0) throw unknownReleaseError(unresponsive);
}

/**
 * Permanently excludes nodes whose release is too old for the given upgrade level. If a current node is too
 * old, or its release is unknown, the function changes nothing and returns the ids of those nodes.
 */
async function tryExclude(
  level: UpgradeLevel,
  node: ClusterChangeContext,
  { untilMs, signal }: Deadline,
): Promise<Record<'outdated' | 'unresponsive', readonly NodeId[]>> {
  const changes = node.coordination?.ownership.clusterChanges;
  if (changes?.compatibilityWith(level) === 'upgraded') return { outdated: [], unresponsive: [] };
  const outdated = filterPeersByUpgradeSupport(node, level, 'unsupported');
  const unresponsive = filterPeersByUpgradeSupport(node, level, 'unknown');
  if (outdated.length > 0 || unresponsive.length > 0) return { outdated, unresponsive };
  const timeoutMs = Math.max(1, untilMs - node.settings.config.runtime.monotonicMs());
  const result = await changes?.upgrade(level, { timeoutMs, signal });
  return { outdated: result !== undefined && 'outdated' in result ? result.outdated : [], unresponsive };
}

/**
 * Returns the peers for which the given upgrade level is `supported`, `unsupported` or
 * `unknown`, as selected by `support`.
 */
function filterPeersByUpgradeSupport(
  node: ClusterChangeContext,
  level: UpgradeLevel,
  support: PeerSupport,
): readonly NodeId[] {
  return listPeers(node).filter(
    (nodeId) =>
      node.requireIncarnation().components.storeUpgrades.checkPeerSupport(nodeId, level) === support,
  );
}

/** Returns the ids of all other nodes, including those that are down but still belong to the consensus. */
function listPeers(node: ClusterChangeContext): readonly NodeId[] {
  const all = [...node.requireIncarnation().members(), ...(node.coordination?.nodes() ?? [])];
  return [...new Set(all.map(({ nodeId }) => nodeId))]
    .filter((nodeId) => nodeId !== node.settings.config.nodeId)
    .sort();
}

async function upgradeStores(
  node: ClusterChangeContext,
  { untilMs, signal }: Deadline,
  level: UpgradeLevel,
): Promise<UpgradedStore[]> {
  const { runtime, nodeId: self } = node.settings.config;
  const pollReply = node.requireIncarnation().components.storeUpgrades.startUpgradeRound(level);
  const replies = new Map<NodeId, NodeUpgradeResult>();
  const pollPendingNodes = (): readonly NodeId[] => {
    const members = node.requireIncarnation().members();
    return [...new Set([self, ...members.map(({ nodeId }) => nodeId)])].filter((nodeId) => {
      const reply = replies.get(nodeId) ?? pollReply(nodeId);
      if (reply !== undefined) replies.set(nodeId, reply);
      return reply === undefined;
    });
  };
  const unresponsive = await pollUntilNoNodesRemain(pollPendingNodes, runtime, untilMs, signal);
  if (unresponsive.length > 0)
    throw incompleteUpgradeError('ACTOR_NO_ROUTE', unresponsive, 'the request timed out');
  return [...replies].flatMap(([nodeId, reply]) => {
    if ('error' in reply) throw incompleteUpgradeError('ACTOR_STORAGE_IO', [nodeId], reply.error);
    return reply.stores;
  });
}

/**
 * Merges the upgrade results of nodes that share a store, and combines their entity types. Each node has
 * counted the states whose entity ids the store doesn't know (`unnamed`). That count only decreases, so the
 * lowest one is the most recent and is kept.
 */
function mergeSharedStores(stores: readonly UpgradedStore[]): readonly UpgradedStore[] {
  const found = new Map<string, UpgradedStore>();
  for (const store of stores) {
    const key = JSON.stringify(store.group ?? [store.nodeId, store.kinds.toSorted()]);
    const first = found.get(key) ?? store;
    const types = [...new Set([...first.kinds, ...store.kinds])].sort();
    found.set(key, { ...first, kinds: types, unnamed: Math.min(first.unnamed, store.unnamed) });
  }
  return [...found.values()];
}

function outdatedNodesError(nodes: readonly NodeId[]): ActorError {
  const message = `The upgrade was not started because these nodes run an earlier release of @actor/cluster: ${nodes.join(', ')}. Deploy this release to all nodes first.`;
  return new ActorError('ACTOR_PROTOCOL_MISMATCH', message, { outcome: 'none', details: { nodes } });
}

function unknownReleaseError(nodes: readonly NodeId[]): ActorError {
  const message = `The upgrade was not started because these nodes are unreachable and may run an earlier release: ${nodes.join(', ')}. Start them with this release, or remove them from the cluster.`;
  return new ActorError('ACTOR_NO_ROUTE', message, { outcome: 'none', details: { nodes } });
}

function incompleteUpgradeError(
  code: 'ACTOR_NO_ROUTE' | 'ACTOR_STORAGE_IO',
  nodes: readonly NodeId[],
  cause: string,
): ActorError {
  const message = `The upgrade was started, but the stores on ${nodes.join(', ')} may not have been upgraded (${cause}). Run the upgrade again.`;
  return new ActorError(code, message, { outcome: 'unknown', details: { nodes } });
}
