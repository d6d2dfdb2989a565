// Upgrades the state stores of this node for `cluster.upgrade()`, and asks the other members to upgrade theirs. Frames are JSON, and a
// reply carries the id of its request.

import type { NodeId } from '@actor/core';
import { isRecord } from '@actor/core/internal';
import { messageOf } from '@actor/core/plugin';
import type { StoreAdapter } from '../../entity-engine/persistence/store-adapter.ts';
import { isListOf, isString, isNonNegativeInteger } from '../../clustering/ownership/table-command.ts';
import {
  diskUpgradeLevel,
  indexUpgradeLevel,
  patchUpgradeLevel,
  queueUpgradeLevel,
  type UpgradeLevel,
} from '../../clustering/ownership/upgrade-level.ts';
import {
  decodeJson,
  encodeJson,
  NodeRpc,
  type PeerSupport,
  type RpcContext,
  type RpcProtocol,
} from '../../clustering/remoting/node-rpc.ts';
import type { EntityTypeConfig } from '../../entity-engine/context/entity-options.ts';

/**
 * For each step of `cluster.upgrade()` (an upgrade level), the feature flag by which a node tells its peers
 * that it supports that step.
 */
const featuresByUpgradeLevel: Readonly<Record<UpgradeLevel, string>> = {
  [indexUpgradeLevel]: 'state-rows',
  [queueUpgradeLevel]: 'state-queue',
  [diskUpgradeLevel]: 'state-disk',
  [patchUpgradeLevel]: 'state-patches',
};

/** The result of `cluster.upgrade()` for one store. */
export interface UpgradedStore {
  /** The names of the entity types that use the store. */
  readonly kinds: readonly string[];
  /** The node that has the store. Set only for a store that is local to one node. */
  readonly nodeId?: NodeId | undefined;
  /** The name of the consensus group. Set only for `replicatedState()`. */
  readonly group?: string | undefined;
  /**
   * The number of states that an earlier release stored under only a hash of their key. Queries can't find
   * these entities until they are activated again.
   */
  readonly unnamed: number;
}

export type NodeUpgradeResult = { readonly stores: readonly UpgradedStore[] } | { readonly error: string };

export interface StoreUpgradesOptions extends RpcContext {
  readonly nodeId: NodeId;
  readonly types: () => Iterable<EntityTypeConfig>;
  /** See {@link Entities.registerActiveKeys}. */
  readonly registerActiveKeys: (type: string) => Promise<void> | undefined;
}

const protocol: RpcProtocol<UpgradeLevel, NodeUpgradeResult> = {
  // Every release that supports the state index also answers upgrade requests, so one feature flag covers
  // both.
  feature: featuresByUpgradeLevel[indexUpgradeLevel],
  encodeRequest: (ask, level) => encodeJson({ ask, level }),
  decode(bytes) {
    const { ask, level, answers, stores, error } = decodeJson(bytes);
    // Older releases send no `level` in their requests, because they can only enable the state index. Use
    // that as the default.
    if (isNonNegativeInteger(ask))
      return { id: ask, request: level === queueUpgradeLevel ? level : indexUpgradeLevel };
    if (!isNonNegativeInteger(answers)) return undefined;
    if (isString(error)) return { id: answers, reply: { error } };
    return isListOf(stores, isUpgradedStore)
      ? { id: answers, reply: { stores: stores as UpgradedStore[] } }
      : undefined;
  },
};

export class StoreUpgrades {
  readonly #options: StoreUpgradesOptions;
  readonly #rpc: NodeRpc<UpgradeLevel, NodeUpgradeResult>;
  /** The most recent reply of each node. */
  readonly #latestReplies = new Map<NodeId, { readonly id: number; readonly reply: NodeUpgradeResult }>();
  /**
   * The nodes that are waiting for the result of the upgrade in progress, each with its latest request id.
   */
  readonly #requestIdsByWaitingNode = new Map<NodeId, number>();
  /**
   * The highest upgrade level that any node has requested. This node upgrades its stores to that level. That
   * is safe, because a node requests a level only after it has excluded the releases that are too old for it
   * from the cluster.
   */
  #highestRequestedLevel: UpgradeLevel = indexUpgradeLevel;

  constructor(options: StoreUpgradesOptions) {
    this.#options = options;
    this.#rpc = new NodeRpc(options, protocol, {
      onRequest: (from, id, level) => void this.#handleRequest(from, id, level),
      onReply: (from, id, reply) => {
        if (id <= this.#rpc.lastId) this.#latestReplies.set(from, { id, reply });
      },
    });
    options.features.offer(featuresByUpgradeLevel[queueUpgradeLevel]);
    options.features.offer(featuresByUpgradeLevel[diskUpgradeLevel]);
    options.features.offer(featuresByUpgradeLevel[patchUpgradeLevel]);
  }

  /** Returns whether the peer's release supports the upgrade level. */
  checkPeerSupport(nodeId: NodeId, level: UpgradeLevel): PeerSupport {
    return this.#rpc.checkPeerSupport(nodeId, featuresByUpgradeLevel[level]);
  }

  /**
   * Starts a round of upgrade requests, and returns a function that polls one node. That function returns the node's reply to this round
   * or a later one. If there is no reply yet, it sends the request again and returns undefined.
   */
  startUpgradeRound(level: UpgradeLevel): (nodeId: NodeId) => NodeUpgradeResult | undefined {
    const id = this.#rpc.nextId();
    return (nodeId) => {
      const latest = this.#latestReplies.get(nodeId);
      if (latest !== undefined && latest.id >= id) return latest.reply;
      if (nodeId === this.#options.nodeId) void this.#handleRequest(nodeId, id, level);
      else this.#rpc.send(nodeId, id, level);
      return undefined;
    };
  }

  async #handleRequest(from: NodeId, id: number, level: UpgradeLevel): Promise<void> {
    if (level > this.#highestRequestedLevel) this.#highestRequestedLevel = level;
    const isInProgress = this.#requestIdsByWaitingNode.size > 0;
    this.#requestIdsByWaitingNode.set(from, Math.max(id, this.#requestIdsByWaitingNode.get(from) ?? 0));
    if (isInProgress) return;
    const result = await this.#upgradeLocalStores().then(
      (stores) => ({ stores }),
      (error: unknown) => ({ error: messageOf(error) }),
    );
    const requesters = [...this.#requestIdsByWaitingNode];
    this.#requestIdsByWaitingNode.clear();
    for (const [nodeId, answers] of requesters) {
      const bytes = encodeJson({ answers, ...result });
      if (nodeId === this.#options.nodeId) this.#rpc.receive(nodeId, bytes);
      else this.#rpc.reply(nodeId, bytes);
    }
  }

  async #upgradeLocalStores(): Promise<readonly UpgradedStore[]> {
    const { nodeId } = this.#options;
    const level = this.#highestRequestedLevel;
    const typesByStore = new Map<StoreAdapter, readonly string[]>();
    for (const { name, store } of this.#options.types())
      if (store !== undefined) typesByStore.set(store, [...(typesByStore.get(store) ?? []), name]);
    const stores: UpgradedStore[] = [];
    for (const [{ index, scope, replications }, types] of typesByStore) {
      if (index === undefined) continue;
      let { unnamed } = await index.upgrade();
      if (unnamed > 0) {
        for (const type of types) await this.#options.registerActiveKeys(type);
        ({ unnamed } = await index.upgrade());
      }
      const group = replications[0]?.group;
      stores.push({
        kinds: types,
        ...(scope === 'node' && { nodeId }),
        ...(group !== undefined && { group }),
        unnamed,
      });
    }
    if (level >= queueUpgradeLevel) for (const store of typesByStore.keys()) await enableQueues(store);
    // Another node's request may have arrived while the stores were being upgraded, and it gets the same
    // result. If that request was for a higher upgrade level, upgrade the stores again first.
    return level === this.#highestRequestedLevel ? stores : this.#upgradeLocalStores();
  }
}

async function enableQueues(store: StoreAdapter): Promise<void> {
  for (const { queue } of store.backends) {
    // Check that `queue` really is an outbox queue. A custom store that predates the outbox may have an
    // unrelated property of that name.
    if (typeof queue?.heads !== 'function') continue;
    await store.start();
    await queue.enable();
  }
  store.needsQueueUpgrade = false;
}

const isUpgradedStore = (store: unknown): boolean =>
  isRecord(store) && isListOf(store['kinds'], isString) && isNonNegativeInteger(store['unnamed']);
