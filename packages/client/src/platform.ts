// What the client needs of where it runs: a clock, chance, and word from the page. Nothing else of the package touches a global.

import type { Runtime } from '@actor/core';

/** The clock and the chance of a client. */
export type ClientRuntime = Pick<Runtime, 'after' | 'monotonicMs' | 'random'>;

/** As much of a `WebSocket` as the client uses. */
export interface ClientSocket {
  send(text: string): void;
  close(code?: number): void;
  /** Of the package `ws`, whose `close` waits for a dead peer. */
  terminate?(): void;
  addEventListener(type: 'open' | 'error', listener: () => void): void;
  addEventListener(type: 'message', listener: (event: { readonly data: unknown }) => void): void;
  addEventListener(type: 'close', listener: (event: { readonly code: number }) => void): void;
}

export type ClientSocketClass = new (url: string, protocol: string) => ClientSocket;

interface Page extends Partial<Pick<EventTarget, 'addEventListener' | 'removeEventListener'>> {
  readonly WebSocket?: ClientSocketClass;
  readonly location?: { readonly href: string };
}

export const page = globalThis as Page;

/** A timer that is longer fires at once. */
const timerMaxMs = 2 ** 31 - 1;

export const platformRuntime: ClientRuntime = {
  after(ms, body) {
    const timer = setTimeout(body, Math.min(ms, timerMaxMs));
    return { cancel: () => clearTimeout(timer) };
  },
  monotonicMs: () => performance.now(),
  random: () => Math.random(),
};

/** Adds or removes a listener that hears when the page is shown or hidden, and when the network is lost or returns. */
export function onPageEvent(
  how: 'addEventListener' | 'removeEventListener',
  listener: (event: { readonly type: string }) => void,
): void {
  for (const type of ['online', 'offline', 'visibilitychange', 'pageshow']) page[how]?.(type, listener);
}

/** Runs code of the program. What it throws is an unhandled rejection there, and leaves the client as it was. */
export function guarded(body: () => void): void {
  void (async () => body())();
}
