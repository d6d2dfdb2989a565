// The stored list of paused limits, which is a single entity for the whole cluster. Only the limits modify
// the list, and each limit reads it on activation, so a pause survives a move of the limit and a restart of
// all nodes. The entity's state is a stored format.
//
// Any node that runs workflows may host the list, and saves it in the store of the first workflow that it registered. On
// every node, that store must be at least as durable as the stores of all workflows. Otherwise a restart that the queued
// runs survive could lose the pause, and those runs would start.

import type { ClusterManager, EntityOptions } from '@actor/cluster';
import {
  ActorError,
  type ActorRef,
  ask,
  type AskSpec,
  durable,
  protocol,
  type Protocol,
  type StateStoreFactory,
} from '@actor/core';

export interface PauseStorage extends Pick<EntityOptions<void>, 'stateLoss' | 'ignoreUnnamedStates'> {
  readonly store: StateStoreFactory;
}

interface LimitPauseSetting {
  readonly name: string;
  readonly isPaused: boolean;
}

type PausesMessages = {
  readonly has: AskSpec<string, boolean>;
  readonly list: AskSpec<void, readonly string[]>;
  /**
   * Pauses or resumes a limit. Replies with true once the change is stored, or with false if the list is
   * full.
   */
  readonly set: AskSpec<LimitPauseSetting, boolean>;
};

export const PausedLimitsProtocol: Protocol<PausesMessages> = protocol('workflow-pauses', {
  has: ask<string, boolean>(),
  list: ask<void, readonly string[]>(),
  set: ask<LimitPauseSetting, boolean>(),
});

/**
 * The maximum number of paused limits. With names of 200 bytes, the list still fits into one value of every
 * built-in store.
 */
const pausedLimitsMax = 1_000;

export const tooManyPausesError = (name: string): ActorError =>
  new ActorError(
    'ACTOR_CONFIG_INVALID',
    `The limit "${name}" can't be paused: ${pausedLimitsMax} limits are paused already. Resume one of them first.`,
  );

export function registerPausesEntity(cluster: ClusterManager, storage: PauseStorage): void {
  const pauses = durable(PausedLimitsProtocol, {
    state: () => ({ paused: [] as string[] }),
    on: {
      has: ({ state }, name) => state.paused.includes(name),
      list: ({ state }) => [...state.paused],
      set(ctx, { name, isPaused }) {
        const others = ctx.state.paused.filter((other) => other !== name);
        if (isPaused && others.length >= pausedLimitsMax) return false;
        ctx.state.paused = isPaused ? [...others, name].sort() : others;
        return true;
      },
    },
  });
  // Don't change the name or the shard count. The cluster package relies on both to recognize this internal
  // entity type and to leave it out of the node's metadata.
  cluster.entities(pauses, { ...storage, shards: 1, hooks: { library: 'helper', isNewWork: () => false } });
}

export const getPausesEntityRef = (cluster: ClusterManager): ActorRef<typeof PausedLimitsProtocol> =>
  cluster.entities(PausedLimitsProtocol).get('all');

type Durability = ReturnType<ClusterManager['durabilityOf']>;

export interface WorkflowStore {
  readonly workflow: string;
  readonly durability: Durability;
}

interface NodeStores {
  readonly node: string;
  /** The stores in the order in which the node registered its workflows. */
  readonly stores: readonly WorkflowStore[];
}

const durabilityRanks: Record<Durability, number> = { memory: 0, node: 1, cluster: 2 };

/**
 * Checks that every node would store the pause of a limit durably enough.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID if a node would put pauses in a store that is less durable
 * than the store of some workflow.
 */
export function requireDurablePause(limit: string, nodes: readonly NodeStores[]): void {
  const all = nodes.flatMap(({ stores }) => stores);
  for (const { node, stores } of nodes) {
    const [first] = stores;
    const outlasting =
      first && all.find(({ durability }) => durabilityRanks[durability] > durabilityRanks[first.durability]);
    if (first === undefined || outlasting === undefined) continue;
    throw new ActorError(
      'ACTOR_CONFIG_INVALID',
      `The limit "${limit}" can't be paused: the node "${node}" keeps pauses in the store of its first workflow, "${first.workflow}", which may lose them while the runs of "${outlasting.workflow}" survive. At each node, call workflows() first for a workflow with the most durable store.`,
    );
  }
}
