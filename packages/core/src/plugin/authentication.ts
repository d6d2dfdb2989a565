// Authenticates HTTP requests for every component that serves HTTP. It extracts a request's credentials and
// passes them to the application's `authenticate`. A request is authenticated only if that function returns a
// valid user in time.

import { withTimeout } from '../async/timeout.ts';
import { shown } from '../argument-checks.ts';
import { isThenable } from '../async/thenable.ts';
import { ActorError, configError, isActorError } from '../errors.ts';
import type { Runtime } from '../runtime/runtime.ts';
import { messageOf } from '../thrown.ts';

/** The credentials that an HTTP request presents. */
export interface Credentials {
  /** The bearer token from the `Authorization` header. */
  readonly token: string | undefined;
  /** The request's cookies. They are empty if the request may be cross-site. */
  readonly cookies: Readonly<Record<string, string>>;
  /** The request's headers, with lower-case names. `cookie` is omitted whenever `cookies` are withheld. */
  readonly headers: Readonly<Record<string, string | readonly string[] | undefined>>;
  /**
   * The IP address of the client that connected to a gateway. If the socket's peer is listed in
   * `trustedProxies`, the address that the proxy reports is used. It is undefined if it is unknown, as on a
   * Unix socket, and for requests to the admin endpoint.
   */
  readonly remoteAddress?: string | undefined;
}

/** An authenticated user. Applications can add their own fields, such as permissions. */
export interface User {
  /** The user's non-empty id, which also appears in logs. */
  readonly subject: string;
  /**
   * When the credentials expire, in milliseconds since the Unix epoch (a JWT's `exp` times 1,000). If
   * omitted, a gateway authenticates them again periodically. A token that is valid only once therefore needs it.
   */
  readonly expiresAtMs?: number | undefined;
}

/**
 * Returns the user who sends a request. To refuse it (HTTP 401), return `undefined`, `null` or `false`, or throw an `ActorError` with the
 * code ACTOR_UNAUTHENTICATED. Any other error, or taking more than five seconds, counts as an outage (HTTP 503) and is logged.
 */
export type Authenticate<U extends User = User> = (
  credentials: Credentials,
) => U | undefined | null | false | PromiseLike<U | undefined | null | false>;

const authenticateMs = 5_000;
/**
 * The smallest positive `expiresAtMs` that is valid. A smaller value was probably given in seconds by
 * mistake: read as milliseconds, this limit is in 1973, and read as seconds, it is in the year 5138.
 */
const plausibleExpiryMinMs = 1e11;

/**
 * Extracts the token and cookies of a request. Without `withCookies`, the `cookie` header is removed too,
 * because session libraries read it directly.
 * @param headers - the headers with lower-case names, as `node:http` provides them
 * @experimental
 */
export function credentialsOf(
  headers: Credentials['headers'],
  options: { readonly withCookies: boolean },
): Credentials {
  const { cookie, ...others } = headers;
  const token = /^bearer +(\S.*)$/i.exec(singleHeaderValue(headers['authorization']).trim())?.[1];
  return options.withCookies
    ? { token, cookies: parseCookies(cookie), headers }
    : { token, cookies: parseCookies(undefined), headers: others };
}

/**
 * Returns true for a same-origin request, whose `Origin` has the same host and port as its `Host`. Returns
 * false if `Origin` is missing or `null`, or if it is `http://` while the request was made over HTTPS.
 * @param options - `isHttps` says that the request was made over HTTPS. The headers of a proxy can say so
 * too.
 * @experimental
 */
export function isOwnOrigin(
  headers: Credentials['headers'],
  options?: { readonly isHttps: boolean },
): boolean {
  const [, scheme = '', host] =
    /^(https?):\/\/(.+)$/.exec(singleHeaderValue(headers['origin']).toLowerCase()) ?? [];
  if (host === undefined) return false;
  if (scheme === 'http' && (options?.isHttps === true || isForwardedHttps(headers))) return false;
  const defaultPort = scheme === 'https' ? /:443$/ : /:80$/;
  const own = singleHeaderValue(headers['host'] ?? headers[':authority']).toLowerCase();
  return own !== '' && own.replace(defaultPort, '') === host.replace(defaultPort, '');
}

/**
 * Calls `authenticate` and returns its user, or undefined if it refuses the credentials or they have expired.
 * @throws {@link ActorError} if no decision was made. The code is ACTOR_UNAUTHENTICATED if `authenticate`
 * takes more than five seconds or throws an unexpected error (see `cause`), and ACTOR_CONFIG_INVALID if it
 * returns an invalid user. The message is meant for the log, not for the client.
 * @experimental
 */
export async function authenticated<U extends User>(
  authenticate: Authenticate<U>,
  credentials: Credentials,
  runtime: Pick<Runtime, 'after' | 'wallMs'>,
): Promise<U | undefined> {
  const fail = (
    why: string,
    options: { readonly cause: unknown } | { readonly details: { authenticateMs: number } },
  ): never => {
    throw new ActorError('ACTOR_UNAUTHENTICATED', `authenticate() ${why}`, options);
  };
  const onError = (cause: unknown): undefined =>
    isActorError(cause, 'ACTOR_UNAUTHENTICATED') && !cause.retryable
      ? undefined
      : fail(`threw: ${messageOf(cause)}`, { cause });
  let user: ReturnType<Authenticate<U>>;
  try {
    user = authenticate(credentials);
  } catch (error) {
    return onError(error);
  }
  if (isThenable(user))
    user = await withTimeout(Promise.resolve(user).catch(onError), {
      runtime,
      timeoutMs: authenticateMs,
      onTimeout: () => fail(`did not answer within ${authenticateMs} ms.`, { details: { authenticateMs } }),
    });
  if (user === undefined || user === null || user === false) return undefined;
  const problem = describeInvalidUser(user);
  if (problem !== undefined)
    throw configError(`authenticate() returned ${problem}.`, { path: 'authenticate' });
  return (user.expiresAtMs ?? Infinity) > runtime.wallMs() ? user : undefined;
}

/**
 * Returns true if proxy headers say that the request used HTTPS. The headers needn't come from a trusted
 * proxy, because forging them can only get a request rejected. If a header lists several hops, the first is
 * the browser's.
 */
function isForwardedHttps(headers: Credentials['headers']): boolean {
  const firstOf = (name: string): string => String(headers[name] ?? '').split(',', 1)[0] ?? '';
  return (
    ['x-forwarded-proto', ':scheme'].some((name) => /^\s*(https|wss)\s*$/i.test(firstOf(name))) ||
    /(^|;)\s*proto="?(https|wss)\b/i.test(firstOf('forwarded'))
  );
}

function describeInvalidUser(user: {
  readonly subject: unknown;
  readonly expiresAtMs?: unknown;
}): string | undefined {
  // The value is not shown, because a string might be the token, which must never be logged.
  if (typeof user !== 'object') return `a ${typeof user}: return { subject }, or undefined to refuse`;
  const { subject, expiresAtMs } = user;
  if (typeof subject !== 'string' || subject === '')
    return `a user whose subject is ${shown(subject)}: it must be a non-empty string`;
  if (expiresAtMs === undefined) return undefined;
  if (typeof expiresAtMs !== 'number' || Number.isNaN(expiresAtMs))
    return `a user whose expiresAtMs is ${shown(expiresAtMs)}: it must be a number of milliseconds since 1970`;
  return expiresAtMs > 0 && expiresAtMs < plausibleExpiryMinMs
    ? `a user whose expiresAtMs is ${expiresAtMs}, which looks like seconds: it must be milliseconds since 1970`
    : undefined;
}

/** Returns the value of a single-valued header, or an empty string if the header is missing or repeated. */
function singleHeaderValue(header: string | readonly string[] | undefined): string {
  if (typeof header === 'string') return header;
  return header?.length === 1 ? (header[0] ?? '') : '';
}

/**
 * Parses the `cookie` header. If a name occurs twice, the first value wins, because browsers send the cookie
 * with the longer path first.
 */
function parseCookies(header: string | readonly string[] | undefined): Credentials['cookies'] {
  const cookies = Object.create(null) as Record<string, string>;
  if (header === undefined) return cookies;
  for (const pair of [header].flat().join(';').split(';')) {
    const at = pair.indexOf('=');
    const name = pair.slice(0, Math.max(0, at)).trim();
    if (name !== '') cookies[name] ??= decodeCookieValue(pair.slice(at + 1).trim());
  }
  return cookies;
}

function decodeCookieValue(value: string): string {
  const bare = value.replace(/^"(.*)"$/, '$1');
  try {
    return decodeURIComponent(bare);
  } catch {
    // A cookie value that is not valid percent-encoding is used as it is, because not every server encodes
    // its cookies.
    return bare;
  }
}
