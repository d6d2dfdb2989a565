// One session between this incarnation of the node and one incarnation of a peer. It carries messages,
// requests, replies and watches in both directions. It ends at the latest when either incarnation does, and
// then fails or dead-letters everything in flight.

import type { Buffer } from 'node:buffer';
import { ActorError, type DeadLetterReason, isActorError, type Runtime } from '@actor/core';
import { type Deadlines, type Envelope, Exchange } from '@actor/core/internal';
import type { PeerIdentity } from '@actor/core/plugin';
import type { Batch } from './batch.ts';
import { BatchDispatcher, type BatchDispatcherOptions } from './batch-dispatcher.ts';
import { repliesMaxBytes, type FlowLimits, withFlowLimits } from '../../codec/limits.ts';
import type { RecipientSession, RemoteRecipient } from './remote-recipient.ts';
import { SessionDriver, type SessionDriverOptions } from './session-driver.ts';
import { SessionLine, type SessionLineOptions } from './session-line.ts';
import { type ActorMessage, frameHeaderBytes } from '../../codec/wire.ts';

export interface PeerSessionOptions
  extends
    SessionLineOptions,
    SessionDriverOptions,
    Pick<BatchDispatcherOptions, 'peerOrigin' | 'localSystem'> {
  readonly runtime: Runtime;
  /** The deadlines of all open requests from other nodes. */
  readonly deadlines: Deadlines;
  /**
   * The number of this session, counted from 1. It increases when the session with the same incarnation of
   * the peer is reset.
   */
  readonly number: number;
  readonly peerNumberMin: number;
  /** Called when an invalid frame from the peer is dropped. */
  readonly onBadFrame: (reason: string) => void;
  /**
   * Called when a batch turned out to be malformed partway through. The session must be reset, because later
   * batches may refer to strings and object shapes that the unread part defined.
   */
  readonly onUnreadable: (reason: string) => void;
  /** Called when nothing is queued or unacknowledged any more. */
  readonly onIdle: () => void;
}

/** The reason why a peer's incarnation has ended. */
export type PeerEnd = 'left' | 'dead' | 'replaced' | 'stopped';

/**
 * The reason why a session ended. After `stalled`, `unreadable` or `restarted`, a new session follows between
 * the same incarnations.
 */
export type SessionEnd = PeerEnd | 'stalled' | 'unreadable' | 'restarted';

export class PeerSession implements RecipientSession {
  readonly peer: PeerIdentity;
  readonly number: number;
  readonly driver: SessionDriver;
  /**
   * The session's open requests and watches. `moveTo` replaces it with that of the new session, so that refs
   * which still point at this session can cancel their watches.
   */
  exchange: Exchange<RemoteRecipient>;
  readonly #options: PeerSessionOptions;
  readonly #dispatcher: BatchDispatcher;
  #peerSessionNumber: number;
  #isOpen = true;

  constructor(options: PeerSessionOptions) {
    const { peer, channel, localSystem, limits } = options;
    this.peer = peer;
    this.number = options.number;
    this.#options = options;
    this.#peerSessionNumber = options.peerNumberMin;
    const driver = new SessionDriver(options);
    this.driver = driver;
    const exchange = new Exchange<RemoteRecipient>(new SessionLine(driver, options), {
      ...limits,
      answersMaxBytes: repliesMaxBytes(limits),
      discard: localSystem.discard,
      deadlines: options.deadlines,
      logger: options.logger.child({ peer: peer.nodeId }),
    });
    this.exchange = exchange;
    this.#dispatcher = new BatchDispatcher({ ...options, ownsBytes: channel.ownFrames, exchange });
  }

  /** The peer's session number. Before the handshake, it is the lowest number that will be accepted. */
  get peerSessionNumber(): number {
    return this.#peerSessionNumber;
  }

  get isEstablished(): boolean {
    return this.driver.isEstablished;
  }

  get isOpen(): boolean {
    return this.#isOpen;
  }

  /** True if everything sent has been acknowledged, or the session has ended. */
  get isIdle(): boolean {
    return !this.#isOpen || this.driver.isIdle;
  }

  setFlowLimits(flow: FlowLimits): void {
    const limits = withFlowLimits(this.#options.limits, flow);
    this.driver.setLimits(limits);
    this.exchange.serving.resize(limits.windowMaxBytes, repliesMaxBytes(limits));
  }

  linkUp(): void {
    if (this.#isOpen) this.driver.linkUp();
  }

  /** Processes a frame from the peer's current incarnation. */
  receive(header: ActorMessage, frame: Buffer): void {
    const now = this.#options.runtime.monotonicMs();
    if (!this.isEstablished) this.#peerSessionNumber = header.session;
    const batches = this.driver.receive(header, frame, now);
    if (batches === undefined) {
      this.#options.onBadFrame('it acknowledges a frame that was never sent');
      return;
    }
    for (const batch of batches) {
      // Delivering the previous batch may have ended the session.
      if (this.#isOpen) this.#dispatchBatch(batch, now);
    }
    if (!this.#dispatcher.mayRetainBytes) this.#options.channel.releaseFrame?.(frame);
    this.exchange.serving.resume();
    this.driver.scheduleFlush();
    if (this.isIdle) this.#options.onIdle();
  }

  /**
   * Moves all queued messages and watches to a session that replaces this one because the peer's handshake
   * requires other settings. It may be called only before any batch has been sent.
   */
  moveTo(next: PeerSession): void {
    this.#isOpen = false;
    this.exchange.asking.forget();
    for (const { messages } of this.driver.end().unsent) {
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
    const { unsent, unknown } = this.driver.end();
    for (const [recipient, envelope] of this.driver.sendQueue.end())
      localSystem.discard(envelope, recipient.address, 'no-route');
    for (const batch of unsent) this.#deadLetterBatch(batch, 'no-route');
    for (const batch of unknown) this.#deadLetterBatch(batch, 'link-lost');
    const lost = (outcome: 'none' | 'unknown'): ActorError =>
      new ActorError('ACTOR_LINK_LOST', `The link to node ${peer.nodeId} has ended: ${endReasons[reason]}.`, {
        outcome,
        details: { node: peer.nodeId, incarnation: peer.incarnation, reason },
      });
    this.exchange.end(lost);
    onIdle();
  }

  #dispatchBatch(batch: Uint8Array, now: number): void {
    try {
      this.#dispatcher.read(batch, frameHeaderBytes, now);
    } catch (error) {
      const isBadFrame = isActorError(error, 'ACTOR_BAD_FRAME');
      this.#options.onUnreadable(
        isBadFrame ? error.message : 'A batch from a peer could not be read completely.',
      );
      if (!isBadFrame) throw error;
    }
  }

  #deadLetterBatch(batch: Batch, reason: DeadLetterReason): void {
    const { messages } = batch;
    for (let i = 0; i < messages.length; i += 2) {
      const envelope = messages[i + 1] as Envelope;
      // A request that was cancelled before it was sent has already been reported.
      if (reason === 'no-route' && envelope.reply?.withdrawn !== undefined) continue;
      this.#options.localSystem.discard(envelope, (messages[i] as RemoteRecipient).address, reason);
    }
  }
}

const endReasons: Readonly<Record<SessionEnd, string>> = {
  left: 'the node has left the cluster',
  dead: 'the node is dead',
  replaced: 'the node has restarted',
  stopped: 'this node has stopped',
  stalled: 'the node stopped acknowledging messages and the send queue overflowed',
  unreadable: 'the node sent data that could not be read',
  restarted: 'the node has reset the session',
};
