// Defines the storage plugin that keeps a replica of `replicatedState()` on disk. The cluster decodes the log entries,
// and the plugin executes them. A key is the SHA-256 hash of its name's UTF-16LE bytes, as a Latin-1 string.

import type { MachineStorage } from '../../plugin/consensus.ts';
import type { PluginContext } from '../../plugin/context.ts';
import type { CapacitySource } from '../../runtime/capacity.ts';
import type { ItemRange } from '../state-items.ts';
import type { StateLimits } from '../state-limits.ts';
import type { OwnedState } from '../state-listing.ts';
import type { QueueUpdate } from '../state-queue.ts';
import type { StateRefusal } from '../state-write.ts';
import type { StateChange } from './state-change.ts';
import type { TableReader } from './table-reads.ts';

/** The reads of a replica, in memory or on disk. @experimental */
export interface ReplicaReader extends TableReader {
  /** Returns the state of a key. The bytes belong to the table and must not be changed. */
  read(key: string): OwnedState;
  /** Returns the epoch that last loaded the key, or 0. */
  ownerOf(key: string): number;
  /** Implements `StateIndex.verify`. Only a view on disk needs it. */
  readonly verify?: ((after: string | undefined) => string | undefined) | undefined;
}

/** The content of a replica at one moment. @experimental */
export interface TableView extends ReplicaReader {
  /** Frees what the view holds. It must not be read afterwards. */
  release(): void;
}

/** The reads and changes of a replica, in memory or on disk. @experimental */
export interface ReplicaTable extends ReplicaReader {
  /** The bytes that count towards `totalMaxBytes`. */
  readonly heldBytes: number;
  readonly queue: TableReader['queue'] & { update(receiver: string, updates: readonly QueueUpdate[]): void };
  readonly items: TableReader['items'] & { clear(range: ItemRange, limit: number): boolean };
  /**
   * Applies a change. Returns the reason for a rejection, or undefined on success. No limit applies to a claim.
   * @param name - the original, unhashed key
   */
  change(key: string, change: StateChange, limits: StateLimits, name?: string): StateRefusal | undefined;
  /** Opens a view, which later changes don't affect. */
  openView(): TableView;
}

/**
 * One node's replica of a store. Its results must depend only on the changes that it was given, and never on the
 * node's options, clock, restarts or commits.
 * @experimental
 */
export interface StateReplica extends MachineStorage, CapacitySource {
  /**
   * The content, or undefined while the replica is closed. Every change except a claim passes the key's name. If a
   * record can't be read, the call throws, `failure` is set, and all later calls throw too.
   */
  readonly table: ReplicaTable | undefined;
  readonly failure: Error | undefined;
}

/** Creates this node's replica of the named group, without opening it. @experimental */
export type ReplicaStorage = (
  context: Pick<PluginContext, 'clusterName' | 'nodeId' | 'runtime' | 'files'>,
  group: string,
) => StateReplica;
