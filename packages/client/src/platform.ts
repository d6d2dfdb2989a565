// The client's platform dependencies: timers, randomness and browser page events. No other file in the
// package accesses globals.

import type { Runtime } from '@actor/core';

/** The clock and random number source that a client uses. */
export type ClientRuntime = Pick<Runtime, 'after' | 'monotonicMs' | 'random'> &
  Partial<Pick<Runtime, 'wallMs' | 'randomBytes'>>;

/** The subset of the `WebSocket` interface that the client uses. */
export interface ClientSocket {
  send(text: string): void;
  close(code?: number): void;
  /**
   * Destroys the socket immediately. Only the `ws` package has this method. It is needed because `close` in
   * `ws` waits for the peer to respond, even if the peer is dead.
   */
  terminate?(): void;
  addEventListener(type: 'open' | 'error', listener: () => void): void;
  addEventListener(type: 'message', listener: (event: { readonly data: unknown }) => void): void;
  addEventListener(type: 'close', listener: (event: { readonly code: number }) => void): void;
}

export type ClientSocketClass = new (url: string, protocol: string) => ClientSocket;

interface BrowserGlobals extends Partial<Pick<EventTarget, 'addEventListener' | 'removeEventListener'>> {
  readonly WebSocket?: ClientSocketClass;
  /** The Web Crypto API, which React Native lacks without a polyfill. */
  readonly crypto?: { getRandomValues(bytes: Uint8Array): Uint8Array };
  readonly location?: { readonly href: string };
}

export const browserGlobals = globalThis as BrowserGlobals;

export const platformFetch = (url: string, init: RequestInit): Promise<Response> => fetch(url, init);

/** The longest delay that `setTimeout` supports. A longer one fires immediately. */
export const timerMaxMs: number = 2 ** 31 - 1;

export const platformRuntime: ClientRuntime = {
  after(ms, body) {
    const timer = setTimeout(body, Math.min(ms, timerMaxMs));
    return { cancel: () => clearTimeout(timer) };
  },
  monotonicMs: () => performance.now(),
  wallMs: () => Date.now(),
  random: () => Math.random(),
  randomBytes: (length) =>
    browserGlobals.crypto?.getRandomValues(new Uint8Array(length)) ??
    new Uint8Array(length).map(() => Math.random() * 256),
};

/**
 * Returns a new idempotency key. It prefers `randomBytes`, because processes that are restored from one snapshot share
 * the sequence of `random`.
 */
export const generateKey = (runtime: ClientRuntime): string =>
  runtime.randomBytes?.(12).join('.') ?? `${runtime.random()}${runtime.random()}`;

/** Adds or removes a listener for changes of page visibility and network connectivity. */
export function updatePageListener(
  method: 'addEventListener' | 'removeEventListener',
  listener: (event: { readonly type: string }) => void,
): void {
  for (const type of ['online', 'offline', 'visibilitychange', 'pageshow'])
    browserGlobals[method]?.(type, listener);
}

/**
 * Runs an application callback. If it throws, the error becomes an unhandled rejection and the client's state
 * is unaffected.
 */
export function runIsolated(body: () => void): void {
  void (async () => body())();
}
