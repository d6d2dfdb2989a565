// One incarnation of a node in a simulated group: the protocol core and the host state around it.
import type { NodeId } from '@actor/core';
import type { PeerIdentity } from '@actor/core/plugin';
import type { Owner, ScheduledEvent } from '@actor/core/testkit';
import type { Gossip } from '../../../../packages/gossip/dist/core/index.js';

export class Node implements Owner {
  readonly identity: PeerIdentity;
  readonly gossip: Gossip;
  readonly index: number;
  /** The ids of the node's seeds. */
  readonly seeds: readonly NodeId[];
  isDead = false;
  /** The time until which the node's event loop is blocked. */
  heldUntilUs = 0;
  /** The time until which the node's messages are held back in both directions. Its timers keep running. */
  deafUntilUs = 0;
  isAdmitted = false;
  sentPackets = 0;
  sentBytes = 0;
  receivedBytes = 0;
  /** The node's next scheduled timer. */
  plan: ScheduledEvent | undefined;

  constructor(identity: PeerIdentity, gossip: Gossip, index: number, seeds: readonly NodeId[]) {
    this.identity = identity;
    this.gossip = gossip;
    this.index = index;
    this.seeds = seeds;
  }

  get nodeId(): NodeId {
    return this.identity.nodeId;
  }
}
