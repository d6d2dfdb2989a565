// Cuts a node off from channels: frames from it are dropped, and frames for it are rejected.

import type { NodeAddress, NodeId, Unsubscribe } from '@actor/core';
import type { Channel, PluginContext } from '@actor/core/plugin';

/** Returns a context whose channels exchange nothing with a node while `isCutOff` returns true for it. */
export function withFilteredChannels(
  context: PluginContext,
  isCutOff: (nodeId: NodeId) => boolean,
): PluginContext {
  return {
    ...context,
    channel(name, lane, options) {
      const channel = context.channel(name, lane);
      return options?.reachesRefusedNodes === true ? channel : new FilteredChannel(channel, isCutOff);
    },
  };
}

class FilteredChannel implements Channel {
  readonly #inner: Channel;
  readonly #isCutOff: (nodeId: NodeId) => boolean;

  constructor(inner: Channel, isCutOff: (nodeId: NodeId) => boolean) {
    this.#inner = inner;
    this.#isCutOff = isCutOff;
  }

  get frameMaxBytes(): number {
    return this.#inner.frameMaxBytes;
  }

  get headBytes(): number {
    return this.#inner.headBytes;
  }

  get ownFrames(): boolean {
    return this.#inner.ownFrames;
  }

  send(to: NodeId, bytes: Uint8Array, address?: NodeAddress): boolean {
    return !this.#isCutOff(to) && this.#inner.send(to, bytes, address);
  }

  sendInPlace(to: NodeId, frame: Uint8Array, tail?: Uint8Array): boolean {
    return !this.#isCutOff(to) && this.#inner.sendInPlace(to, frame, tail);
  }

  receive(listener: Parameters<Channel['receive']>[0]): Unsubscribe {
    return this.#inner.receive((from, bytes) => {
      if (!this.#isCutOff(from.nodeId)) listener(from, bytes);
    });
  }

  releaseFrame(bytes: Uint8Array): void {
    this.#inner.releaseFrame?.(bytes);
  }

  onLink(listener: Parameters<Channel['onLink']>[0]): Unsubscribe {
    return this.#inner.onLink(listener);
  }
}
