// Messages of all groups on their way out, and in. What one turn of the event loop has for one node leaves in one frame, on
// the lane that it needs: heartbeats and votes never wait behind entries.
import { isActorError, type Logger, type NodeId } from '@actor/core';
import type { Channel, PeerIdentity, PluginContext } from '@actor/core/plugin';
import { nobody, type PeerId } from '../core/peer.ts';
import type { Message } from '../core/message.ts';
import { openChannel } from './channels.ts';
import { decodeFrame, encodeFrame, entryFrameBytes, type GroupMessage, sizeOfMessage } from './wire.ts';

export interface MailOptions {
  readonly context: Pick<PluginContext, 'channel' | 'logger' | 'nodeId'>;
  readonly clusterId: string;
  readonly isLinked: (nodeId: NodeId) => boolean;
  readonly received: (from: PeerIdentity, messages: readonly GroupMessage[]) => void;
}

interface Parcel {
  readonly channel: Channel;
  readonly to: PeerId;
  readonly messages: GroupMessage[];
  bytes: number;
}

/** Two messages travel apart when they are larger together. */
const parcelMaxBytes = 1_048_576;
/** Members that are remembered; the one that was learnt first is forgotten first. */
const membersMax = 16_384;

export class Mail {
  readonly #options: MailOptions;
  readonly #logger: Logger;
  readonly #control: Channel;
  readonly #entries: Channel;
  readonly #ends: readonly (() => void)[];
  readonly #frameMaxBytes: number;
  readonly #nodes = new Map<PeerId, NodeId>();
  readonly #parcels = new Map<string, Parcel>();
  readonly #warned = new Set<string>();
  #self: PeerId = nobody;

  constructor(options: MailOptions) {
    const { context } = options;
    this.#options = options;
    this.#logger = context.logger;
    this.#control = openChannel(context, 'raft');
    this.#entries = openChannel(context, 'raft-entries');
    this.#frameMaxBytes = this.#entries.frameMaxBytes;
    this.#ends = [this.#control, this.#entries].map((channel) =>
      channel.receive((from, bytes) =>
        this.#receive(from, channel.ownFrames ? bytes : new Uint8Array(bytes)),
      ),
    );
  }

  /** The largest entry that can travel. */
  get entryMaxBytes(): number {
    return this.#frameMaxBytes - entryFrameBytes;
  }

  /** Who this node is; nobody while that is open. What was said or asked under another id is not passed on. */
  become(self: PeerId): void {
    this.#self = self;
    this.#parcels.clear();
  }

  /** Where the member is. */
  nodeOf(id: PeerId): NodeId | undefined {
    return this.#nodes.get(id);
  }

  /** @returns False when another node is the member, and is there: then this one has a copy of its disk, and an earlier release. */
  learn(id: PeerId, nodeId: NodeId): boolean {
    const known = this.#nodes.get(id);
    if (known === nodeId) return true;
    const { context, isLinked } = this.#options;
    // An id that this node has given up may be in use on a copy of its disk.
    const isInUse = known === context.nodeId ? id === this.#self : known !== undefined && isLinked(known);
    if (isInUse) return false;
    this.#nodes.set(id, nodeId);
    for (const oldest of this.#nodes.keys()) {
      if (this.#nodes.size <= membersMax) break;
      this.#nodes.delete(oldest);
    }
    return true;
  }

  post(group: number, messages: readonly Message[]): void {
    for (const message of messages) {
      if (message.from !== this.#self) continue;
      const isLong = message.kind === 'append-entries' || message.kind === 'append-reply';
      const key = `${message.to}${isLong ? '+' : '-'}`;
      const channel = isLong ? this.#entries : this.#control;
      const bytes = sizeOfMessage(message);
      let parcel = this.#parcels.get(key);
      if (parcel !== undefined && parcel.bytes + bytes > Math.min(parcelMaxBytes, this.#frameMaxBytes)) {
        this.#send(parcel);
        parcel = undefined;
      }
      parcel ??= { channel, to: message.to, messages: [], bytes: entryFrameBytes };
      this.#parcels.set(key, parcel);
      parcel.messages.push({ group, message });
      parcel.bytes += bytes;
    }
  }

  /** What is not taken is lost, as on any network: the core repeats what matters. */
  flush(): void {
    for (const parcel of this.#parcels.values()) this.#send(parcel);
    this.#parcels.clear();
  }

  close(): void {
    for (const end of this.#ends) end();
    this.#parcels.clear();
  }

  #send({ channel, to, messages }: Parcel): void {
    const { clusterId } = this.#options;
    const nodeId = this.nodeOf(to);
    if (nodeId === undefined) return;
    const frame = { clusterId, from: this.#self, to, messages };
    channel.sendInPlace(nodeId, encodeFrame(frame, channel.headBytes));
  }

  #receive(from: PeerIdentity, bytes: Uint8Array): void {
    const { clusterId, received } = this.#options;
    try {
      const frame = decodeFrame(bytes);
      if (frame.clusterId !== clusterId) {
        this.#warn(from, 'It belongs to a cluster that was founded apart.');
      } else if (frame.to !== this.#self) {
        this.#warn(from, 'It speaks to an earlier disk of this node, whose log is not here.');
      } else if (this.learn(frame.from, from.nodeId)) {
        received(from, frame.messages);
      } else {
        this.#warn(
          from,
          'Its disk is a copy of that of another node. Empty it, and the node joins as a new one.',
        );
      }
    } catch (error) {
      if (!isActorError(error) || error.code === 'ACTOR_ASSERTION') throw error;
      this.#warn(from, error.message);
    }
  }

  /** Once for each node and reason. */
  #warn({ nodeId }: PeerIdentity, why: string): void {
    const key = `${nodeId} ${why}`;
    if (this.#warned.has(key) || this.#warned.size >= 100) return;
    this.#warned.add(key);
    this.#logger.warn({ peer: nodeId, why }, 'A frame of raft was refused');
  }
}
