// Connects one WebSocket to its entity, on the node that holds the WebSocket. Any failure closes the socket, because a
// frame may have been lost. A slow link is no failure: a socket stays open for as long as its bytes move.

import { type ActorRef, isActorError, type Logger, type Runtime, type Timer } from '@actor/core';
import { InboundQueue } from './inbound-queue.ts';
import type { SettledLimits } from './limits.ts';
import type { Link, Recipient } from './link.ts';
import { type CloseReason, closeReasons, type SocketAddress, type SocketProtocol } from './messages.ts';
import { encodeFrame, type Frame, type Piece, pieceMaxBytes } from './pieces.ts';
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

export interface ClientOptions {
  /** The time at which the user's credentials expire. The socket is then closed with 4501. */
  readonly expiresAtMs?: number | undefined;
  /**
   * A frame that the client ignores, for a client that reconnects if it receives nothing. While its bytes arrive, it
   * gets this frame whenever it has been sent nothing for a third of `pingMs`.
   */
  readonly heartbeat?: Frame | undefined;
  /**
   * Turns each piece of a large binary frame into a frame of its own, which the client must join. A browser reports
   * only whole frames, so it can't otherwise tell a slow download from a dead connection.
   */
  readonly wrapPiece?: ((bytes: Uint8Array, isLast: boolean) => Uint8Array) | undefined;
}

export interface ConnectionOptions extends ClientOptions {
  readonly client: ClientSocket;
  /** The ref with the client's headers. */
  readonly entity: ActorRef<SocketProtocol>;
  readonly link: Link;
  readonly number: number;
  readonly budget: ReceiveBudget;
  readonly limits: SettledLimits;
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
  #isWithinFrame = false;
  #sentAtMs: number;
  #bytesSincePing = 0;
  /** The timeout of the link until the socket opens, and then the next ping. */
  #timer: Timer;
  #rateTimer: Timer | undefined;

  constructor(options: ConnectionOptions) {
    const { client, link, number, limits, runtime } = (this.#options = options);
    this.#address = { link: link.id, socket: number };
    this.#inbound = new InboundQueue(limits);
    this.#sentAtMs = runtime.monotonicMs();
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
    const { entity, expiresAtMs = Infinity, link, limits, runtime } = this.#options;
    if (expiresAtMs <= runtime.wallMs()) return this.close(closeReasons.expired);
    this.#stage = 'opening';
    this.#timer.cancel();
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

  /** Call it whenever bytes arrive. A client can't answer a ping in the middle of a frame. */
  noteBytes(): void {
    this.#isSilent = false;
    const { heartbeat, limits, runtime } = this.#options;
    if (heartbeat === undefined || this.#isWithinFrame) return;
    if (runtime.monotonicMs() - this.#sentAtMs >= limits.pingMs / 3)
      this.send({ ...encodeFrame(heartbeat), isLast: true });
  }

  /** Sends a piece at once, and the client joins them, so this node never holds the frame. */
  send({ bytes, isText, isLast }: Piece): void {
    if (this.#stage === 'ended' || this.#clientCode !== undefined) return;
    const { client, limits, logger, entity, runtime, wrapPiece } = this.#options;
    const unsentBytes = client.bufferedAmount + bytes.length;
    if (unsentBytes > limits.unsentMaxBytes) {
      const details = { entity: entity.address, unsentBytes };
      logger.warn(details, 'disconnected a client that exceeds unsentMaxBytes');
      return this.terminate();
    }
    const isWrapped = wrapPiece !== undefined && !isText && (this.#isWithinFrame || !isLast);
    this.#isWithinFrame = !isLast;
    this.#sentAtMs = runtime.monotonicMs();
    client.send(isWrapped ? wrapPiece(bytes, isLast) : bytes, { binary: !isText, fin: isWrapped || isLast });
    // The timer's ping waits behind all unsent bytes. The pongs of these pings show that a slow client is still reading.
    if ((this.#bytesSincePing += bytes.length) < pieceMaxBytes) return;
    this.#bytesSincePing = 0;
    client.ping();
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
    const { client, expiresAtMs = Infinity, limits, runtime } = this.#options;
    const leftMs = expiresAtMs - runtime.wallMs();
    const expiresFirst = leftMs <= limits.pingMs;
    this.#timer = runtime.after(Math.max(0, Math.min(leftMs, limits.pingMs)), () => {
      if (expiresFirst) return this.close(closeReasons.expired);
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
