// Maintains the WebSocket connection to the gateway: connects, detects timeouts and reconnects with backoff.
// At most one socket is active at a time.

import { ActorError, type Timer } from '@actor/core';
import { backoffMs, messageOf } from '@actor/core/plugin';
import { type Settings, resolveEndpoint } from './options.ts';
import { type ClientSocket, updatePageListener } from './platform.ts';
import { cutCode, subprotocol } from './wire/frames.ts';

export interface ConnectionListener {
  opened(token: string | undefined): void;
  received(text: string): void;
  /** Called when the connection is lost. A reconnect is already scheduled. */
  lost(code: number | undefined): void;
}

/**
 * A WebSocket `close` or `error` event. A `close` event has a code. An `error` event has a message with the
 * `ws` package, but not in a browser.
 */
interface SocketCloseEvent {
  readonly code?: number;
  readonly message?: string;
}

/** How long the client waits for a frame that it expects from the gateway. */
export const responseTimeoutMs = 5_000;
/**
 * The delay before a reconnect. It doubles with each attempt and is randomized (full jitter),
 * so that clients don't all reconnect together.
 */
const reconnectBackoff = { minMs: 250, maxMs: 5_000 };
const timeoutMultiplierMax = 8;
/**
 * The maximum number of reconnects after the gateway has rejected a token. The delays between them add up to
 * less than 4 s. An ask with the default timeout of 5 s therefore fails with the authentication error, not
 * with a timeout.
 */
const tokenRetriesMax = 4;
/**
 * How many connection attempts must fail before `onError` is called, if the client has never connected. A few
 * failures are normal during a deploy.
 */
const firstConnectFailuresMax = 3;
const reconnectFailuresMax = 6;
/**
 * How long a closing socket may take before it is terminated. The `ws` package would wait 30 s for a dead
 * peer and keep the process alive.
 */
const closeTimeoutMs = 500;

export class Connection {
  /**
   * The reason why the last connection or connection attempt failed. It is cleared when the gateway accepts
   * the client.
   */
  error: ActorError | undefined;
  readonly #settings: Settings;
  readonly #listener: ConnectionListener;
  #socket: ClientSocket | undefined;
  /** The timer for the next connection attempt, or for the timeout of the current socket. */
  #timer: Timer | undefined;
  /** The time at which the socket times out unless a frame arrives. Undefined between connection attempts. */
  #frameDeadlineMs: number | undefined;
  /** Incremented whenever a socket is dropped, so that late events from that socket are ignored. */
  #socketGeneration = 0;
  #consecutiveFailures = 0;
  #failuresLeftBeforeError = firstConnectFailuresMax;
  #tokenRetries = 0;
  /**
   * The error with which the gateway rejected the last token. It is passed to the next call of the
   * application's `token` function.
   */
  #tokenRejection: ActorError | undefined;
  /**
   * The multiplier for the time that the client waits for a frame. It doubles after each timeout, and is
   * reset when a frame arrives. Without it, a large frame on a slow network would time out on every
   * connection.
   */
  #frameTimeoutMultiplier = 1;
  /** The gateway's heartbeat interval, or 0 until the welcome frame has arrived on this socket. */
  #heartbeatIntervalMs = 0;

  constructor(settings: Settings, listener: ConnectionListener) {
    this.#settings = settings;
    this.#listener = listener;
  }

  /**
   * Starts connecting.
   * @throws {@link ActorError} ACTOR_CONFIG_INVALID if there is no `WebSocket` class or the URL is invalid.
   */
  start(): void {
    resolveEndpoint(this.#settings);
    updatePageListener('addEventListener', this.#onPageEvent);
    this.#tokenRetries = 0;
    void this.#connect();
  }

  /** Closes the socket with code 1000, which also ends the session. */
  stop(): void {
    updatePageListener('removeEventListener', this.#onPageEvent);
    this.#dropSocket(1_000);
  }

  send(text: string): void {
    this.#socket?.send(text);
  }

  async token(): Promise<string | undefined> {
    const { token } = this.#settings;
    const rejection = this.#tokenRejection;
    const value = typeof token === 'function' ? await token(rejection) : token;
    // Clear the error only after the `token` function has succeeded. If the function throws, its next call
    // receives the same error.
    if (rejection === this.#tokenRejection) this.#tokenRejection = undefined;
    return value ?? undefined;
  }

  /**
   * Records that the gateway rejected the token. Returns true if the client should retry, which requires that
   * the `token` option is a function and that retries are left.
   */
  rejectToken(): boolean {
    this.#tokenRejection = this.error;
    // The gateway has replied, so it is reachable. Base the backoff only on the number of rejected tokens,
    // not on earlier connection failures.
    this.#consecutiveFailures = this.#tokenRetries;
    return typeof this.#settings.token === 'function' && this.#tokenRetries++ < tokenRetriesMax;
  }

  onWelcome(beatMs: number): void {
    this.#consecutiveFailures = 0;
    this.#tokenRetries = 0;
    this.#failuresLeftBeforeError = reconnectFailuresMax;
    this.error = undefined;
    this.#heartbeatIntervalMs = beatMs;
    this.#resetIdleTimeout();
  }

  /** Treats the socket as dead unless a frame arrives within `ms`. */
  expectFrameWithin(ms: number): void {
    const waitMs = this.#heartbeatIntervalMs > 0 ? ms * this.#frameTimeoutMultiplier : ms;
    const dueMs = this.#settings.runtime.monotonicMs() + waitMs;
    if (dueMs >= (this.#frameDeadlineMs ?? Infinity)) return;
    this.#frameDeadlineMs = dueMs;
    this.#setTimer(waitMs, () => {
      if (this.#heartbeatIntervalMs > 0)
        this.#frameTimeoutMultiplier = Math.min(2 * this.#frameTimeoutMultiplier, timeoutMultiplierMax);
      this.fail('timed out');
    });
  }

  /** Records why the socket is unusable, and reconnects. Each outage is reported to `onError` once. */
  fail(reason: string, closeCode?: number): void {
    const { url, onError } = this.#settings;
    const wasWelcomed = this.#heartbeatIntervalMs > 0;
    const hint = wasWelcomed
      ? ''
      : " Check the URL, that the node is ready, that proxies forward WebSocket upgrades, and the gateway's origins option.";
    this.error = new ActorError(
      'ACTOR_NO_ROUTE',
      `The connection to ${String(url)} failed (${reason}).${hint}`,
    );
    if (!wasWelcomed && --this.#failuresLeftBeforeError === 0) onError(this.error);
    this.redial(cutCode, closeCode);
  }

  /**
   * Closes the socket and reconnects after a backoff delay. Close code 1000 means that the client is ending
   * the session on purpose, so there is no delay in that case.
   */
  redial(code: number = cutCode, remoteCode?: number): void {
    this.#dropSocket(code);
    const waitMs = code === 1_000 ? 0 : backoffMs(reconnectBackoff, ++this.#consecutiveFailures);
    this.#setTimer(waitMs * this.#settings.runtime.random(), () => void this.#connect());
    this.#listener.lost(remoteCode);
  }

  /**
   * Checks the connection after a visibility or network event. Browsers delay the timers of a hidden page,
   * and the network may have changed.
   */
  readonly #onPageEvent = ({ type }: { readonly type: string }): void => {
    if (this.#heartbeatIntervalMs > 0) {
      // The client still tries to reconnect while offline, because a gateway on the same machine or behind a
      // VPN may be reachable.
      if (type === 'offline') return this.fail('the device is offline');
      this.send('{"beat":1}');
      this.expectFrameWithin(responseTimeoutMs / 2);
    } else if (type === 'online' || this.#frameDeadlineMs === undefined) {
      // Start a new connection attempt now. An attempt that began while the device was offline may hang until
      // it times out.
      this.#dropSocket(cutCode);
      this.#consecutiveFailures = 0;
      void this.#connect();
    }
  };

  async #connect(): Promise<void> {
    const attempt = this.#socketGeneration;
    const ifCurrent =
      <T>(listener: (event: T) => void) =>
      (event?: T): void => {
        if (attempt === this.#socketGeneration) listener(event as T);
      };
    // Allow ten seconds for the handshake: the gateway may need five to authenticate the client, and two more
    // to find its session on another node.
    this.expectFrameWithin(2 * responseTimeoutMs);
    try {
      const token = await this.token();
      if (attempt !== this.#socketGeneration) return;
      const [Socket, url] = resolveEndpoint(this.#settings);
      const socket = new Socket(url, subprotocol);
      this.#socket = socket;
      const received = ({ data }: { readonly data: unknown }): void => {
        if (this.#heartbeatIntervalMs > 0) {
          this.#frameTimeoutMultiplier = 1;
          this.#resetIdleTimeout();
        }
        this.#listener.received(data as string);
      };
      const opened = (): void => this.#listener.opened(token);
      const closed = ({ code, message }: SocketCloseEvent = {}): void =>
        this.fail(message || `close code ${code ?? 1_006}`, code);
      socket.addEventListener('open', ifCurrent(opened));
      socket.addEventListener('message', ifCurrent(received));
      socket.addEventListener('close', ifCurrent(closed));
      // Some platforms emit only `error`, and no `close`, after a rejected handshake.
      socket.addEventListener('error', ifCurrent(closed));
    } catch (cause) {
      if (attempt === this.#socketGeneration) {
        this.error = new ActorError('ACTOR_NO_ROUTE', `Can't connect: ${messageOf(cause)}`, { cause });
        this.redial();
      }
      this.#settings.onError(cause);
    }
  }

  #resetIdleTimeout(): void {
    this.#frameDeadlineMs = undefined;
    this.expectFrameWithin(this.#heartbeatIntervalMs + 2 * responseTimeoutMs);
  }

  #setTimer(ms: number, body: () => void): void {
    this.#timer?.cancel();
    this.#timer = this.#settings.runtime.after(ms, body);
  }

  #dropSocket(code: number): void {
    const socket = this.#socket;
    this.#socketGeneration += 1;
    this.#timer?.cancel();
    this.#socket = undefined;
    this.#frameDeadlineMs = undefined;
    this.#heartbeatIntervalMs = 0;
    socket?.close(code);
    if (!socket?.terminate) return;
    const timer = this.#settings.runtime.after(closeTimeoutMs, () => socket.terminate?.());
    socket.addEventListener('close', () => timer.cancel());
  }
}
