// One session between this life of the node and one life of a peer: messages out and in, requests and their answers,
// watches. It ends once, at the latest when either life ends, and then accounts for all that was under way.

import type { Buffer } from 'node:buffer';
import { ActorError, type DeadLetterReason, isActorError, type Runtime } from '@actor/core';
import {
  type BridgePort,
  type Channel,
  type Deadlines,
  type Envelope,
  type Serializer,
  Exchange,
} from '@actor/core/plugin';
import type { Batch } from './batch.ts';
import { Inbox } from './inbox.ts';
import { answersMaxBytes, type FlowLimits, type RemotingLimits, withFlowOf } from './limits.ts';
import type { Peer, SessionEnd } from './peer.ts';
import type { RecipientSession, RemoteRecipient } from './remote-recipient.ts';
import { SessionDriver } from './session-driver.ts';
import { SessionLine, type SessionLineOptions } from './session-line.ts';
import { type ActorMessage, frameHeaderBytes } from './wire.ts';

export interface PeerSessionOptions extends SessionLineOptions {
  readonly peerOrigin: string;
  readonly self: Peer;
  readonly origin: string;
  readonly channel: Channel;
  readonly localSystem: BridgePort;
  readonly runtime: Runtime;
  /** Those of all requests of other nodes that are open here. */
  readonly deadlines: Deadlines;
  readonly limits: RemotingLimits;
  readonly serializer: Serializer;
  /** Whether the peer reads objects of any size. */
  readonly isLargeRead: () => boolean;
  /** Which session of this life with the peer's it is, from 1 on, and the first of the peer's that it may be with. */
  readonly number: number;
  readonly peerNumberMin: number;
  /** What this node tells the peer before anything else. */
  readonly handshake: Uint8Array;
  /** Whether the peer puts large payloads together. It is asked after the handshake. */
  readonly takesParts: () => boolean;
  /** The longest path or address that the peer reads, as far as that is known. @defaultValue that of the first release */
  readonly addressMaxBytes?: number;
  /** The peer acknowledges nothing, and too much waits for it. */
  readonly onStalled: () => void;
  /** A frame of the peer made no sense, and is dropped. */
  readonly onBadFrame: (why: string) => void;
  /** Not all of a batch could be read: nobody knows what the later ones refer to. */
  readonly onUnreadable: (why: string) => void;
  /** Nothing waits for the peer any more. */
  readonly onIdle: () => void;
}

export class PeerSession implements RecipientSession {
  readonly peer: Peer;
  /** After a move, that of the next session: whoever has watched through this one can still take it back. */
  exchange: Exchange<RemoteRecipient>;
  readonly #options: PeerSessionOptions;
  readonly #driver: SessionDriver;
  readonly #inbox: Inbox;
  #peerNumber: number;
  #isOpen = true;

  constructor(options: PeerSessionOptions) {
    const { peer, self, channel, localSystem, limits } = options;
    this.peer = peer;
    this.#options = options;
    this.#peerNumber = options.peerNumberMin;
    const driver = new SessionDriver({
      ...options,
      nodeId: peer.nodeId,
      incarnation: peer.incarnation,
      ownIncarnation: self.incarnation,
    });
    this.#driver = driver;
    const exchange = new Exchange<RemoteRecipient>(new SessionLine(driver, options), {
      ...limits,
      answersMaxBytes: answersMaxBytes(limits),
      discard: localSystem.discard,
      deadlines: options.deadlines,
      logger: options.logger.child({ peer: peer.nodeId }),
    });
    this.exchange = exchange;
    this.#inbox = new Inbox({ ...options, ownsBytes: channel.ownFrames, exchange });
  }

  get number(): number {
    return this.#options.number;
  }

  /** The number of the peer's session; before its handshake, the least that it may be. */
  get peerNumber(): number {
    return this.#peerNumber;
  }

  get isEstablished(): boolean {
    return this.#driver.isEstablished;
  }

  get isOpen(): boolean {
    return this.#isOpen;
  }

  /** Everything sent has been acknowledged, or there is nobody to do so. */
  get isIdle(): boolean {
    return !this.#isOpen || this.#driver.isIdle;
  }

  /** What waits for the peer, or for its acknowledgement. */
  get queuedBytes(): number {
    return this.#driver.bytes;
  }

  limit(flow: FlowLimits): void {
    const limits = withFlowOf(this.#options.limits, flow);
    this.#driver.limit(limits);
    this.exchange.serving.resize(limits.windowMaxBytes, answersMaxBytes(limits));
  }

  linkUp(): void {
    if (this.#isOpen) this.#driver.linkUp();
  }

  /** A frame of the peer's present incarnation to this one. */
  receive(header: ActorMessage, frame: Buffer): void {
    const now = this.#options.runtime.monotonicMs();
    if (!this.isEstablished) this.#peerNumber = header.session;
    const batches = this.#driver.receive(header, frame, now);
    if (batches === undefined) {
      this.#options.onBadFrame('it acknowledges what was never sent');
      return;
    }
    for (const batch of batches) {
      // What was just delivered may have ended the session.
      if (this.#isOpen) this.#read(batch, now);
    }
    this.exchange.serving.resume();
    this.#driver.schedule();
    if (this.isIdle) this.#options.onIdle();
  }

  /** Before anything has left: all that waits goes by another session, made after the handshake. */
  moveTo(next: PeerSession): void {
    this.#isOpen = false;
    this.exchange.asking.forget();
    for (const { messages } of this.#driver.end().unsent) {
      for (let i = 0; i < messages.length; i += 2) {
        const envelope = messages[i + 1] as Envelope;
        if (envelope.reply?.withdrawn === undefined)
          next.exchange.asking.send(messages[i] as RemoteRecipient, envelope);
      }
    }
    this.exchange.watching.moveTo(next.exchange.watching);
    this.exchange = next.exchange;
  }

  end(reason: SessionEnd): void {
    if (!this.#isOpen) return;
    const { peer, localSystem, onIdle } = this.#options;
    this.#isOpen = false;
    const { unsent, unknown } = this.#driver.end();
    for (const [recipient, envelope] of this.#driver.outbox.end())
      localSystem.discard(envelope, recipient.address, 'no-route');
    for (const batch of unsent) this.#lose(batch, 'no-route');
    for (const batch of unknown) this.#lose(batch, 'link-lost');
    const lost = (outcome: 'none' | 'unknown'): ActorError =>
      new ActorError('ACTOR_LINK_LOST', `The link to node ${peer.nodeId} has ended: ${explain[reason]}.`, {
        outcome,
        details: { node: peer.nodeId, incarnation: peer.incarnation, reason },
      });
    this.exchange.end(lost);
    onIdle();
  }

  #read(batch: Uint8Array, now: number): void {
    try {
      this.#inbox.read(batch, frameHeaderBytes, now);
    } catch (error) {
      const isBad = isActorError(error, 'ACTOR_BAD_FRAME');
      this.#options.onUnreadable(isBad ? error.message : 'A batch of a peer could not be read to its end.');
      if (!isBad) throw error;
    }
  }

  #lose(batch: Batch, reason: DeadLetterReason): void {
    const { messages } = batch;
    for (let i = 0; i < messages.length; i += 2) {
      const envelope = messages[i + 1] as Envelope;
      // A request that was made void is accounted for already.
      if (reason === 'no-route' && envelope.reply?.withdrawn !== undefined) continue;
      this.#options.localSystem.discard(envelope, (messages[i] as RemoteRecipient).address, reason);
    }
  }
}

const explain: Readonly<Record<SessionEnd, string>> = {
  left: 'the node has left the cluster',
  dead: 'the node is dead',
  replaced: 'the node was started anew',
  stopped: 'this node has stopped',
  stalled: 'it acknowledged nothing until too much waited for it',
  unreadable: 'it sent what can not be read',
  restarted: 'the node has given it up and begins anew',
};
