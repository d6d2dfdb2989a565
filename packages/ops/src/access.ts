// Authorization for the admin endpoint. The admin token grants the `see` and `change` permissions, and the
// application's `authenticate` function grants the permissions that it returns. The metrics token opens only
// the monitoring routes. If none of them is configured, requests from this machine get `see`. Credentials that
// a browser adds automatically, such as cookies, are never accepted on a cross-site request.

import { Buffer } from 'node:buffer';
import { timingSafeEqual } from 'node:crypto';
import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';
import type { PartContext } from '@actor/cluster';
import type { Authenticate, User } from '@actor/core';
import { authenticated, credentialsOf, isOwnOrigin } from '@actor/core/internal';
import { LogThrottle } from '@actor/core/plugin';
import type { AuditLog, Rejection } from './audit-log.ts';
import { type AdminResponse, textResponse } from './response.ts';

/**
 * A permission at the admin endpoint. Every permission includes `see`.
 *
 * - `see`: view the cluster and its metrics.
 * - `change`: change the cluster, for example with `/leave`.
 * - `read`: view the states, events, payloads and errors of entities.
 * - `call`: send messages to entities, set and delete their reminders, and retry and delete outbox messages.
 * - `backup`: download a backup, which contains all data.
 * - `export`: export stored data, without the redaction of `inspect`.
 * - `import`: import data, which can overwrite entities.
 */
export type AdminRight = 'see' | 'change' | 'read' | 'call' | 'backup' | 'export' | 'import';

/**
 * An authenticated user of the admin endpoint, as returned by the `authenticate` option. `may` lists the
 * user's permissions.
 */
export interface AdminUser extends User {
  readonly may: readonly AdminRight[];
}

/** The authorized user, or the error response for a request that is denied. */
type AccessDecision = AdminUser | { readonly refusal: AdminResponse };

interface Denial extends Pick<Rejection, 'reason' | 'subject'> {
  readonly refusal: AdminResponse;
}

interface AuthOptions {
  readonly token?: string | undefined;
  readonly backupToken?: string | undefined;
  readonly metricsToken?: string | undefined;
  readonly authenticate?: Authenticate<AdminUser> | undefined;
  /**
   * The random key that `actor-ops dev` generates to protect the console. A development endpoint uses it
   * instead of `token` and `authenticate`.
   */
  readonly key?: string | undefined;
  readonly accessAdvice?: string | undefined;
  /** True if the node was started in maintenance mode, which lets the token move data. */
  readonly isInMaintenance?: boolean | undefined;
}

const allPermissions: readonly AdminRight[] = ['see', 'change', 'read', 'call', 'backup', 'export', 'import'];
const backupUser: AdminUser = { subject: 'backup token', may: ['backup', 'export'] };
const metricsUser: AdminUser = { subject: 'metrics token', may: [] };
/** The only routes that accept the metrics token. */
const monitoringRoutes: readonly string[] = ['GET /metrics', 'GET /health/live', 'GET /health/ready'];
const tokenUser: AdminUser = { subject: 'token', may: ['see', 'change'] };
const maintenanceTokenUser: AdminUser = { subject: 'token', may: [...tokenUser.may, 'export', 'import'] };
const developerUser: AdminUser = { subject: 'developer', may: ['see', 'read', 'call', 'export', 'import'] };
const localHostPattern = /^(localhost|127(\.\d{1,3}){3}|\[::1\])(:\d+)?$/i;
/**
 * The minimum interval between logged `authenticate` failures. Any client can cause one, so they must not
 * flood the log.
 */
const failureLogIntervalMs = 1_000;

const denyAccess = (status: number, reason: Denial['reason'], message: string): Denial => ({
  reason,
  refusal: textResponse(status, `${message}\n`),
});

export class AccessControl {
  readonly #auth: AuthOptions;
  readonly #context: Pick<PartContext, 'logger' | 'runtime'>;
  readonly #audit: AuditLog;
  readonly #failureThrottle: LogThrottle;

  constructor(auth: AuthOptions, context: Pick<PartContext, 'logger' | 'runtime'>, audit: AuditLog) {
    this.#audit = audit;
    this.#auth = auth;
    this.#context = context;
    this.#failureThrottle = new LogThrottle(context.runtime, failureLogIntervalMs);
  }

  /** Whether requests must carry credentials. */
  get requiresAuthentication(): boolean {
    const { token, metricsToken, authenticate } = this.#auth;
    return (token ?? metricsToken ?? authenticate) !== undefined;
  }

  /**
   * Checks that the request has the permission, and writes a denial to the audit log. Returns the user or an
   * error response, and never rejects.
   * @param route - The route's name for the audit log. It must not come from the request, whose URL may
   * contain a secret.
   */
  async check(request: IncomingMessage, route: string, permission: AdminRight): Promise<AccessDecision> {
    // Read the address first, because a socket that closes during `authenticate` no longer has one.
    const { remoteAddress } = request.socket;
    const decision = await this.#decide(request.headers, route, permission);
    if (!('refusal' in decision)) return decision;
    const { refusal, ...denial } = decision;
    // The console sends such a request to find out whether it must prompt for a token.
    const isSignInPrompt = denial.reason === 'no credentials' && permission === 'see';
    if (!isSignInPrompt) this.#audit.reject({ ...denial, route, right: permission, remoteAddress });
    return { refusal };
  }

  async #decide(
    headers: IncomingHttpHeaders,
    route: string,
    permission: AdminRight,
  ): Promise<AdminUser | Denial> {
    const { token } = credentialsOf(headers, { withCookies: false });
    if (backupUser.may.includes(permission) && secretsMatch(this.#auth.backupToken?.trim(), token))
      return backupUser;
    if (secretsMatch(this.#auth.metricsToken?.trim(), token)) return checkMetricsUser(route);
    if (!this.requiresAuthentication) return authorizeLocalRequest(headers, permission, this.#auth);
    const { authenticate } = this.#auth;
    const site = classifyOrigin(headers);
    // Browsers send no `Origin` header with a same-origin GET request, so the origin of a legitimate request
    // may be unknown. Accept the cookies of such a request, but only if it needs just the read-only `see`
    // permission.
    const withCookies = site === 'own' || (site === 'unknown' && permission === 'see');
    const credentials = credentialsOf(headers, { withCookies });
    if (secretsMatch(this.#auth.token?.trim(), credentials.token))
      return checkUser(this.#auth.isInMaintenance === true ? maintenanceTokenUser : tokenUser, permission);
    if (authenticate === undefined)
      return denyAccess(
        401,
        unauthenticatedReason(headers),
        'Authentication required. Send this node\'s admin token in the header "Authorization: Bearer <token>".',
      );
    // Reject a cross-site request unless it has a bearer token, the only credential that a browser never adds
    // automatically. Ignoring its cookies is not enough, because a proxy may have turned them into other
    // headers.
    if (site === 'other' && credentials.token === undefined)
      return denyAccess(403, 'cross-site request', 'This endpoint rejects cross-site requests.');
    try {
      const user = await authenticated(authenticate, credentials, this.#context.runtime);
      if (user !== undefined) return checkUser(user, permission);
      return denyAccess(
        401,
        unauthenticatedReason(headers),
        'Authentication required. Sign in, or send a valid token in the header "Authorization: Bearer <token>".',
      );
    } catch (error) {
      this.#logFailure(error);
      return denyAccess(
        503,
        'authenticate failed',
        "The node failed to authenticate the request. See the node's log for the cause.",
      );
    }
  }

  #logFailure(error: unknown): void {
    this.#failureThrottle.run('authenticate', () =>
      this.#context.logger.error({ err: error }, 'the admin endpoint failed to authenticate a request'),
    );
  }
}

function checkUser({ subject, may }: AdminUser, permission: AdminRight): AdminUser | Denial {
  if (!Array.isArray(may))
    throw new TypeError('authenticate() returned a user whose `may` is not an array of permissions.');
  const sufficient = permission === 'see' ? allPermissions : [permission];
  if (sufficient.some((granted) => may.includes(granted))) return { subject, may };
  const message = `This request requires the "${permission}" permission, which ${describeLack(subject, permission)}`;
  return { ...denyAccess(403, 'missing permission', message), subject };
}

function checkMetricsUser(route: string): AdminUser | Denial {
  if (monitoringRoutes.includes(route)) return metricsUser;
  const message = 'The metricsToken can only read /metrics and the health checks. Use the admin token.';
  return { ...denyAccess(403, 'missing permission', message), subject: metricsUser.subject };
}

/** Says who lacks a permission. For the admin token, it also says where to get the permission. */
function describeLack(subject: string, permission: AdminRight): string {
  if (subject !== tokenUser.subject) return `${subject} does not have.`;
  const advice = [
    'the admin token does not have. The `authenticate` option of admin() can grant it to a user.',
    ...(backupUser.may.includes(permission) ? ['The backupToken has it.'] : []),
    ...(maintenanceTokenUser.may.includes(permission)
      ? ['The admin token has it while the node runs with ACTOR_MAINTENANCE=1.']
      : []),
  ];
  return advice.join(' ');
}

export const hasCredentials = ({ authorization, cookie }: IncomingHttpHeaders): boolean =>
  authorization !== undefined || cookie !== undefined;

const unauthenticatedReason = (headers: IncomingHttpHeaders): Denial['reason'] =>
  hasCredentials(headers) ? 'invalid credentials' : 'no credentials';

/**
 * Authorizes a request to an endpoint that requires no authentication. The `Host` header must be
 * local, which prevents DNS rebinding: another site could point its own name at 127.0.0.1.
 */
function authorizeLocalRequest(
  headers: IncomingHttpHeaders,
  permission: AdminRight,
  { key, accessAdvice }: AuthOptions,
): AdminUser | Denial {
  if (permission === 'change')
    return denyAccess(
      403,
      'missing permission',
      `Changes are disabled on this endpoint. ${(key === undefined && accessAdvice) || 'Pass a `token` to admin() to enable them.'}`,
    );
  if (!localHostPattern.test(headers.host ?? ''))
    return denyAccess(403, 'foreign host', 'This endpoint only accepts requests for localhost or 127.0.0.1.');
  if (secretsMatch(key, credentialsOf(headers, { withCookies: false }).token)) return developerUser;
  if (permission === 'see') return { subject: 'this machine', may: [permission] };
  return key === undefined
    ? denyAccess(
        403,
        'missing permission',
        `The "${permission}" permission is not available on this endpoint. ${accessAdvice ?? 'Run the application with "actor-ops dev", or pass `authenticate` to admin().'}`,
      )
    : denyAccess(
        401,
        unauthenticatedReason(headers),
        accessAdvice ?? 'Open the link that "actor-ops dev" printed. It contains the console key.',
      );
}

function secretsMatch(secret: string | undefined, given: string | undefined): boolean {
  if (secret === undefined || given === undefined) return false;
  // Node decodes headers as Latin-1. `fetch` sends "é" as Latin-1 and curl sends it as UTF-8, so both
  // encodings are accepted.
  const expected = Buffer.from(secret);
  const encodings = [Buffer.from(given), Buffer.from(given, 'latin1')];
  return encodings.some((actual) => expected.length === actual.length && timingSafeEqual(expected, actual));
}

/**
 * Returns which site the request came from. `Sec-Fetch-Site` takes precedence, because it is also correct
 * behind a proxy that rewrites `Host`.
 */
function classifyOrigin(headers: IncomingHttpHeaders): 'own' | 'other' | 'unknown' {
  // `Sec-Fetch-Site: none` means that the user opened the URL directly, so it says nothing about the origin.
  const fetchSite = headers['sec-fetch-site'] ?? 'none';
  if (fetchSite !== 'none') return fetchSite === 'same-origin' ? 'own' : 'other';
  if (headers.origin === undefined) return 'unknown';
  return isOwnOrigin(headers) ? 'own' : 'other';
}
