// The client's options and their defaults. The options are validated by hand, because the `OptionTable`
// validator that the other packages use would make up a quarter of the browser bundle.

import { ActorError } from '@actor/core';
import { messageOf } from '@actor/core/plugin';
import { type ClientRuntime, type ClientSocketClass, browserGlobals, platformRuntime } from './platform.ts';

/** A token, or null or undefined to authenticate with cookies. */
export type MaybeToken = string | null | undefined;

export interface ClientOptions {
  /** The gateway's path, such as `/actors`. Outside a browser, pass the full URL. */
  readonly url: string | URL;
  /**
   * The token that is passed to the gateway's `authenticate`, or a function that returns it. The function is
   * called for each connection, and again before a token expires. If the gateway rejected the previous token,
   * the function receives that error and should bypass its cache. The client retries a rejected token up to
   * four times, and pending calls wait in the meantime.
   *
   * @example
   * token: (rejection) => auth.getToken({ forceRefresh: rejection !== undefined })
   */
  readonly token?:
    | string
    | null
    // A token function that ignores the rejection. This form is listed separately so that an auth library's
    // `getToken` function type-checks even if it has an optional parameter of its own.
    | (() => MaybeToken | PromiseLike<MaybeToken>)
    | ((rejection?: ActorError) => MaybeToken | PromiseLike<MaybeToken>)
    | undefined;
  /**
   * The id (`subject`) of the user for whom the web page was rendered. The gateway rejects the connection if
   * it authenticates a different user.
   * @defaultValue the user of the first connection
   */
  readonly subject?: string | undefined;
  /**
   * How long an ask waits for its reply, in milliseconds.
   * @defaultValue 5000
   */
  readonly askTimeoutMs?: number | undefined;
  /**
   * Called with errors that can't be thrown to a caller: a tell was rejected or may be lost, a subscription
   * ended, `token` threw, the gateway is at capacity, or several connection attempts in a row failed.
   * @defaultValue prints the error's message with `console.warn`
   */
  readonly onError?: ((error: unknown) => void) | undefined;
  /**
   * The WebSocket class to use. Node 20 has no global one, so pass the class from the `ws` package.
   * @defaultValue the global `WebSocket`
   */
  readonly WebSocket?: ClientSocketClass | undefined;
  /**
   * The source of time and randomness. Override it to run tests in virtual time.
   * @defaultValue the real clock
   */
  readonly runtime?: ClientRuntime | undefined;
}

export interface Settings extends Pick<ClientOptions, 'url' | 'token' | 'subject' | 'WebSocket'> {
  readonly askTimeoutMs: number;
  readonly onError: (error: unknown) => void;
  readonly runtime: ClientRuntime;
}

export const invalidOption = (message: string): ActorError => new ActorError('ACTOR_CONFIG_INVALID', message);

/** Prints only the message. The error of `token` may hold a whole request, and `reduceError` is too large for a page. */
// oxlint-disable-next-line no-console -- the console is the only log in a browser
const printError = (error: unknown): void => console.warn(messageOf(error));

export function resolveSettings(options: ClientOptions): Settings {
  if (!options?.url) throw invalidOption('url is missing: call connect({ url }).');
  const { askTimeoutMs = 5_000, onError = printError, runtime = platformRuntime } = options;
  for (const name in options) {
    if (/^(url|token|subject|askTimeoutMs|onError|WebSocket|runtime)$/.test(name)) continue;
    const error = invalidOption(`${name} is not an option.`);
    // A name that resembles an option is a mistake. Any other may be one of the application's own settings.
    if (/^(tok|subj|ask|onerr|webs|auth$)/i.test(name)) throw error;
    onError(error);
  }
  return { ...options, askTimeoutMs, onError, runtime };
}

/**
 * Returns the WebSocket class and the absolute URL. Called only when connecting, because neither is available
 * during server-side rendering.
 */
export function resolveEndpoint({
  url,
  WebSocket = browserGlobals.WebSocket,
}: Settings): [ClientSocketClass, string] {
  if (!WebSocket)
    throw invalidOption('WebSocket is not defined. Pass the WebSocket option from the ws package.');
  const base = browserGlobals.location?.href;
  if (!/^(http|ws)s?:/i.test(String(url)) && !base)
    throw invalidOption(`url must start with http:// or https://, but is ${String(url)}.`);
  return [WebSocket, new URL(url, base).href.replace(/^http/, 'ws')];
}
