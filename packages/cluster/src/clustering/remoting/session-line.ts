// Implements `Line`, the interface through which `@actor/core` sends to another node. Each call, such as a
// message, a reply or a cancellation, is encoded and appended to the session's send queue.

import { ActorError, isActorError, type Logger, type Runtime } from '@actor/core';
import type { AnsweredRequest, Envelope, Line, OpenRequest } from '@actor/core/internal';
import { aboutPeer, type PeerIdentity } from '@actor/core/plugin';
import type { SendQueue } from './send-queue.ts';
import type { RemoteRecipient } from './remote-recipient.ts';
import type { SessionDriver } from './session-driver.ts';
import { envelopeKind } from '../../codec/wire.ts';

type Driver = Pick<SessionDriver, 'sendQueue' | 'bytes' | 'onWritten'>;

export interface SessionLineOptions {
  readonly peer: PeerIdentity;
  readonly runtime: Pick<Runtime, 'monotonicMs'>;
  readonly logger: Logger;
  /** The error with which every message is rejected. It is set if the peer is alive but incompatible. */
  readonly refusal?: ActorError;
}

export class SessionLine implements Line<RemoteRecipient> {
  readonly #driver: Driver;
  readonly #sendQueue: SendQueue;
  readonly #options: SessionLineOptions;

  constructor(driver: Driver, options: SessionLineOptions) {
    this.#driver = driver;
    this.#sendQueue = driver.sendQueue;
    this.#options = options;
  }

  get hasRoom(): boolean {
    return this.#sendQueue.acceptsMessages;
  }

  get queuedBytes(): number {
    return this.#driver.bytes;
  }

  queuedBytesLike(isLast: boolean, isLarge: boolean): number {
    const { replies, streamValues } = this.#sendQueue.budgets;
    const budget = isLast ? replies : streamValues;
    return isLarge ? budget.largeBytes : budget.bytes;
  }

  queueFull(): ActorError {
    const { nodeId } = this.#options.peer;
    return new ActorError('ACTOR_SEND_QUEUE_FULL', `The send queue to node ${nodeId} is full. Retry later.`, {
      details: { node: nodeId },
    });
  }

  message(to: RemoteRecipient, envelope: Envelope, request: OpenRequest | undefined): void {
    const { refusal, runtime } = this.#options;
    if (refusal !== undefined) throw refusal;
    // Only requests have deadlines, so a tell skips reading the clock.
    const nowMs = request === undefined ? 0 : runtime.monotonicMs();
    if (!this.#sendQueue.writeMessage(to, envelope, request, nowMs)) throw this.queueFull();
    this.#driver.onWritten();
  }

  credit(id: number, added: number): void {
    this.#sendQueue.writeControl(envelopeKind.credit, id, added);
  }

  takeBack(request: OpenRequest): boolean {
    return this.#sendQueue.cancelUnsent(request);
  }

  cancel(id: number, isExpired: boolean): void {
    this.#sendQueue.writeControl(envelopeKind.cancel, id, isExpired ? 1 : 0);
  }

  answer(request: AnsweredRequest, value: unknown, isLast: boolean): void {
    this.#sendQueue.writeReply(isLast ? envelopeKind.resolve : envelopeKind.item, request, value);
  }

  answerIf(
    request: AnsweredRequest,
    value: unknown,
    isLast: boolean,
    hasRoom: (bytes: number, isLarge: boolean) => boolean,
  ): boolean {
    return this.#sendQueue.writeReply(
      isLast ? envelopeKind.resolve : envelopeKind.item,
      request,
      value,
      hasRoom,
    );
  }

  end(id: number): void {
    this.#sendQueue.writeControl(envelopeKind.end, id);
  }

  reject(id: number, error: ActorError): ActorError | undefined {
    return this.#sendQueue.writeRejection(id, error);
  }

  started(request: AnsweredRequest): void {
    this.#sendQueue.recordStartedRequest(request);
  }

  watch(id: number, { path, uid }: RemoteRecipient): boolean {
    const { refusal, logger, peer } = this.#options;
    if (refusal !== undefined) return false;
    try {
      this.#sendQueue.writeWatch(id, path, uid);
      return true;
    } catch (error) {
      if (!isActorError(error)) throw error;
      logger.warn({ code: error.code, ...aboutPeer(peer) }, error.message);
      return false;
    }
  }

  unwatch(id: number): void {
    this.#sendQueue.writeControl(envelopeKind.unwatch, id);
  }

  terminated(id: number): void {
    this.#sendQueue.writeControl(envelopeKind.terminated, id);
  }
}
