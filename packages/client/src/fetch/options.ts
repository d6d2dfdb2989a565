// The options of the client over `fetch`, and their defaults.

import { type ClientOptions, invalidOption } from '../options.ts';
import { browserGlobals, type ClientRuntime, platformRuntime } from '../platform.ts';

/** The options of {@link fetchClient}. */
export interface FetchClientOptions extends Pick<ClientOptions, 'url' | 'askTimeoutMs' | 'runtime'> {
  /**
   * The token that is passed to the gateway's `authenticate`, or a function that returns it. The function is called
   * for each call, and once more with the error if the gateway rejects the token.
   * @defaultValue a browser sends its cookies
   */
  readonly token?: ClientOptions['token'] | undefined;
  /**
   * The function that sends requests. Wrap `fetch` to add headers.
   * @defaultValue the global `fetch`
   */
  readonly fetch?: ((url: string, init: RequestInit) => Promise<Response>) | undefined;
}

export interface FetchSettings extends FetchClientOptions {
  readonly askTimeoutMs: number;
  readonly runtime: ClientRuntime;
}

export function resolveFetchSettings(options: FetchClientOptions): FetchSettings {
  if (!options?.url) throw invalidOption('url is missing: call fetchClient({ url }).');
  const { url, token, fetch, askTimeoutMs = 5_000, runtime = platformRuntime, ...others } = options;
  const [unknownName] = Object.keys(others);
  if (unknownName) throw invalidOption(`${unknownName} is not an option of fetchClient().`);
  return { url, token, fetch, askTimeoutMs, runtime };
}

/** Returns the URL of a route. It is resolved for each call, because a server may import a page's module. */
export function resolveUrl({ url }: FetchSettings, route: string): string {
  const base = browserGlobals.location?.href;
  if (!/^https?:/i.test(String(url)) && !base)
    throw invalidOption(`url must start with http:// or https://, but is ${String(url)}.`);
  const resolved = new URL(url, base);
  resolved.pathname = resolved.pathname.replace(/\/?$/, `/${route}`);
  return resolved.href;
}
