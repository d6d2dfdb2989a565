// Tracks how long each suspect has been silent. It has no I/O. A crashed process closes its connections and a
// stalled one keeps them open, so a suspect whose link is still up gets a much longer timeout.

import type { Member, NodeId } from '@actor/core';
import type { PeerIdentity } from '@actor/core/plugin';

export interface SuspicionOptions {
  /** The timeout for a suspect whose link is down. */
  readonly suspectTimeoutMs: number;
  /** The timeout for a suspect whose link is up. */
  readonly stallTimeoutMs: number;
}

export class Suspicions {
  readonly #options: SuspicionOptions;
  readonly #suspectedSinceMs = new Map<NodeId, number>();
  /** The incarnation of each peer whose link is up. */
  readonly #connectedIncarnationsByPeer = new Map<NodeId, number>();

  constructor(options: SuspicionOptions) {
    this.#options = options;
  }

  recordLinkChange({ nodeId, incarnation }: PeerIdentity, up: boolean): void {
    if (up) this.#connectedIncarnationsByPeer.set(nodeId, incarnation);
    else if (this.#connectedIncarnationsByPeer.get(nodeId) === incarnation)
      this.#connectedIncarnationsByPeer.delete(nodeId);
  }

  start(nodeId: NodeId, nowMs: number): void {
    this.#suspectedSinceMs.set(nodeId, nowMs);
  }

  /** Records that a suspect has declared this node dead. It is not stalled, so it gets only the shorter timeout from now. */
  recordAccusation(nodeId: NodeId, nowMs: number): void {
    const sinceMs = this.#suspectedSinceMs.get(nodeId);
    const { suspectTimeoutMs, stallTimeoutMs } = this.#options;
    if (sinceMs !== undefined && this.#connectedIncarnationsByPeer.has(nodeId))
      this.#suspectedSinceMs.set(nodeId, Math.min(sinceMs, nowMs + suspectTimeoutMs - stallTimeoutMs));
  }

  clear(nodeId: NodeId): void {
    this.#suspectedSinceMs.delete(nodeId);
  }

  isOverdue({ nodeId, incarnation }: Member, nowMs: number): boolean {
    const { suspectTimeoutMs, stallTimeoutMs } = this.#options;
    const timeoutMs =
      this.#connectedIncarnationsByPeer.get(nodeId) === incarnation ? stallTimeoutMs : suspectTimeoutMs;
    return nowMs - (this.#suspectedSinceMs.get(nodeId) ?? nowMs) >= timeoutMs;
  }

  /**
   * Extends every suspect's deadline by `ms`, the time during which this node was paused and couldn't receive
   * messages.
   */
  discountPause(ms: number): void {
    for (const [nodeId, atMs] of this.#suspectedSinceMs) this.#suspectedSinceMs.set(nodeId, atMs + ms);
  }
}
