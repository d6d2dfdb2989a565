// Sends and receives the Raft messages of all groups. Messages for one peer from the same event loop turn
// share a frame. Entries use their own channel, so that heartbeats and votes never queue behind them.
import { isActorError, type NodeId } from '@actor/core';
import type { Channel, PeerIdentity, PluginContext } from '@actor/core/plugin';
import { nobody, type PeerId } from '../core/peer.ts';
import type { Message } from '../core/message.ts';
import { openChannel } from './channels.ts';
import {
  decodeFrame,
  encodeFrame,
  entryFrameOverheadBytes,
  type GroupMessage,
  sizeOfMessage,
} from './wire.ts';

export interface MessageTransportOptions {
  readonly context: Pick<PluginContext, 'channel' | 'logger' | 'nodeId'>;
  readonly clusterId: string;
  readonly isLinked: (nodeId: NodeId) => boolean;
  /**
   * Returns whether this node has no entries yet. It then knows only the cluster's first members, which may have
   * moved to other nodes since, as after a restore from a backup.
   */
  readonly isLogEmpty: () => boolean;
  readonly onMessages: (from: PeerIdentity, messages: readonly GroupMessage[]) => void;
}

interface OutgoingBatch {
  readonly channel: Channel;
  readonly to: PeerId;
  readonly messages: GroupMessage[];
  bytes: number;
}

/** The size above which messages are split across frames. */
const batchMaxBytes = 1_048_576;
/** The maximum number of member ids whose node is cached. The oldest mapping is evicted first. */
const cachedMembersMax = 16_384;

/** Each part of a copy starts a frame, because `CopyWindow` measures the gaps between their arrivals. */
const isPartOfCopy = (message: Message): boolean =>
  message.kind === 'append-entries' && message.entries.length > 0 && message.prevIndex < message.commit;

export class MessageTransport {
  readonly #options: MessageTransportOptions;
  readonly #controlChannel: Channel;
  readonly #entriesChannel: Channel;
  readonly #unsubscribes: readonly (() => void)[];
  readonly #frameMaxBytes: number;
  readonly #nodeIdByMember = new Map<PeerId, NodeId>();
  readonly #outgoingBatches = new Map<string, OutgoingBatch>();
  readonly #loggedWarnings = new Set<string>();
  #ownId: PeerId = nobody;

  constructor(options: MessageTransportOptions) {
    const { context } = options;
    this.#options = options;
    this.#controlChannel = openChannel(context, 'raft');
    this.#entriesChannel = openChannel(context, 'raft-entries');
    this.#frameMaxBytes = this.#entriesChannel.frameMaxBytes;
    this.#unsubscribes = [this.#controlChannel, this.#entriesChannel].map((channel) =>
      channel.receive((from, bytes) =>
        this.#receive(from, channel.ownFrames ? bytes : new Uint8Array(bytes)),
      ),
    );
  }

  /** The size of the largest entry that fits in a frame. */
  get entryMaxBytes(): number {
    return this.#frameMaxBytes - entryFrameOverheadBytes;
  }

  /**
   * Sets this node's member id, or `nobody` while it is changing. Messages from or to any other id are
   * dropped.
   */
  setOwnId(self: PeerId): void {
    this.#ownId = self;
    this.#outgoingBatches.clear();
  }

  /** Returns the node on which a member runs, if known. */
  nodeOf(id: PeerId): NodeId | undefined {
    return this.#nodeIdByMember.get(id);
  }

  /**
   * Records the node on which a member runs.
   * @returns False if a different, connected node already has this member id. That happens if `nodeId` runs
   * on a copy of the other node's disk.
   */
  registerMember(id: PeerId, nodeId: NodeId): boolean {
    const known = this.#nodeIdByMember.get(id);
    if (known === nodeId) return true;
    const { context, isLinked, isLogEmpty } = this.#options;
    // The member id is moving from the node `known` to `nodeId`. Refuse that while `known` still uses the id.
    // A remote node is assumed to use it as long as it is connected. For the local node, compare with its
    // current id, because it may have switched to a new one.
    const isInUse =
      known === context.nodeId ? id === this.#ownId : known !== undefined && isLinked(known) && !isLogEmpty();
    if (isInUse) return false;
    this.#nodeIdByMember.set(id, nodeId);
    for (const oldest of this.#nodeIdByMember.keys()) {
      if (this.#nodeIdByMember.size <= cachedMembersMax) break;
      this.#nodeIdByMember.delete(oldest);
    }
    return true;
  }

  queueMessages(group: number, messages: readonly Message[]): void {
    for (const message of messages) {
      if (message.from !== this.#ownId) continue;
      const isReplication = message.kind === 'append-entries' || message.kind === 'append-reply';
      const key = `${message.to}${isReplication ? '+' : '-'}`;
      const channel = isReplication ? this.#entriesChannel : this.#controlChannel;
      const bytes = sizeOfMessage(message);
      let batch = this.#outgoingBatches.get(key);
      const maxBytes = Math.min(batchMaxBytes, this.#frameMaxBytes);
      if (batch !== undefined && (batch.bytes + bytes > maxBytes || isPartOfCopy(message))) {
        this.#send(batch);
        batch = undefined;
      }
      batch ??= { channel, to: message.to, messages: [], bytes: entryFrameOverheadBytes };
      this.#outgoingBatches.set(key, batch);
      batch.messages.push({ group, message });
      batch.bytes += bytes;
    }
  }

  /**
   * Sends all queued messages. A frame that the channel refuses is dropped, which is safe because Raft
   * retransmits.
   */
  flush(): void {
    for (const batch of this.#outgoingBatches.values()) this.#send(batch);
    this.#outgoingBatches.clear();
  }

  close(): void {
    for (const unsubscribe of this.#unsubscribes) unsubscribe();
    this.#outgoingBatches.clear();
  }

  #send({ channel, to, messages }: OutgoingBatch): void {
    const { clusterId } = this.#options;
    const nodeId = this.nodeOf(to);
    if (nodeId === undefined) return;
    const frame = { clusterId, from: this.#ownId, to, messages };
    channel.sendInPlace(nodeId, encodeFrame(frame, channel.headBytes));
  }

  #receive(from: PeerIdentity, bytes: Uint8Array): void {
    const { clusterId, onMessages } = this.#options;
    try {
      const frame = decodeFrame(bytes);
      if (frame.clusterId !== clusterId) {
        this.#warnRejectedFrame(from, 'The peer belongs to a separately bootstrapped cluster.');
      } else if (frame.to !== this.#ownId) {
        this.#warnRejectedFrame(
          from,
          'The frame is addressed to a previous member id of this node, whose log this node no longer has.',
        );
      } else if (this.registerMember(frame.from, from.nodeId)) {
        onMessages(from, frame.messages);
      } else {
        this.#warnRejectedFrame(
          from,
          "The peer's disk is a copy of another node's disk. Empty its data directory so that it joins as a new member.",
        );
      }
    } catch (error) {
      if (!isActorError(error) || error.code === 'ACTOR_ASSERTION') throw error;
      this.#warnRejectedFrame(from, error.message);
    }
  }

  /** Logs a rejected frame, once per peer and reason. */
  #warnRejectedFrame({ nodeId }: PeerIdentity, why: string): void {
    const key = `${nodeId} ${why}`;
    if (this.#loggedWarnings.has(key) || this.#loggedWarnings.size >= 100) return;
    this.#loggedWarnings.add(key);
    this.#options.context.logger.warn({ peer: nodeId, why }, 'rejected a Raft frame from a peer');
  }
}
