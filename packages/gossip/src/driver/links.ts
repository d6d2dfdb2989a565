// The network layer of gossip. Messages use either the transport's control lane, or UDP with the transport as
// a fallback for large messages.
import { ActorError, type Unsubscribe } from '@actor/core';
import type { Channel, MembershipContext, PeerIdentity } from '@actor/core/plugin';
import type { Recipient } from '../core/index.ts';

export type MessageHandler = (from: PeerIdentity, message: Uint8Array) => void;

export interface Links {
  /** The size of the largest message that fits in one datagram or frame. */
  readonly messageMaxBytes: number;
  /** Starts receiving messages. `linked` is called when a connection opens or closes. */
  start(receive: MessageHandler, linked: (peer: PeerIdentity, up: boolean) => void): Promise<void>;
  /** Sends a message on a best-effort basis. */
  send(to: Recipient, message: Uint8Array): void;
  stop(): Promise<void>;
}

export class ChannelLinks implements Links {
  readonly #channel: Channel;
  #subscriptions: readonly Unsubscribe[] = [];

  /**
   * @throws {@link ActorError} ACTOR_CONFIG_INVALID if the transport's frames are smaller than
   * `largestBytes`.
   */
  constructor(context: Pick<MembershipContext, 'channel'>, largestBytes: number) {
    this.#channel = context.channel('gossip', 'control');
    if (this.#channel.frameMaxBytes >= largestBytes) return;
    const message = `Gossip needs frames of ${largestBytes} bytes, but the transport allows only ${this.#channel.frameMaxBytes}: raise its frameMaxBytes, or lower gossip.valueMaxBytes.`;
    throw new ActorError('ACTOR_CONFIG_INVALID', message, {
      details: { path: 'frameMaxBytes', largestBytes },
    });
  }

  get messageMaxBytes(): number {
    return this.#channel.frameMaxBytes;
  }

  start(receive: MessageHandler, linked: (peer: PeerIdentity, up: boolean) => void): Promise<void> {
    this.#subscriptions = [this.#channel.receive(receive), this.#channel.onLink(linked)];
    return Promise.resolve();
  }

  send({ nodeId, address }: Recipient, message: Uint8Array): void {
    this.#channel.send(nodeId, message, address);
  }

  stop(): Promise<void> {
    for (const unsubscribe of this.#subscriptions) unsubscribe();
    return Promise.resolve();
  }
}
