// Tracks which transport links of one incarnation are up and how often they have reconnected, for inspections and metrics.

import type { NodeId } from '@actor/core';
import type { PeerIdentity } from '@actor/core/plugin';
import { setNewest } from '../../primitives/bounded-map.ts';

interface LinkState {
  readonly incarnation: number;
  readonly isUp: boolean;
  readonly connectCount: number;
}

/** The maximum number of peers to track. The peer whose link changed least recently is evicted first. */
const trackedPeersMax = 1_024;

export class LinkTracker {
  readonly #links = new Map<NodeId, LinkState>();

  /** Records that a link went up or down. */
  recordChange({ nodeId, incarnation }: PeerIdentity, isUp: boolean): void {
    const known = this.#links.get(nodeId);
    // Ignore events of a peer's previous incarnation. Its link may close after the link to the new
    // incarnation has opened.
    if (known !== undefined && known.incarnation > incarnation) return;
    const connectCount = (known?.connectCount ?? 0) + (isUp ? 1 : 0);
    setNewest(this.#links, nodeId, { incarnation, isUp, connectCount }, trackedPeersMax);
  }

  isUp(nodeId: NodeId): boolean {
    return this.#links.get(nodeId)?.isUp === true;
  }

  /** Returns the number of times that the link to the node has reconnected. */
  reconnectCount(nodeId: NodeId): number {
    return Math.max(0, (this.#links.get(nodeId)?.connectCount ?? 0) - 1);
  }
}
