// What all parts of the entity engine share during one incarnation of the node. The options of a part that serves all
// entity types extend this context, and declare only what is new.

import type { Member, NodeId, Runtime } from '@actor/core';
import type { BridgePort } from '@actor/core/internal';
import type { Serializer } from '@actor/core/plugin';
import type { Handshakes } from '../../clustering/remoting/handshakes.ts';
import type { OwnershipSelector } from '../../clustering/ownership/ownership-selector.ts';
import type { WorkGate } from '../../primitives/work-gate.ts';
import type { ChannelContext } from '../../clustering/remoting/node-channel.ts';

export interface EngineContext extends ChannelContext {
  readonly nodeId: NodeId;
  readonly runtime: Runtime;
  /** The serializer of stored values. */
  readonly serializer: Serializer;
  readonly localSystem: BridgePort;
  readonly ownerships: OwnershipSelector;
  readonly handshakes: Handshakes;
  /** The committed version of the cluster, which stays at the previous release's without a consensus. */
  readonly clusterVersion: { readonly isActive: (version: number) => boolean };
  readonly members: () => readonly Member[];
  /** Returns the ids of the other nodes in the cluster. */
  readonly peers: () => readonly NodeId[];
  readonly gate: WorkGate;
  /** True if the node opens its stores, but runs no entity and changes no stored data. */
  readonly isInMaintenance: boolean;
}
