// Checks a request's origin and authenticates its user. If
// `gateway.end(subject)` signs a user out while the application's `authenticate` function is still running
// for them, that user is rejected too.

import type { RefusalReason } from '@actor/client/wire';
import { type ActorError, type Counter, type Credentials, isActorError, type User } from '@actor/core';
import { authenticated, credentialsOf, isOwnOrigin } from '@actor/core/internal';
import { Semaphore } from '@actor/core/plugin';
import type { GatewayContext } from '../context.ts';
import { parseOrigin } from '../options.ts';
import { publicError } from './failures.ts';
import { isFromOwnScript } from './fetch-metadata.ts';
import { splitRemoteAddress } from './remote-address.ts';

export type RequestHeaders = Credentials['headers'];

/** The maximum number of distinct rejected origins that are logged. Each is logged once. */
const loggedOriginsMax = 100;

const invalidTokenHint =
  "If the token is invalid, return undefined from authenticate(), or throw new ActorError('ACTOR_UNAUTHENTICATED', message).";

const tokenRejectedReason: RefusalReason = 'token-rejected';

/** Returns true if `authenticate` refused the credentials, so that the client may try again with fresh ones. */
export const isTokenRejected = (error: ActorError): boolean =>
  error.details['reason'] === tokenRejectedReason;

export const authenticateFailedError = (outcome: 'none' | 'unknown' = 'none'): ActorError =>
  publicError('ACTOR_UNAUTHENTICATED', 'authenticate() failed at the gateway.', { retryable: true, outcome });

export const userChangedError = (): ActorError =>
  publicError(
    'ACTOR_UNAUTHENTICATED',
    'The signed-in user has changed, and this client belongs to the previous one. Reload the page, or create a new client.',
    { details: { reason: 'user-changed' satisfies RefusalReason } },
  );

export class Authenticator {
  /** Limits the periodic calls of `authenticate` that run at once. Each login has at most one that waits. */
  readonly periodicChecks: Semaphore;
  readonly #context: GatewayContext;
  readonly #allowedOrigins: ReadonlySet<unknown>;
  readonly #loggedOrigins = new Set<string>();
  /**
   * One set for each `authenticate` call in progress. The set collects the users that `gateway.end(subject)`
   * signs out while the call is running.
   */
  readonly #signOutsDuringAuthentication = new Set<Set<string>>();
  readonly #rejectionCounter: Counter;

  constructor(context: GatewayContext) {
    this.#context = context;
    this.periodicChecks = new Semaphore(context.settings.handshakesMax);
    this.#allowedOrigins = new Set(context.settings.origins.map(parseOrigin));
    this.#rejectionCounter = context.metrics.counter(
      'actor_gateway_refusals_total',
      'Number of rejected clients, by reason.',
    );
  }

  /**
   * Returns true if the request's origin is allowed. A request without an `Origin` header is
   * allowed, but see {@link readCredentials}.
   * @param socket - The request's socket, which shows whether this server uses TLS.
   */
  allowsOrigin(headers: RequestHeaders, socket?: object): boolean {
    const { origin, host } = headers;
    if (origin === undefined || this.#allowedOrigins.has(origin)) return true;
    // A proxy may terminate TLS without adding a header that says so. The site also counts as HTTPS if the
    // `origins` option lists the `https:` form of this origin.
    const isHttps =
      (socket !== undefined && 'encrypted' in socket) ||
      this.#allowedOrigins.has(String(origin).replace(/^http:/, 'https:'));
    if (isOwnOrigin(headers, { isHttps })) return true;
    this.countRefusal('origin');
    const name = String(origin).slice(0, 200);
    if (this.#loggedOrigins.has(name) || this.#loggedOrigins.size >= loggedOriginsMax) return false;
    this.#loggedOrigins.add(name);
    const hint = 'if the origin is yours, or a proxy rewrites Host, add it to the origins option';
    this.#context.logger.warn({ origin: name, host }, `rejected a request from another origin: ${hint}`);
    return false;
  }

  /**
   * Returns the credentials of a request whose origin is allowed. Cookies are ignored unless the browser
   * says which page made the request, because any site could have made the browser send them.
   */
  readCredentials(requestHeaders: RequestHeaders, token?: string): Credentials {
    const { headers, remoteAddress } = splitRemoteAddress(requestHeaders);
    const withCookies = headers['origin'] !== undefined || isFromOwnScript(headers);
    const credentials = credentialsOf(headers, { withCookies });
    return { remoteAddress, ...credentials, token: token ?? credentials.token };
  }

  /**
   * Authenticates a client and calls `admit` with the user. `admit` runs synchronously after the check, so
   * `gateway.end(subject)` can't run in between and miss the session or request that `admit` creates.
   * @throws {@link ActorError} ACTOR_UNAUTHENTICATED, which is retryable if `authenticate` threw or timed
   * out.
   */
  async authenticate<T>(credentials: Credentials, admit: (user: User) => T): Promise<T> {
    const { settings, runtime, clientLog, limits } = this.#context;
    const ended = new Set<string>();
    let user: User | undefined;
    this.#signOutsDuringAuthentication.add(ended);
    try {
      user = await authenticated(settings.authenticate, credentials, runtime);
    } catch (error) {
      this.countRefusal('error');
      const max = isActorError(error) ? error.details['authenticateMs'] : undefined;
      if (max !== undefined) limits.recordHit('authenticateMs', { max });
      clientLog.error({ err: error, hint: invalidTokenHint }, 'failed to authenticate a client');
      throw authenticateFailedError();
    } finally {
      this.#signOutsDuringAuthentication.delete(ended);
    }
    if (user !== undefined && !ended.has(user.subject)) return admit(user);
    this.countRefusal('credentials');
    throw publicError('ACTOR_UNAUTHENTICATED', 'The gateway rejected the token or the cookies.', {
      // The reason `token-rejected` makes the client retry with a new token. Omit it for a user who was
      // signed out with `gateway.end(subject)`, so that the client stays disconnected.
      details: user === undefined ? { reason: tokenRejectedReason } : {},
    });
  }

  signOutSubject(subject: string): void {
    for (const ended of this.#signOutsDuringAuthentication) ended.add(subject);
  }

  countRefusal(reason: 'origin' | 'credentials' | 'error' | 'limit' | 'protocol' | 'version'): void {
    this.#rejectionCounter.add(1, { reason });
  }
}
