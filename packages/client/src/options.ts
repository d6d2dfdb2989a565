// The options of a client, with the defaults of its platform. They have no table: one would take a quarter of the client's size.

import { ActorError } from '@actor/core';
import { type ClientRuntime, type ClientSocketClass, page, platformRuntime } from './platform.ts';

/** Without a token, cookies count. */
export type MaybeToken = string | null | undefined;

export interface ClientOptions {
  /** The path of the gateway, as `/actors`; outside a page, the whole URL. */
  readonly url: string | URL;
  /**
   * What `authenticate` of the gateway gets. A function is called for each connection, and before a token expires. If the gateway rejected the
   * previous token, the function receives that error and should bypass its cache. The client retries four times, and open calls wait.
   * @example
   * token: (rejection) => auth.getToken({ forceRefresh: rejection !== undefined })
   */
  readonly token?:
    | string
    | null
    // This form accepts a library's function whose optional parameter has another type.
    | (() => MaybeToken | PromiseLike<MaybeToken>)
    | ((rejection?: ActorError) => MaybeToken | PromiseLike<MaybeToken>)
    | undefined;
  /**
   * The subject of the user that the page was rendered for. The gateway refuses any other user, even on the first connection.
   * @defaultValue the user of the first connection
   */
  readonly subject?: string | undefined;
  /**
   * How long an ask waits for its answer, in milliseconds.
   * @defaultValue 5000
   */
  readonly askTimeoutMs?: number | undefined;
  /**
   * Hears of errors that no call can get: a tell that was refused or may be lost, a subscription that has ended, a `token` that threw, a
   * gateway that has no room, or several failed connection attempts in a row.
   * @defaultValue `console.warn`
   */
  readonly onError?: ((error: unknown) => void) | undefined;
  /**
   * Node 20 has none: pass that of the package `ws`.
   * @defaultValue the global `WebSocket`
   */
  readonly WebSocket?: ClientSocketClass | undefined;
  /**
   * For tests in virtual time.
   * @defaultValue the real clock
   */
  readonly runtime?: ClientRuntime | undefined;
}

export interface Settings extends Pick<ClientOptions, 'url' | 'token' | 'subject' | 'WebSocket'> {
  readonly askTimeoutMs: number;
  readonly onError: (error: unknown) => void;
  readonly runtime: ClientRuntime;
}

export const wrongOption = (why: string): ActorError => new ActorError('ACTOR_CONFIG_INVALID', why);

export function settingsOf(options: ClientOptions): Settings {
  if (!options?.url) throw wrongOption('url is missing: write connect({ url }).');
  for (const name in options) {
    if (!/^(url|token|subject|askTimeoutMs|onError|WebSocket|runtime)$/.test(name))
      throw wrongOption(`${name} is not an option.`);
  }
  // oxlint-disable-next-line no-console -- a page has no other log
  const { askTimeoutMs = 5_000, onError = console.warn, runtime = platformRuntime } = options;
  return { ...options, askTimeoutMs, onError, runtime };
}

/** Not before it is needed: a server that renders the page has neither its address nor a `WebSocket`. */
export function targetOf({ url, WebSocket = page.WebSocket }: Settings): [ClientSocketClass, string] {
  if (!WebSocket) throw wrongOption('There is no WebSocket: pass that of the package ws to connect().');
  const base = page.location?.href;
  if (!/^(http|ws)s?:/i.test(String(url)) && !base)
    throw wrongOption(`url must begin with http:// or https://, and is ${String(url)}.`);
  return [WebSocket, new URL(url, base).href.replace(/^http/, 'ws')];
}
