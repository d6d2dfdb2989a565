// Remembers which features each peer offered when it last connected. Some commands must not be proposed while
// any member runs a release that doesn't support them. A member that is down can't be asked, so its last
// known features are used.

import type { NodeId } from '@actor/core';
import type { PeerFeatures } from '@actor/core/plugin';
import { setNewest } from '../../primitives/bounded-map.ts';

/** The maximum number of remembered peers. Beyond it, the peer that connected longest ago is evicted. */
const rememberedPeersMax = 4_096;

export class PeerReleases {
  readonly #featuresByPeer = new Map<NodeId, readonly string[]>();
  readonly #linkedPeers = new Set<NodeId>();
  #features: PeerFeatures | undefined;

  /**
   * Starts recording the features that peers announce in their handshakes. Call it for each new incarnation
   * of this node.
   */
  attach(features: PeerFeatures): void {
    this.#features = features;
    features.onIntroduced((nodeId, names) =>
      setNewest(this.#featuresByPeer, nodeId, names, rememberedPeersMax),
    );
  }

  setLinked(nodeId: NodeId, isUp: boolean): void {
    if (isUp) this.#linkedPeers.add(nodeId);
    else this.#linkedPeers.delete(nodeId);
  }

  /** The peers that this node has a link to. */
  get linkedPeers(): readonly NodeId[] {
    return [...this.#linkedPeers];
  }

  /** Returns whether the peer has the feature, or had it when it was last seen. Returns undefined if that is not known. */
  supports(nodeId: NodeId, feature: string): boolean | undefined {
    // While a peer's handshake is in progress, its remembered features can't be trusted, because it may have
    // restarted with another release.
    if (this.#linkedPeers.has(nodeId) && this.#features?.isIntroduced(nodeId) !== true) return undefined;
    return this.#featuresByPeer.get(nodeId)?.includes(feature);
  }
}
