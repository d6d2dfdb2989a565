// The incoming direction of a link from one peer, with injected faults. It keeps the transport contract:
// link-up comes before the first frame, and link-down comes after the last. Frames arrive once, intact and in
// order, unless the test enables loss, duplication, replay, reordering or corruption.

import type { NodeId, PeerIdentity } from '../runtime/node.ts';
import type { Lane } from '../plugin/lane.ts';
import type { Runtime, Timer } from '../runtime/runtime.ts';
import { corrupted, type LinkModel } from './link-model.ts';

/** The parts of the fault network that a link uses. */
export interface LinkNetwork {
  readonly model: LinkModel;
  /** How long a link stays up after a partition has cut it, in milliseconds. */
  readonly noticeMs: number;
  /** Resets the link between two nodes at both ends. */
  reset(a: NodeId, b: NodeId): void;
}

export interface FaultLinkOptions {
  readonly self: NodeId;
  readonly peer: NodeId;
  readonly network: LinkNetwork;
  readonly runtime: Runtime;
  readonly onFrame: (from: PeerIdentity, frame: Uint8Array, lane: Lane) => void;
  readonly onLink: (peer: PeerIdentity, up: boolean) => void;
}

/** A frame or a link-up or link-down notification that has not been delivered yet. */
interface PendingDelivery {
  readonly readyMs: number;
  readonly deliver: () => void;
  readonly isFrame: boolean;
}

export class FaultLink {
  readonly #options: FaultLinkOptions;
  #queue: PendingDelivery[] = [];
  #deliveryTimer: Timer | undefined;
  #detectionTimer: Timer | undefined;
  // The peer that the wrapped transport is linked to. It can differ from `#reportedPeer`, which is the peer
  // that the listeners last saw in a link-up event.
  #linkedPeer: PeerIdentity | undefined;
  #reportedPeer: PeerIdentity | undefined;
  /** Whether frames may have been lost, in which case the link must be reset when the partition ends. */
  #needsReset = false;

  constructor(options: FaultLinkOptions) {
    this.#options = options;
  }

  get peer(): PeerIdentity | undefined {
    return this.#reportedPeer;
  }

  /** Handles a frame from the inner transport. */
  handleFrame(from: PeerIdentity, frame: Uint8Array, lane: Lane): void {
    const { self, peer, network, runtime } = this.#options;
    const nowMs = runtime.monotonicMs();
    const fate = network.model.fate({ from: peer, to: self, bytes: frame.length, nowMs });
    if (fate.isReset) {
      network.reset(self, peer);
      return;
    }
    // A delayed frame is copied, because the transport may reuse the bytes after this call.
    const isNow = fate.arrivals.length === 1 && this.#canDeliverNow(fate.arrivals[0]?.delayMs ?? 0);
    const kept = isNow ? frame : new Uint8Array(frame);
    for (const { delayMs, isOrdered, corruptAt } of fate.arrivals) {
      const bytes = corruptAt === undefined ? kept : corrupted(kept, corruptAt);
      const deliver = (): void => {
        if (this.#canReceiveFrom(from)) this.#options.onFrame(from, bytes, lane);
      };
      if (!isOrdered) runtime.after(delayMs, deliver);
      else if (this.#canDeliverNow(delayMs)) deliver();
      else this.#enqueue(delayMs, deliver, true);
    }
  }

  /** Handles a link-up or link-down event from the inner transport. */
  handleLinkEvent(peer: PeerIdentity, up: boolean): void {
    const { delayMinMs } = this.#options.network.model.conditions(this.#options.peer, this.#options.self);
    if (up) this.#linkedPeer = peer;
    else if (isSameIncarnation(this.#linkedPeer, peer)) this.#linkedPeer = undefined;
    const notify = (): void => {
      if (!up) {
        if (isSameIncarnation(this.#reportedPeer, peer)) this.#reportPeer(undefined);
      } else if (this.#isPartitioned('either')) this.#needsReset = true;
      else if (isSameIncarnation(this.#linkedPeer, peer)) this.#reportPeer(peer);
    };
    if (this.#canDeliverNow(delayMinMs)) notify();
    else this.#enqueue(delayMinMs, notify, false);
  }

  /**
   * Takes the link down and up again, dropping the frames in flight. The listeners are notified
   * asynchronously, because their simulated process may be paused at the moment.
   */
  reset(): void {
    this.#dropFrames();
    this.#enqueue(0, () => this.#reportDownThenUp(), false);
  }

  handlePartitionChange(): void {
    const { network, runtime } = this.#options;
    if (!this.#isPartitioned('either')) {
      if (!this.#needsReset) return;
      this.#needsReset = false;
      this.#detectionTimer?.cancel();
      this.#detectionTimer = undefined;
      this.reset();
      return;
    }
    this.#needsReset = true;
    if (!this.#isPartitioned('both') || this.#detectionTimer !== undefined) return;
    if (network.noticeMs === 0) this.#enqueue(0, () => this.#onPartitionDetected(), false);
    else if (network.noticeMs < Infinity) {
      this.#detectionTimer = runtime.after(network.noticeMs, () => this.#onPartitionDetected());
    }
  }

  /** Delivers the pending link events and drops the pending frames. Called when the transport has stopped. */
  flush(): void {
    this.#deliveryTimer?.cancel();
    this.#detectionTimer?.cancel();
    const queue = this.#queue;
    this.#queue = [];
    for (const { deliver, isFrame } of queue) if (!isFrame) deliver();
  }

  #onPartitionDetected(): void {
    this.#detectionTimer = undefined;
    if (!this.#isPartitioned('both')) return;
    this.#dropFrames();
    this.#reportPeer(undefined);
  }

  #reportDownThenUp(): void {
    this.#reportPeer(undefined);
    if (this.#linkedPeer === undefined) return;
    if (this.#isPartitioned('either')) this.#needsReset = true;
    else this.#reportPeer(this.#linkedPeer);
  }

  #isPartitioned(how: 'either' | 'both'): boolean {
    const { self, peer, network } = this.#options;
    const [there, back] = [network.model.isCut(self, peer), network.model.isCut(peer, self)];
    return how === 'both' ? there && back : there || back;
  }

  #canReceiveFrom(peer: PeerIdentity): boolean {
    return (
      isSameIncarnation(this.#reportedPeer, peer) &&
      !this.#options.network.model.isCut(peer.nodeId, this.#options.self)
    );
  }

  #reportPeer(peer: PeerIdentity | undefined): void {
    const before = this.#reportedPeer;
    if (before !== undefined && isSameIncarnation(before, peer)) return;
    this.#reportedPeer = peer;
    if (before !== undefined) this.#options.onLink(before, false);
    if (peer !== undefined) this.#options.onLink(peer, true);
  }

  #canDeliverNow(delayMs: number): boolean {
    return delayMs <= 0 && this.#queue.length === 0;
  }

  #enqueue(delayMs: number, deliver: () => void, isFrame: boolean): void {
    const earliestMs = this.#options.runtime.monotonicMs() + delayMs;
    const readyMs = Math.max(this.#queue.at(-1)?.readyMs ?? 0, earliestMs);
    this.#queue.push({ readyMs, deliver, isFrame });
    if (this.#queue.length === 1) this.#armDeliveryTimer(readyMs);
  }

  #armDeliveryTimer(readyMs: number): void {
    const { runtime } = this.#options;
    this.#deliveryTimer?.cancel();
    this.#deliveryTimer = runtime.after(readyMs - runtime.monotonicMs(), () => this.#deliverDueItems());
  }

  #deliverDueItems(): void {
    const nowMs = this.#options.runtime.monotonicMs();
    for (;;) {
      const next = this.#queue[0];
      if (next === undefined) return;
      if (next.readyMs > nowMs) {
        this.#armDeliveryTimer(next.readyMs);
        return;
      }
      this.#queue.shift();
      next.deliver();
    }
  }

  #dropFrames(): void {
    this.#queue = this.#queue.filter(({ isFrame }) => !isFrame);
    const next = this.#queue[0];
    if (next === undefined) this.#deliveryTimer?.cancel();
    else this.#armDeliveryTimer(next.readyMs);
  }
}

function isSameIncarnation(a: PeerIdentity | undefined, b: PeerIdentity | undefined): boolean {
  return a !== undefined && b !== undefined && a.nodeId === b.nodeId && a.incarnation === b.incarnation;
}
