// Who gets in: pages by their origin, users by `authenticate`. Nobody gets in whose subject was ended while `authenticate` ran.

import type { RefusalReason } from '@actor/client/wire';
import { type ActorError, type Counter, type Credentials, isActorError, type User } from '@actor/core';
import { authenticated, credentialsOf, isOwnOrigin } from '@actor/core/plugin';
import type { Context } from '../context.ts';
import { originOf } from '../options.ts';
import { publicError } from './failures.ts';
import { splitRemoteAddress } from './remote-address.ts';

export type RequestHeaders = Credentials['headers'];

/** The log names so many origins that were refused, each once. */
const namedOriginsMax = 100;

const refusalHint =
  "If the token is invalid, return undefined from authenticate(), or throw new ActorError('ACTOR_UNAUTHENTICATED', message).";

const tokenRejected: RefusalReason = 'token-rejected';

/** Returns true if `authenticate` refused the credentials, so that the client may try again with fresh ones. */
export const isTokenRejected = (error: ActorError): boolean => error.details['reason'] === tokenRejected;

export class Gate {
  readonly #context: Context;
  readonly #origins: ReadonlySet<unknown>;
  readonly #named = new Set<string>();
  /** For each run of `authenticate`, the subjects that were ended since it began. */
  readonly #running = new Set<Set<string>>();
  readonly #refusals: Counter;

  constructor(context: Context) {
    this.#context = context;
    this.#origins = new Set(context.settings.origins.map(originOf));
    this.#refusals = context.metrics.counter(
      'actor_gateway_refusals_total',
      'Clients that were not let in, by reason.',
    );
  }

  /**
   * A request without `Origin` comes from no page.
   * @param socket - the request's socket, which shows whether this server uses TLS
   */
  allowsOrigin(headers: RequestHeaders, socket?: object): boolean {
    const { origin, host } = headers;
    if (origin === undefined || this.#origins.has(origin)) return true;
    // A proxy may end TLS without saying so. Then `origins` can show that the site uses HTTPS.
    const isHttps =
      (socket !== undefined && 'encrypted' in socket) ||
      this.#origins.has(String(origin).replace(/^http:/, 'https:'));
    if (isOwnOrigin(headers, { isHttps })) return true;
    this.refused('origin');
    const name = String(origin).slice(0, 200);
    if (this.#named.has(name) || this.#named.size >= namedOriginsMax) return false;
    this.#named.add(name);
    const hint = 'if it is yours, or a proxy rewrites Host, list it in the option origins';
    this.#context.logger.warn({ origin: name, host }, `a page of another origin was refused: ${hint}`);
    return false;
  }

  /** Of a request whose origin is allowed. Without `Origin`, nobody knows which page made a browser send its cookies. */
  credentials(carried: RequestHeaders, token?: string): Credentials {
    const { headers, remoteAddress } = splitRemoteAddress(carried);
    const credentials = credentialsOf(headers, { withCookies: headers['origin'] !== undefined });
    return { ...credentials, token: token ?? credentials.token, remoteAddress };
  }

  /**
   * Calls `admit` with the user, at a moment when `end` would find what `admit` makes.
   * @throws {@link ActorError} ACTOR_UNAUTHENTICATED; retryable where `authenticate` has failed.
   */
  async authenticate<T>(credentials: Credentials, admit: (user: User) => T): Promise<T> {
    const { settings, runtime, clientLog, limits } = this.#context;
    const ended = new Set<string>();
    let user: User | undefined;
    this.#running.add(ended);
    try {
      user = await authenticated(settings.authenticate, credentials, runtime);
    } catch (error) {
      this.refused('error');
      const max = isActorError(error) ? error.details['authenticateMs'] : undefined;
      if (max !== undefined) limits.hit('authenticateMs', { max });
      clientLog.error({ err: error, hint: refusalHint }, 'a client could not be authenticated');
      throw publicError('ACTOR_UNAUTHENTICATED', 'authenticate() failed at the gateway.', {
        retryable: true,
      });
    } finally {
      this.#running.delete(ended);
    }
    if (user !== undefined && !ended.has(user.subject)) return admit(user);
    this.refused('credentials');
    throw publicError('ACTOR_UNAUTHENTICATED', 'The token or the cookies were not accepted.', {
      // A new token must not undo `end(subject)`.
      details: user === undefined ? { reason: tokenRejected } : {},
    });
  }

  end(subject: string): void {
    for (const ended of this.#running) ended.add(subject);
  }

  refused(reason: 'origin' | 'credentials' | 'error' | 'limit' | 'protocol'): void {
    this.#refusals.add(1, { reason });
  }
}
