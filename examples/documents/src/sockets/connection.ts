// Connects one WebSocket to its entity, on the node that holds the WebSocket. Any failure closes the socket, because a
// frame may have been lost.

import { type ActorRef, isActorError, type Logger, type Runtime, type Timer } from '@actor/core';
import { InboundQueue } from './inbound-queue.ts';
import type { SocketLimits } from './limits.ts';
import type { Link, Recipient } from './link.ts';
import { type CloseReason, closeReasons, type SocketAddress, type SocketProtocol } from './messages.ts';
import type { Piece } from './pieces.ts';
import type { ReceiveBudget } from './receive-budget.ts';

/** The members that are used of a `WebSocket` of the package `ws`. */
export interface ClientSocket {
  readonly bufferedAmount: number;
  on(event: 'message', listener: (bytes: Uint8Array, isBinary: boolean) => void): unknown;
  on(event: 'close', listener: (code: number) => void): unknown;
  on(event: 'pong', listener: () => void): unknown;
  send(bytes: Uint8Array, options: { binary: boolean; fin: boolean }): void;
  ping(): void;
  pause(): void;
  resume(): void;
  close(code: number, reason: string): void;
  terminate(): void;
}

export interface ConnectionOptions {
  readonly client: ClientSocket;
  /** The ref with the client's headers. */
  readonly entity: ActorRef<SocketProtocol>;
  readonly expiresAtMs: number;
  readonly link: Link;
  readonly number: number;
  readonly budget: ReceiveBudget;
  readonly limits: SocketLimits;
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly onEnd: () => void;
}

export class Connection implements Recipient {
  readonly #options: ConnectionOptions;
  readonly #address: SocketAddress;
  readonly #inbound: InboundQueue;
  #stage: 'waiting' | 'opening' | 'open' | 'ended' = 'waiting';
  #nextIndex = 0;
  /** Set once the client has closed. The frames that it sent before are still handled. */
  #clientCode: number | undefined;
  #isSilent = false;
  /** The timeout of the link until the socket opens, and then the next ping. */
  #timer: Timer;
  #rateTimer: Timer | undefined;

  constructor(options: ConnectionOptions) {
    const { client, link, number, limits, runtime } = (this.#options = options);
    this.#address = { link: link.id, socket: number };
    this.#inbound = new InboundQueue(limits);
    this.#timer = runtime.after(limits.timeoutMs, () => this.close(closeReasons.interrupted));
    client.on('pong', () => (this.#isSilent = false));
    client.on('message', (bytes, isBinary) => {
      if (this.#stage === 'ended') return;
      this.#isSilent = false;
      this.#inbound.add({ bytes, isText: !isBinary });
      this.#pump();
    });
    client.on('close', (code) => {
      this.#clientCode = code;
      this.#pump();
    });
  }

  open(): void {
    if (this.#stage !== 'waiting') return;
    this.#stage = 'opening';
    this.#timer.cancel();
    const { entity, link, limits } = this.#options;
    entity.ask.socketOpen(this.#address, { timeoutMs: limits.timeoutMs }).then(
      (isLinked) => {
        if (!isLinked) return link.end();
        if (this.#stage === 'ended') return;
        this.#stage = 'open';
        this.#scheduleCheck();
        this.#pump();
      },
      (error: unknown) => this.#fail(error),
    );
  }

  /** Sends a piece as a WebSocket fragment. The client's WebSocket joins them, so this node never holds the frame. */
  send({ bytes, isText, isLast }: Piece): void {
    if (this.#stage === 'ended' || this.#clientCode !== undefined) return;
    const { client, limits, logger, entity } = this.#options;
    const unsentBytes = client.bufferedAmount + bytes.length;
    if (unsentBytes <= limits.unsentMaxBytes) return client.send(bytes, { binary: !isText, fin: isLast });
    logger.warn({ entity: entity.address, unsentBytes }, 'disconnected a client that exceeds unsentMaxBytes');
    this.terminate();
  }

  close({ code, reason }: CloseReason): void {
    if (this.#stage === 'ended') return;
    const { client } = this.#options;
    // A paused socket wouldn't read the client's part of the closing handshake.
    client.resume();
    try {
      client.close(code, reason);
    } catch (error) {
      this.#options.logger.error(
        { err: error, code, reason },
        'an entity closed a socket with an invalid reason',
      );
      client.terminate();
    }
    this.#end(code);
  }

  /** Disconnects without a closing handshake, which frees the unsent frames at once. */
  terminate(): void {
    this.#options.client.terminate();
    this.#end(closeReasons.lost.code);
  }

  #pump(): void {
    const { client, budget, runtime } = this.#options;
    const inbound = this.#inbound;
    // The budget may end this connection.
    if (this.#stage !== 'ended') budget.set(this, inbound.heldBytes);
    if (this.#stage === 'ended') return;
    const nowMs = runtime.monotonicMs();
    if (this.#stage === 'open') for (let piece; (piece = inbound.take(nowMs));) this.#forward(piece);
    if (inbound.isEmpty && this.#clientCode !== undefined) return this.#end(this.#clientCode);
    if (!inbound.hasWaiting) return client.resume();
    client.pause();
    const delayMs = inbound.delayMs(nowMs);
    if (delayMs === 0) return;
    this.#rateTimer ??= runtime.after(Math.ceil(delayMs), () => {
      this.#rateTimer = undefined;
      this.#pump();
    });
  }

  #forward(piece: Piece): void {
    const { entity, limits } = this.#options;
    const payload = { ...this.#address, index: this.#nextIndex++, piece };
    entity.ask.socketPiece(payload, { timeoutMs: limits.timeoutMs }).then(
      () => {
        // The pong of a paused socket waits behind its frames.
        this.#isSilent = false;
        this.#inbound.confirm(piece);
        this.#pump();
      },
      (error: unknown) => this.#fail(error),
    );
  }

  #scheduleCheck(): void {
    const { client, expiresAtMs, limits, runtime } = this.#options;
    const leftMs = expiresAtMs - runtime.wallMs();
    const expiresFirst = leftMs <= limits.pingMs;
    this.#timer = runtime.after(Math.max(0, Math.min(leftMs, limits.pingMs)), () => {
      if (expiresFirst) return this.close(closeReasons.unauthenticated);
      if (this.#isSilent && this.#inbound.isEmpty) return this.terminate();
      this.#isSilent = true;
      client.ping();
      this.#scheduleCheck();
    });
  }

  #fail(error: unknown): void {
    if (this.#stage === 'ended') return;
    const { logger, entity } = this.#options;
    logger.info(
      { entity: entity.address, err: error },
      'closed a socket, because a call to its entity failed',
    );
    this.close(isHandlerError(error) ? closeReasons.failed : closeReasons.interrupted);
  }

  #end(code: number): void {
    if (this.#stage === 'ended') return;
    const { entity, link, number, budget, limits, onEnd } = this.#options;
    const isKnownToEntity = this.#stage !== 'waiting' && !link.hasEnded;
    this.#stage = 'ended';
    this.#timer.cancel();
    this.#rateTimer?.cancel();
    this.#inbound.discard();
    budget.set(this, 0);
    onEnd();
    if (!isKnownToEntity) return link.remove(number);
    void entity.ask
      .socketClose({ ...this.#address, code }, { timeoutMs: limits.timeoutMs })
      // The end of the link is the only other way for the entity to learn that the socket is gone.
      .catch((error: unknown) => isHandlerError(error) || link.end(error))
      .finally(() => link.remove(number));
  }
}

const isHandlerError = (error: unknown): boolean => isActorError(error) && error.code === 'ACTOR_REMOTE';
