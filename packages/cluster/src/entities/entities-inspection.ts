// What a node tells of the entities that live at it.

/** Entities of one kind at one node. */
export interface EntitiesInspection {
  /** The name of their contract; of a singleton, with its own name behind it. */
  readonly kind: string;
  /** How many live here. One that rests lives nowhere. */
  readonly count: number;
  /** Reminders that are set, of all entities that this node owns, also where they rest; undefined for entities without a store. */
  readonly reminders?: number | undefined;
  /** Those of them that have failed and are not tried again. */
  readonly failedReminders?: number | undefined;
  /**
   * Those of this node's shards whose stored state its program can't read, as after a rollback, and that somebody has asked for: 10,000 at most.
   * Undefined for entities without a store.
   */
  readonly unreadable?: number | undefined;
  /** How many entities this node has failed to index, up to 10,000. Undefined if there are none. */
  readonly unindexed?: number | undefined;
  /** How many other entities this node can't index because a newer application version has saved them. Undefined if there are none. */
  readonly newerStates?: number | undefined;
  /** How many states of any kind their store can't list, because an earlier release stored them without ids. Undefined if there are none. */
  readonly unnamed?: number | undefined;
  /** True while their store waits for `cluster.upgrade()`; else undefined. */
  readonly needsUpgrade?: boolean | undefined;
}

/** The part of a kind's shards that one node owns. */
export interface ShardsInspection {
  readonly kind: string;
  readonly owned: number;
  /** Those of the owned ones that are on their way to another node. */
  readonly leaving: number;
  /** The owned shards whose move waits for running handlers; undefined if there are none. */
  readonly postponed?: number | undefined;
  /** Of the whole cluster; undefined while the node has not learnt it. */
  readonly total: number | undefined;
  /** The part of the node's load that its shards of the kind have caused, in the last `rebalanceIntervalMs`; undefined when they had no work. */
  readonly load?: number | undefined;
  /** The three shards with the most of it, the heaviest first. */
  readonly busiest?: readonly { readonly shard: number; readonly load: number }[] | undefined;
}
