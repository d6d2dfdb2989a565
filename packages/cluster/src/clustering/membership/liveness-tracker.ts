// Tracks evidence that each peer is alive: either this node receives the peer's heartbeats, or another node
// reports that it does. It has no I/O. Time during which this node was itself paused doesn't count as a
// peer's silence.

import type { NodeId } from '@actor/core';
import { PhiAccrual } from './phi-accrual.ts';
import { setNewest } from '../../primitives/bounded-map.ts';

/** The number of heartbeat intervals that the failure detector samples for each peer. */
const windowMax = 100;
/** The φ value at which a silent peer becomes a suspect. It means one false suspicion in 10⁸ heartbeats of a steady peer. */
const phiThreshold = 8;

export interface LivenessOptions {
  readonly intervalMs: number;
}

interface PeerLiveness {
  /**
   * The failure detector for this peer. It is told only about messages in which the peer reports that it
   * receives heartbeats from at least one node. A peer that can send but not receive therefore becomes a
   * suspect.
   */
  detector: PhiAccrual;
  /**
   * True once a message from the peer has been counted as evidence that it is alive. Until then, the peer is
   * in its initial grace period.
   */
  isHeard: boolean;
  /**
   * The arrival time of the peer's last message. Unlike the failure detector, this time also counts messages
   * in which the peer reports that it receives no heartbeats.
   */
  lastMs: number;
  /** The time at which this node learned, from any source, that the peer had refuted a suspicion. */
  refutedMs: number;
  /**
   * The nodes whose heartbeats the peer says it receives. `heard` holds the same ids as a set, for lookups.
   */
  reported: readonly NodeId[];
  heard: ReadonlySet<NodeId>;
}

/**
 * The maximum number of tracked non-members, such as joining nodes and dead incarnations that keep sending.
 */
const trackedNonMembersMax = 64;
/**
 * How long a peer's last message counts as recent, in heartbeat intervals. During that time, this node's
 * heartbeats to the peer report that the peer's messages are arriving.
 */
const recentMessageWindowHeartbeats = 3;

export class LivenessTracker {
  readonly #options: LivenessOptions;
  readonly #peers = new Map<NodeId, PeerLiveness>();
  readonly #nonMemberArrivalsMs = new Map<NodeId, number>();
  /**
   * The cached list of healthy peers, shared by all heartbeats that are sent at `atMs`. Any new evidence
   * invalidates it.
   */
  #healthyPeersCache: { readonly atMs: number; readonly ids: readonly NodeId[] } | undefined;

  constructor(options: LivenessOptions) {
    this.#options = options;
  }

  /**
   * Starts monitoring a member. The member gets two extra heartbeat intervals to connect and send its first
   * message.
   */
  add(nodeId: NodeId, nowMs: number): void {
    const { intervalMs } = this.#options;
    const lastMs = this.#nonMemberArrivalsMs.get(nodeId) ?? -Infinity;
    this.#nonMemberArrivalsMs.delete(nodeId);
    const detector = this.#createDetector(intervalMs, nowMs + 2 * intervalMs);
    const isHeard = lastMs > -Infinity;
    const initialState = { refutedMs: -Infinity, reported: [], heard: new Set<NodeId>() };
    this.#peers.set(nodeId, { detector, isHeard, lastMs, ...initialState });
    this.#healthyPeersCache = undefined;
  }

  remove(nodeId: NodeId): void {
    this.#peers.delete(nodeId);
    this.#healthyPeersCache = undefined;
  }

  /**
   * Records the arrival of a message from a node. `isHealthy` is false if the sender reports that it receives
   * no heartbeats from any node. A node that can send but not receive is faulty, so the failure detector
   * doesn't count its message as a sign of life.
   */
  recordArrival(nodeId: NodeId, isHealthy: boolean, nowMs: number): void {
    const peer = this.#peers.get(nodeId);
    if (peer === undefined) {
      setNewest(this.#nonMemberArrivalsMs, nodeId, nowMs, trackedNonMembersMax);
      return;
    }
    peer.lastMs = nowMs;
    if (!isHealthy) return;
    peer.isHeard = true;
    peer.detector.recordArrival(nowMs);
    this.#healthyPeersCache = undefined;
  }

  /** Records the heartbeat interval that a node announced, and the nodes whose heartbeats it receives. */
  recordHeartbeat(nodeId: NodeId, intervalMs: number, heard: readonly NodeId[], nowMs: number): void {
    const peer = this.#peers.get(nodeId);
    if (peer === undefined) return;
    if (peer.detector.expectedMs !== intervalMs) {
      peer.detector = this.#createDetector(intervalMs, nowMs);
      this.#healthyPeersCache = undefined;
    }
    if (peer.reported === heard) return;
    peer.reported = heard;
    peer.heard = new Set(heard);
  }

  /**
   * Records that a node raised its version, which proves that it was recently alive. It counts as alive for
   * two heartbeat intervals.
   */
  recordRefutation(nodeId: NodeId, nowMs: number): void {
    const peer = this.#peers.get(nodeId);
    if (peer !== undefined) peer.refutedMs = nowMs;
  }

  /**
   * Returns true if the node's heartbeats reach this node or one of the `witnesses`, or if the node has just
   * refuted a suspicion.
   */
  isAlive(nodeId: NodeId, witnesses: readonly NodeId[], nowMs: number): boolean {
    const peer = this.#peers.get(nodeId);
    if (peer === undefined) return false;
    if (nowMs - peer.refutedMs < 2 * this.#options.intervalMs || this.#isBelowPhiThreshold(peer, nowMs))
      return true;
    return witnesses.some((witnessId) => {
      const witness = witnessId === nodeId ? undefined : this.#peers.get(witnessId);
      return witness !== undefined && witness.heard.has(nodeId) && this.#isBelowPhiThreshold(witness, nowMs);
    });
  }

  /**
   * Returns the peers that this node reports as reachable in its heartbeat to the node
   * `to`. These are all healthy peers, plus `to` itself if any message from it arrived recently.
   *
   * A node that reports no reachable peers counts as unhealthy. If heartbeats reported only healthy peers,
   * two nodes that briefly lost contact would each consider the other unhealthy forever.
   */
  heard(nowMs: number, to: NodeId): readonly NodeId[] {
    const ids = this.#healthyPeersAt(nowMs);
    const lastMs = this.#peers.get(to)?.lastMs ?? this.#nonMemberArrivalsMs.get(to) ?? -Infinity;
    const isHeard = nowMs - lastMs <= recentMessageWindowHeartbeats * this.#options.intervalMs;
    return isHeard && !ids.includes(to) ? [...ids, to] : ids;
  }

  discountPause(ms: number): void {
    this.#healthyPeersCache = undefined;
    for (const peer of this.#peers.values()) {
      peer.detector.discountPause(ms);
      peer.lastMs += ms;
      peer.refutedMs += ms;
    }
    for (const [nodeId, atMs] of this.#nonMemberArrivalsMs) this.#nonMemberArrivalsMs.set(nodeId, atMs + ms);
  }

  #healthyPeersAt(nowMs: number): readonly NodeId[] {
    if (this.#healthyPeersCache?.atMs === nowMs) return this.#healthyPeersCache.ids;
    const healthy = [...this.#peers].filter(
      ([, peer]) => peer.isHeard && this.#isBelowPhiThreshold(peer, nowMs),
    );
    const ids = healthy.map(([nodeId]) => nodeId);
    this.#healthyPeersCache = { atMs: nowMs, ids };
    return ids;
  }

  #isBelowPhiThreshold(peer: PeerLiveness, nowMs: number): boolean {
    return peer.detector.phi(nowMs) < phiThreshold;
  }

  #createDetector(expectedMs: number, nowMs: number): PhiAccrual {
    return new PhiAccrual({ expectedMs, windowMax }, nowMs);
  }
}
