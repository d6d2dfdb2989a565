// Defines the storage plugin that keeps a replica of `replicatedState()` on disk. The cluster decodes the log entries,
// and the plugin executes them. A key is the SHA-256 hash of its name's UTF-16LE bytes, as a Latin-1 string.

import type { MachineStorage } from '../../plugin/consensus.ts';
import type { PluginContext } from '../../plugin/context.ts';
import type { CapacitySource } from '../../runtime/capacity.ts';
import type { ItemTable } from '../memory/item-table.ts';
import type { QueueTable } from '../memory/queue-table.ts';
import type { QueueHead, QueueHeadsOptions } from '../state-queue.ts';
import type { StateCatalog } from '../memory/state-catalog.ts';
import type { StateTable } from '../memory/state-table.ts';

/** The reads of a {@link StateTable} that a replicated store needs. @experimental */
export interface ReplicaReader extends Pick<StateTable, 'read' | 'ownerOf' | 'unnamed'> {
  readonly catalog: Pick<StateCatalog, 'answer'>;
  readonly queue: Pick<QueueTable, 'read' | 'count'> & {
    heads(after: string, limit: number, options?: QueueHeadsOptions): readonly QueueHead[];
  };
  readonly items: Pick<ItemTable, 'get' | 'range'>;
  /** Implements `StateIndex.verify`. Only a view needs it. */
  readonly verify?: ((after: string | undefined) => string | undefined) | undefined;
}

/** The reads and changes of a {@link StateTable} that a replicated store needs. @experimental */
export interface ReplicaTable
  extends ReplicaReader, Pick<StateTable, 'heldBytes' | 'claim' | 'write' | 'putRow' | 'putTimes'> {
  readonly queue: ReplicaReader['queue'] & Pick<QueueTable, 'update'>;
  readonly items: ReplicaReader['items'] & Pick<ItemTable, 'clear'>;
  /** Opens a view, which later changes don't affect. */
  openView(): ReplicaReader & { release(): void };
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
