// Lets a node that has given way to an older cluster tell the other members of its stray cluster, which can't find that
// out by themselves. A node that has halted repeats the notice while it is claimed.

import type { NodeAddress, NodeId, Runtime } from '@actor/core';
import { type ChannelContext, NodeChannel } from '../clustering/remoting/node-channel.ts';
import { nodeProtocol } from '../clustering/remoting/node-protocol.ts';
import * as schema from '../codec/schema.ts';

export interface StrayNotice {
  /** The founding time of the stray cluster, which serves as its name. */
  readonly foundedMs: number;
  /** The address of a node of the older cluster. */
  readonly address: NodeAddress;
}

const strayProtocol = nodeProtocol(
  'strays',
  'control',
  schema.object<StrayNotice>({
    foundedMs: schema.count,
    address: schema.object({ host: schema.stringOf(1, 255), port: schema.integerIn(1, 65_535) }),
  }),
);

/** A notice to a member that has joined the older cluster is refused with a claim, which would repeat it at once. */
const repeatAfterMs = 1_000;

export interface StrayNoticesOptions extends ChannelContext {
  readonly runtime: Pick<Runtime, 'monotonicMs'>;
  readonly peers: () => readonly NodeId[];
  readonly onNotice: (notice: StrayNotice) => void;
}

export class StrayNotices {
  readonly #options: StrayNoticesOptions;
  readonly #channel: NodeChannel<StrayNotice>;
  #sentAtMs = -Infinity;

  constructor(options: StrayNoticesOptions) {
    this.#options = options;
    this.#channel = new NodeChannel(options, strayProtocol);
    this.#channel.receive((_, notice) => options.onNotice(notice));
  }

  send(notice: StrayNotice): void {
    const { peers, handshakes, runtime } = this.#options;
    const nowMs = runtime.monotonicMs();
    if (nowMs - this.#sentAtMs < repeatAfterMs) return;
    this.#sentAtMs = nowMs;
    for (const nodeId of peers()) if (handshakes.linkVersion(nodeId) >= 9) this.#channel.send(nodeId, notice);
  }
}
