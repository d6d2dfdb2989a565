// A link between two memory transports. Each end queues the frames that travel towards it. Like a socket, it
// delivers them in a macrotask of the receiver, in order per lane and with higher-priority lanes first.

import type { Runtime } from '@actor/core';
import { type ClusterTraits, type Lane, LaneQueues, lanes, type PeerIdentity } from '@actor/core/plugin';

const bulkBytesPerTurn = 64 * 1024;

/** The transport that owns one end of a link and receives its events. */
export interface LinkOwner {
  readonly identity: PeerIdentity;
  readonly runtime: Runtime;
  readonly queueMaxBytes: number;
  readonly cluster: ClusterTraits | undefined;
  onUp(link: MemoryLink): void;
  onFrame(link: MemoryLink, frame: Uint8Array, lane: Lane): void;
  onDown(link: MemoryLink, wasUp: boolean): void;
  /** Called when every frame sent from this end has been delivered. */
  onFlushed(): void;
}

/** One end of a link. */
export class MemoryLink {
  readonly peer: PeerIdentity;
  readonly #owner: LinkOwner;
  readonly #inbox: LaneQueues;
  #peerEnd: MemoryLink | undefined;
  #state: 'new' | 'up' | 'closed' = 'new';
  #isDeliveryScheduled = false;

  private constructor(owner: LinkOwner, peer: LinkOwner) {
    this.#owner = owner;
    this.peer = peer.identity;
    this.#inbox = new LaneQueues(peer.queueMaxBytes);
  }

  /**
   * Creates both ends of a new link. Each owner is notified of link-up in a later macrotask of its own
   * runtime.
   */
  static pair(a: LinkOwner, b: LinkOwner): readonly [MemoryLink, MemoryLink] {
    const [left, right] = [new MemoryLink(a, b), new MemoryLink(b, a)];
    left.#peerEnd = right;
    right.#peerEnd = left;
    left.#scheduleDelivery();
    right.#scheduleDelivery();
    return [left, right];
  }

  get isOpen(): boolean {
    return this.#peerEnd !== undefined;
  }

  /** Whether every sent frame has been delivered to the peer's listeners. */
  get isFlushed(): boolean {
    return this.#peerEnd === undefined || this.#peerEnd.#inbox.isEmpty;
  }

  send(frame: Uint8Array, lane: Lane): boolean {
    const other = this.#peerEnd;
    if (other === undefined || !other.#inbox.push(frame, lane)) return false;
    other.#scheduleDelivery();
    return true;
  }

  /** Sends the frames that were queued while the link was being established. */
  sendAll(waiting: LaneQueues): void {
    const other = this.#peerEnd;
    if (other === undefined || waiting.isEmpty) return;
    other.#inbox.moveFramesFrom(waiting);
    other.#scheduleDelivery();
  }

  /** Closes the link. This end's owner is notified synchronously, and the peer in a later macrotask. */
  close(): void {
    const other = this.#peerEnd;
    if (other !== undefined) other.#scheduleEnd();
    this.#end();
  }

  /** Closes the link, and notifies both owners in a later macrotask. */
  closeAndNotifyOwners(): void {
    const other = this.#peerEnd;
    if (other !== undefined) other.#scheduleEnd();
    this.#scheduleEnd();
  }

  #scheduleEnd(): void {
    this.#peerEnd = undefined;
    this.#inbox.clear();
    this.#owner.runtime.macrotask(() => this.#end());
  }

  #end(): void {
    if (this.#state === 'closed') return;
    const wasUp = this.#state === 'up';
    this.#state = 'closed';
    this.#peerEnd = undefined;
    this.#inbox.clear();
    this.#owner.onDown(this, wasUp);
  }

  #scheduleDelivery(): void {
    if (this.#isDeliveryScheduled) return;
    this.#isDeliveryScheduled = true;
    this.#owner.runtime.macrotask(() => this.#deliverQueued());
  }

  #deliverQueued(): void {
    this.#isDeliveryScheduled = false;
    const sender = this.#peerEnd;
    if (sender === undefined) return;
    // Compare the cluster ids again on each delivery, because a node may learn its cluster id after the link
    // is already up.
    if (differWhenBothSet(this.#owner.cluster?.id, sender.#owner.cluster?.id)) {
      this.close();
      return;
    }
    if (this.#state === 'new') {
      this.#state = 'up';
      this.#owner.onUp(this);
    }
    // Bulk frames are limited per turn, so that a snapshot in flight doesn't delay the other lanes.
    for (const lane of lanes) {
      for (const frame of this.#inbox.take(lane, lane === 'bulk' ? bulkBytesPerTurn : undefined)) {
        // Stop if a listener closed the link while it handled the previous frame.
        if (!this.isOpen) return;
        this.#deliver(frame, lane);
      }
    }
    if (!this.#inbox.isEmpty) this.#scheduleDelivery();
    else if (this.isOpen) sender.#owner.onFlushed();
  }

  // Delivers a copy of the frame to the listeners. Copying here rather than in `send` makes tests fail if a
  // sender modifies a frame after sending it. The copy is overwritten afterwards, which makes tests fail if a
  // listener retains a frame without copying it.
  #deliver(frame: Uint8Array, lane: Lane): void {
    const copy = new Uint8Array(frame);
    this.#owner.onFrame(this, copy, lane);
    copy.fill(0xdd);
  }
}

/** Returns whether two values conflict. An empty or missing value matches anything. */
function differWhenBothSet(theirs: string | undefined = '', ours: string | undefined = ''): boolean {
  return theirs !== '' && ours !== '' && theirs !== ours;
}
