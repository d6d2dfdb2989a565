// Sends and receives the typed messages of one protocol between nodes. Delivery is not guaranteed, and a protocol retries
// if it needs to. A listener gets only valid messages.

import { isActorError, type NodeAddress, type NodeId, type Unsubscribe } from '@actor/core';
import type { Channel, PeerIdentity, PluginContext } from '@actor/core/plugin';
import type { Handshakes } from './handshakes.ts';
import { formOf, type FrameForm, type NodeProtocol } from './node-protocol.ts';

/** The parts of a node that a protocol needs to reach other nodes. */
export interface ChannelContext extends Pick<PluginContext, 'channel' | 'logger'> {
  readonly handshakes: Pick<Handshakes, 'linkVersion'>;
}

export class NodeChannel<Message> {
  readonly #context: ChannelContext;
  readonly #protocol: NodeProtocol<Message>;
  readonly #channel: Channel;
  /** The sender and form of the frame that the listener is handling. */
  #received: { readonly nodeId: NodeId; readonly form: FrameForm } | undefined;

  constructor(context: ChannelContext, protocol: NodeProtocol<Message>) {
    this.#context = context;
    this.#protocol = protocol;
    this.#channel = context.channel(protocol.channel, protocol.lane);
  }

  get frameMaxBytes(): number {
    return this.#channel.frameMaxBytes;
  }

  /** See {@link Channel.send}. @throws {@link ActorError} ACTOR_FRAME_TOO_LARGE */
  send(to: NodeId, message: Message, address?: NodeAddress): boolean {
    return this.#channel.send(to, this.#protocol.encode(message, this.#formFor(to)), address);
  }

  /** Sends the first of the messages that fits into a frame and into `maxBytes`. Returns false if it sent none. */
  sendFirstThatFits(to: NodeId, messages: Iterable<Message>, maxBytes: number = Infinity): boolean {
    for (const message of messages) {
      const frame = this.#protocol.encode(message, this.#formFor(to));
      if (frame.length <= Math.min(maxBytes, this.frameMaxBytes)) return this.#channel.send(to, frame);
    }
    return false;
  }

  /** Sets the only listener. @param onInvalid - By default, an invalid frame is logged at the level `debug`. */
  receive(
    listener: (from: PeerIdentity, message: Message) => void,
    onInvalid = ({ nodeId: peer }: PeerIdentity, err: unknown): void =>
      this.#context.logger.debug(
        { err, peer, channel: this.#protocol.channel },
        'rejected an invalid message',
      ),
  ): Unsubscribe {
    return this.#channel.receive((from, frame) => {
      let message: Message;
      try {
        message = this.#protocol.decode(frame, from.nodeId);
      } catch (error) {
        if (!isActorError(error, 'ACTOR_BAD_FRAME')) throw error;
        return onInvalid(from, error);
      }
      this.#received = { nodeId: from.nodeId, form: formOf(this.#protocol.channel, frame) };
      try {
        listener(from, message);
      } finally {
        this.#received = undefined;
      }
    });
  }

  onLink(listener: (peer: PeerIdentity, up: boolean) => void): Unsubscribe {
    return this.#channel.onLink(listener);
  }

  /**
   * An immediate reply has the form of the frame that caused it. A node joins before its handshake, so the link's version
   * is then unknown, or still that of its previous incarnation, which may have run another release.
   */
  #formFor(to: NodeId): FrameForm {
    if (this.#received?.nodeId === to) return this.#received.form;
    return this.#context.handshakes.linkVersion(to) >= 9 ? 'current' : 'previous';
  }
}
