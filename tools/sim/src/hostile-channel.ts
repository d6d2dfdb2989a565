// A channel that drops, duplicates, delays, reorders and corrupts messages while its link is up. No real
// transport does this, but Raft and gossip must tolerate it.
import type { NodeId } from '@actor/core';
import type { Channel } from '@actor/core/plugin';
import { corrupted, type LinkModel, type SimulatedRuntime } from '@actor/core/testkit';

export interface HostileChannelOptions {
  readonly channel: Channel;
  readonly self: NodeId;
  readonly runtime: SimulatedRuntime;
  readonly model: LinkModel;
  /** Returns the global simulation time, which continues across process restarts. */
  readonly nowMs: () => number;
  readonly sent: (message: Uint8Array) => void;
}

export function hostileChannel({
  channel,
  self,
  runtime,
  model,
  nowMs,
  sent,
}: HostileChannelOptions): Channel {
  const { headBytes, ownFrames, frameMaxBytes } = channel;
  const carry = (to: NodeId, frame: Uint8Array, pass: (copy: Uint8Array) => void): true => {
    const { arrivals } = model.fate({ from: self, to, bytes: frame.length, nowMs: nowMs() });
    for (const { delayMs, corruptAt } of arrivals) {
      const copy = corruptAt === undefined ? new Uint8Array(frame) : corrupted(frame, corruptAt);
      if (delayMs === 0) pass(copy);
      else runtime.input(delayMs, () => pass(copy));
    }
    return true;
  };
  return {
    headBytes,
    ownFrames,
    frameMaxBytes,
    sendInPlace: (to, frame) => {
      sent(frame.subarray(headBytes));
      return carry(to, frame, (copy) => void channel.sendInPlace(to, copy));
    },
    send: (to, bytes, address) => {
      sent(bytes);
      return carry(to, bytes, (copy) => void channel.send(to, copy, address));
    },
    receive: (listener) => channel.receive(listener),
    onLink: (listener) => channel.onLink(listener),
  };
}
