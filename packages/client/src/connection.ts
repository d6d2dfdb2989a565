// Keeps a WebSocket to the gateway open: dials, notices silence, and dials again. At most one socket counts at a time.

import type { Timer } from '@actor/core';
import { type Settings, targetOf } from './options.ts';
import { type ClientSocket, onWaking } from './platform.ts';
import { cutCode, subprotocol } from './wire/frames.ts';

export interface ConnectionListener {
  opened(token: string | undefined): void;
  received(text: string): void;
  /** Another socket is on its way. */
  lost(code: number | undefined): void;
}

/** So long the gateway may be silent when it owes a frame. */
export const answerMs = 5_000;
/** The waits between tries double up to this. Each is a random part of that, so that clients don't come back in step. */
const retryMaxMs = 5_000;
const patienceMax = 8;
/** The package `ws` would wait 30 s for a dead peer, and keep a script running. */
const closeMs = 500;

export class Connection {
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
    onWaking('addEventListener', this.#wake);
    void this.#dial();
  }

  /** Ends the session too. */
  stop(): void {
    onWaking('removeEventListener', this.#wake);
    this.#drop(1_000);
  }

  send(text: string): void {
    this.#socket?.send(text);
  }

  async token(): Promise<string | undefined> {
    const { token } = this.#settings;
    return (typeof token === 'function' ? await token() : token) ?? undefined;
  }

  welcomed(beatMs: number): void {
    this.#failures = 0;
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
      this.redial();
    });
  }

  /** Closes the socket and dials again: after 1000 the session is over, and there is no reason to wait. */
  redial(code: number = cutCode, theirs?: number): void {
    this.#drop(code);
    const waitMs = code === 1_000 ? 0 : Math.min(retryMaxMs, 250 * 2 ** this.#failures++);
    this.#after(waitMs * this.#settings.runtime.random(), () => void this.#dial());
    this.#listener.lost(theirs);
  }

  /** Timers of a hidden page are late, and its network may be another one. */
  readonly #wake = (): void => {
    if (this.#dueMs === undefined) void this.#dial();
    else if (this.#beatMs > 0) {
      this.send('{"beat":1}');
      this.expect(answerMs / 2);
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
      const closed = ({ code }: { readonly code?: number } = {}): void => this.redial(cutCode, code);
      socket.addEventListener('open', current(opened));
      socket.addEventListener('message', current(received));
      socket.addEventListener('close', current(closed));
      // Not every platform tells of `close` after a refused handshake.
      socket.addEventListener('error', current(closed));
    } catch (error) {
      current(() => this.redial())();
      this.#settings.onError(error);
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
