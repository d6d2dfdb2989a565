// Keeps a WebSocket to the gateway open: dials, notices silence, and dials again. At most one socket counts at a time.

import { ActorError, type Timer } from '@actor/core';
import { messageOf } from '@actor/core/plugin';
import { type Settings, targetOf } from './options.ts';
import { type ClientSocket, onPageEvent } from './platform.ts';
import { cutCode, subprotocol } from './wire/frames.ts';

export interface ConnectionListener {
  opened(token: string | undefined): void;
  received(text: string): void;
  /** Another socket is on its way. */
  lost(code: number | undefined): void;
}

/** A `close` event has a code. An `error` event has a message with the package `ws`, and nothing in a browser. */
interface SocketEnd {
  readonly code?: number;
  readonly message?: string;
}

/** So long the gateway may be silent when it owes a frame. */
export const answerMs = 5_000;
/** The waits between tries double up to this. Each is a random part of that, so that clients don't come back in step. */
const retryMaxMs = 5_000;
const patienceMax = 8;
/** The pauses before these retries add up to less than 4 s, so an ask with the default timeout still gets the gateway's error. */
const tokenRetriesMax = 4;
/** A few failed attempts are normal during a deploy. A client that has been connected has the right URL, so it waits for more of them. */
const firstDialsToReport = 3;
const redialsToReport = 6;
/** The package `ws` would wait 30 s for a dead peer, and keep a script running. */
const closeMs = 500;

export class Connection {
  /** Why the last connection or attempt failed. Undefined once the gateway has welcomed the client. */
  error: ActorError | undefined;
  readonly #settings: Settings;
  readonly #listener: ConnectionListener;
  #socket: ClientSocket | undefined;
  /** Either the next try, or the end of this one. */
  #timer: Timer | undefined;
  /** When this try ends unless a frame arrives; undefined between tries. */
  #dueMs: number | undefined;
  /** Grows with each try that ends, so that what belongs to it is passed over. */
  #attempt = 0;
  #failures = 0;
  #dialsUntilReport = firstDialsToReport;
  #tokenRetries = 0;
  /** The rejection that the next call of `token` receives. */
  #rejection: ActorError | undefined;
  /** A large frame on a slow line looks like silence. So after silence has ended a connection, the next one waits longer for its first frame. */
  #patience = 1;
  /** 0 until the gateway has welcomed this socket. */
  #beatMs = 0;

  constructor(settings: Settings, listener: ConnectionListener) {
    this.#settings = settings;
    this.#listener = listener;
  }

  /** @throws {@link ActorError} ACTOR_CONFIG_INVALID when there is no `WebSocket`, or the URL is none. */
  start(): void {
    targetOf(this.#settings);
    onPageEvent('addEventListener', this.#onPageEvent);
    this.#tokenRetries = 0;
    void this.#dial();
  }

  /** Ends the session too. */
  stop(): void {
    onPageEvent('removeEventListener', this.#onPageEvent);
    this.#drop(1_000);
  }

  send(text: string): void {
    this.#socket?.send(text);
  }

  async token(): Promise<string | undefined> {
    const { token } = this.#settings;
    const rejection = this.#rejection;
    const value = typeof token === 'function' ? await token(rejection) : token;
    // If `token` threw, it has refreshed nothing, and gets the rejection again.
    if (rejection === this.#rejection) this.#rejection = undefined;
    return value ?? undefined;
  }

  /** Records that the gateway rejected the token. Returns true if another attempt may bring a fresh one. */
  rejectToken(): boolean {
    this.#rejection = this.error;
    // The gateway is reachable, so the backoff of an earlier outage doesn't apply.
    this.#failures = this.#tokenRetries;
    return typeof this.#settings.token === 'function' && this.#tokenRetries++ < tokenRetriesMax;
  }

  welcomed(beatMs: number): void {
    this.#failures = this.#tokenRetries = 0;
    this.#dialsUntilReport = redialsToReport;
    this.error = undefined;
    this.#beatMs = beatMs;
    this.#heard();
  }

  /** The socket counts as dead unless a frame arrives within this time. */
  expect(ms: number): void {
    const waitMs = this.#beatMs > 0 ? ms * this.#patience : ms;
    const dueMs = this.#settings.runtime.monotonicMs() + waitMs;
    if (dueMs >= (this.#dueMs ?? Infinity)) return;
    this.#dueMs = dueMs;
    this.#after(waitMs, () => {
      if (this.#beatMs > 0) this.#patience = Math.min(2 * this.#patience, patienceMax);
      this.fail('timed out');
    });
  }

  /** Records why the socket is unusable, and dials again. An outage is reported to `onError` once. */
  fail(why: string, closeCode?: number): void {
    const { url, onError } = this.#settings;
    const hint =
      this.#beatMs > 0
        ? ''
        : " Check the URL, that the node is ready, that proxies forward WebSocket upgrades, and the gateway's origins option.";
    this.error = new ActorError('ACTOR_NO_ROUTE', `The connection to ${String(url)} failed (${why}).${hint}`);
    if (hint && --this.#dialsUntilReport === 0) onError(this.error);
    this.redial(cutCode, closeCode);
  }

  /** Closes the socket and dials again: after 1000 the session is over, and there is no reason to wait. */
  redial(code: number = cutCode, theirs?: number): void {
    this.#drop(code);
    const waitMs = code === 1_000 ? 0 : Math.min(retryMaxMs, 250 * 2 ** this.#failures++);
    this.#after(waitMs * this.#settings.runtime.random(), () => void this.#dial());
    this.#listener.lost(theirs);
  }

  /** Timers of a hidden page are late, and its network may be another one. */
  readonly #onPageEvent = ({ type }: { readonly type: string }): void => {
    if (this.#beatMs > 0) {
      // The client keeps dialling while offline: a gateway on the same machine or behind a VPN may still be reachable.
      if (type === 'offline') return this.fail('the device is offline');
      this.send('{"beat":1}');
      this.expect(answerMs / 2);
    } else if (type === 'online' || this.#dueMs === undefined) {
      // An attempt that started without a network may hang until its timeout.
      this.#drop(cutCode);
      this.#failures = 0;
      void this.#dial();
    }
  };

  async #dial(): Promise<void> {
    const attempt = this.#attempt;
    const current =
      <T>(listener: (event: T) => void) =>
      (event?: T): void => {
        if (attempt === this.#attempt) listener(event as T);
      };
    // The gateway may need five seconds to authenticate, and two more to look for the session.
    this.expect(2 * answerMs);
    try {
      const token = await this.token();
      if (attempt !== this.#attempt) return;
      const [Socket, url] = targetOf(this.#settings);
      const socket = (this.#socket = new Socket(url, subprotocol));
      const received = ({ data }: { readonly data: unknown }): void => {
        if (this.#beatMs > 0) {
          this.#patience = 1;
          this.#heard();
        }
        this.#listener.received(data as string);
      };
      const opened = (): void => this.#listener.opened(token);
      const closed = ({ code, message }: SocketEnd = {}): void =>
        this.fail(message || `close code ${code ?? 1_006}`, code);
      socket.addEventListener('open', current(opened));
      socket.addEventListener('message', current(received));
      socket.addEventListener('close', current(closed));
      // Not every platform tells of `close` after a refused handshake.
      socket.addEventListener('error', current(closed));
    } catch (cause) {
      current(() => {
        this.error = new ActorError('ACTOR_NO_ROUTE', `Can't connect: ${messageOf(cause)}`, { cause });
        this.redial();
      })();
      this.#settings.onError(cause);
    }
  }

  #heard(): void {
    this.#dueMs = undefined;
    this.expect(this.#beatMs + 2 * answerMs);
  }

  #after(ms: number, body: () => void): void {
    this.#timer?.cancel();
    this.#timer = this.#settings.runtime.after(ms, body);
  }

  #drop(code: number): void {
    const socket = this.#socket;
    this.#attempt += 1;
    this.#timer?.cancel();
    this.#socket = this.#dueMs = undefined;
    this.#beatMs = 0;
    socket?.close(code);
    if (!socket?.terminate) return;
    const timer = this.#settings.runtime.after(closeMs, () => socket.terminate?.());
    socket.addEventListener('close', () => timer.cancel());
  }
}
