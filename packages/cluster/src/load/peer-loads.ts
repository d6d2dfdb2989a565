// How busy other members are, for routers. A node asks only those that its routers send to, and only while they send: a cluster without such
// routers says nothing. A question is one byte, and an answer two. It belongs to one life of the node.

import type { Member, NodeId, Runtime, Unsubscribe } from '@actor/core';
import type { Channel, Features, PeerIdentity } from '@actor/core/plugin';
import type { NodeLoad } from './node-load.ts';

export interface PeerLoadsOptions {
  readonly nodeId: NodeId;
  readonly channel: Pick<Channel, 'send' | 'receive'>;
  readonly features: Features;
  readonly runtime: Runtime;
  readonly own: Pick<NodeLoad, 'load' | 'looks'> | undefined;
  readonly members: () => readonly Member[];
}

interface Peer {
  askedMs: number;
  heardMs: number;
  load: number;
}

/** Nodes that answer the question. */
const peerLoads = 'peer-loads';
const [question, answer] = [0, 1];
const steps = 255;
/** However many routers want to know. */
const askMinMs = 500;
const freshMs = 10_000;

export class PeerLoads {
  readonly #options: PeerLoadsOptions;
  readonly #peers = new Map<NodeId, Peer>();
  readonly #unsubscribe: Unsubscribe;

  constructor(options: PeerLoadsOptions) {
    this.#options = options;
    options.features.offer(peerLoads);
    this.#unsubscribe = options.channel.receive((from, bytes) => this.#receive(from, bytes));
  }

  /** Grows at least once a second, and costs less than a look at the clock. */
  get looks(): number {
    return this.#options.own?.looks ?? Math.floor(this.#options.runtime.monotonicMs() / askMinMs);
  }

  /** The members whose zone is another one than this node's. None when this node has no zone. */
  far(): ReadonlySet<NodeId> {
    const members = this.#options.members();
    const zone = members.find(({ nodeId }) => nodeId === this.#options.nodeId)?.metadata['zone'];
    const far = zone === undefined ? [] : members.filter(({ metadata }) => metadata['zone'] !== zone);
    return new Set(far.map(({ nodeId }) => nodeId));
  }

  /** Undefined when the node has not told it lately. */
  loadOf(nodeId: NodeId): number | undefined {
    const { runtime, own, nodeId: self } = this.#options;
    if (nodeId === self) return own?.load;
    const peer = this.#peers.get(nodeId);
    return peer !== undefined && runtime.monotonicMs() - peer.heardMs < freshMs ? peer.load : undefined;
  }

  ask(nodeIds: Iterable<NodeId>): void {
    const { runtime, features, channel } = this.#options;
    const nowMs = runtime.monotonicMs();
    for (const [nodeId, { askedMs }] of this.#peers)
      if (nowMs - askedMs > freshMs) this.#peers.delete(nodeId);
    for (const nodeId of nodeIds) {
      const peer = this.#peers.get(nodeId) ?? { askedMs: -Infinity, heardMs: -Infinity, load: 0 };
      if (nowMs - peer.askedMs < askMinMs || !features.isKnownBy(nodeId, peerLoads)) continue;
      peer.askedMs = nowMs;
      this.#peers.set(nodeId, peer);
      channel.send(nodeId, Uint8Array.of(question));
    }
  }

  stop(): void {
    this.#unsubscribe();
  }

  #receive({ nodeId }: PeerIdentity, [type, load]: Uint8Array): void {
    const { channel, own, runtime } = this.#options;
    if (type === question && own !== undefined)
      channel.send(nodeId, Uint8Array.of(answer, Math.round(own.load * steps)));
    const peer = this.#peers.get(nodeId);
    if (type !== answer || load === undefined || peer === undefined) return;
    peer.load = load / steps;
    peer.heardMs = runtime.monotonicMs();
  }
}
