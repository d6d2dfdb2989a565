// Defines the discovery plugin interface, which finds the addresses of possible peers. Safety never depends
// on discovery: a stale entry only causes a failed dial.

import type { Reconfigurable } from './change.ts';
import type { PluginContext } from './context.ts';
import type { NodeId, NodeInfo } from '../runtime/node.ts';
import type { Startable } from '../runtime/startable.ts';

/** A plugin that finds the addresses of other nodes. */
export interface Discovery extends Startable, Reconfigurable {
  /**
   * True if the source lists all bootstrap nodes of the cluster, as a static list does. A registry that fills
   * over time doesn't.
   */
  readonly complete: boolean;
  /**
   * Returns the currently known nodes, including this node if it is listed. The result may be empty.
   * @throws {@link ActorError} ACTOR_DISCOVERY_UNAVAILABLE if the source can't be reached.
   */
  discover(options?: { readonly signal?: AbortSignal }): Promise<readonly NodeInfo[]>;
  /** Yields the current nodes, and again after each change, until the signal aborts or `stop` is called. */
  watch(options?: { readonly signal?: AbortSignal }): AsyncIterable<readonly NodeInfo[]>;
  /** Makes a node discoverable. A second call for the same `nodeId` replaces the first. */
  register(node: NodeInfo): Promise<void>;
  /** Undoes `register`. An unknown id is ignored. */
  deregister(nodeId: NodeId): Promise<void>;
}

/**
 * The part of {@link Discovery} that a node needs. Without `watch`, the node notices changes when it calls
 * `discover`, every `discoveryIntervalMs`. Without `complete`, it assumes that all bootstrap nodes are listed.
 */
export type BasicDiscovery = Pick<Discovery, 'start' | 'stop' | 'discover' | 'register' | 'deregister'> &
  Partial<Discovery>;

export type DiscoveryFactory = (context: PluginContext) => Discovery;
