// The admin endpoint of a node: serves health checks, metrics and the console over HTTP. By default it
// listens on loopback only. Any other address requires authentication, and so does every change, even on
// loopback.

import { Buffer } from 'node:buffer';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import type { NodePart, PartContext } from '@actor/cluster';
import { ActorError, type Authenticate, type Runtime, systemRuntime } from '@actor/core';
import { trackResponse, whenResponsesSent } from '@actor/core/internal';
import {
  consoleLogger,
  assertPrivateSecrets,
  messageOf,
  type OptionRule,
  optionRules as rules,
  OptionTable,
  withTimeout,
} from '@actor/core/plugin';
import { AccessControl, type AdminUser, hasCredentials } from './access.ts';
import { AuditLog } from './audit-log.ts';
import { type AdminResponse, jsonResponse, textResponse } from './response.ts';
import { type Development, devPortsMax } from './development.ts';
import { SnapshotCache } from './snapshot-cache.ts';
import { loadConsolePage } from './page/document.ts';
import type { PrometheusMetrics } from './prometheus.ts';
import type { AdminNode } from './admin-node.ts';
import { notFound, routes } from './routes.ts';
import { WorkflowCounts } from './workflow-counts.ts';
import { findTokenProblem } from './token.ts';

/** The options of {@link admin}. */
export interface AdminOptions {
  /**
   * The address to listen on. An address that other machines can reach requires `token`, `metricsToken` or
   * `authenticate`.
   * @defaultValue '127.0.0.1', which only this machine can reach
   */
  readonly host?: string | undefined;
  /**
   * The port to listen on. With 0, the operating system picks a free port, which you can read from `url`.
   * @defaultValue 9464
   */
  readonly port?: number | undefined;
  /** The metrics to serve at `/metrics`. Pass the same object as the node's `metrics` option. */
  readonly metrics?: PrometheusMetrics | undefined;
  /**
   * A secret token of at least 16 bytes. A request with `Authorization: Bearer <token>` may view and change
   * the cluster. It has neither the `read` nor the `call` permission: to read or call entities and runs, use
   * `authenticate`. Either `token` or `authenticate` is required to change anything through this endpoint. If
   * `host` is not a loopback address, one of them or `metricsToken` is required. Surrounding whitespace is
   * ignored.
   */
  readonly token?: string | undefined;
  /**
   * A second secret token, which may run `actor-ops backup` and `actor-ops export`. `token` may not, because a
   * backup contains all data.
   */
  readonly backupToken?: string | undefined;
  /**
   * A secret token for monitoring systems, which can only read `/metrics` and the health checks. It must differ
   * from the other tokens.
   */
  readonly metricsToken?: string | undefined;
  /**
   * Returns the user who sent a request, with their permissions. It is not called for a request that carries
   * `token` or `metricsToken`, or for a health probe without credentials.
   *
   * @example
   * admin({ authenticate: ({ cookies }) => isAnn(cookies['session']) && { subject: 'ann', may: ['see', 'change'] } });
   */
  readonly authenticate?: Authenticate<AdminUser> | undefined;
  /**
   * What to tell an operator who is denied because the endpoint has neither `token` nor `authenticate`, such as which
   * variable your application reads. By default, the message names these options.
   */
  readonly accessAdvice?: string | undefined;
  /**
   * Returns the application's own reason why `/health/ready` should fail, such as a cache that is still empty, or
   * undefined if there is none. It is called for each such request while the node itself is ready. An error counts as a
   * reason, and so does a call that takes more than five seconds.
   */
  readonly notReadyReason?: (() => string | undefined | Promise<string | undefined>) | undefined;
}

/** The state that a running endpoint needs to handle requests. */
interface EndpointContext {
  readonly node: AdminNode;
  readonly runtime: Runtime;
  readonly snapshots: SnapshotCache;
  readonly counts: WorkflowCounts;
  readonly access: AccessControl;
  readonly auditLog: AuditLog;
  readonly seenRequestIds: Set<string>;
}

const tokenMinBytes = 16;
const notReadyReasonTimeoutMs = 5_000;
/**
 * The maximum number of open connections. Admin clients send few and small requests, so a low limit is
 * enough.
 */
const connectionsMax = 100;
const loopbackHostPattern = /^(localhost|127(\.\d{1,3}){3}|::1)$/i;

const tokenLengthRule = rules.that(
  (value) => typeof value === 'string' && Buffer.byteLength(value.trim()) >= tokenMinBytes,
  `a string of at least ${tokenMinBytes} bytes`,
);
const tokenRule: OptionRule = (value, show) =>
  tokenLengthRule(value, show) ?? findTokenProblem(String(value).trim());

const adminOptions: OptionTable<
  AdminOptions,
  'metrics' | 'token' | 'backupToken' | 'metricsToken' | 'authenticate' | 'accessAdvice' | 'notReadyReason'
> = new OptionTable(
  {
    host: { rule: rules.string, default: '127.0.0.1' },
    port: { rule: rules.whole(0, 65_535), default: 9_464 },
    metrics: { rule: rules.object },
    token: { rule: tokenRule, secret: true },
    backupToken: { rule: tokenRule, secret: true },
    metricsToken: { rule: tokenRule, secret: true },
    authenticate: { rule: rules.callable },
    accessAdvice: { rule: rules.string },
    notReadyReason: { rule: rules.callable },
  },
  {
    together: ({ host, token, backupToken, metricsToken, authenticate }) => ({
      token:
        (token ?? metricsToken ?? authenticate) === undefined &&
        !loopbackHostPattern.test(host) &&
        `is required, because other machines can reach the admin endpoint on ${host}`,
      metricsToken:
        metricsToken !== undefined &&
        [token?.trim(), backupToken?.trim()].includes(metricsToken.trim()) &&
        'must differ from token and backupToken',
    }),
  },
);

/**
 * Creates the admin endpoint of a node, which serves health checks, metrics and the console. Start it with
 * `cluster.open()`.
 *
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID if the port is invalid, or if other machines could reach
 * the endpoint without authentication.
 *
 * @example
 * await cluster.open(admin({ metrics }));
 */
export function admin(options: AdminOptions = {}): Admin {
  return new Admin(options);
}

/**
 * The admin endpoint of a node. Create one with {@link admin}.
 *
 * @example
 * const endpoint = admin({ port: 0 });
 * await cluster.open(endpoint);
 * console.log(endpoint.url);
 */
export class Admin implements NodePart<AdminNode> {
  readonly name = 'admin endpoint';
  readonly #options: AdminOptions;
  readonly #host: string;
  readonly #port: number;
  readonly #devModeSettings: Development | undefined;
  #consolePage: Promise<AdminResponse> | undefined;
  #server: Server | undefined;
  #runtime: Runtime | undefined;
  #auditLog: AuditLog | undefined;

  /**
   * Creates an endpoint. Applications call {@link admin} instead.
   * @param development - Passed only by `actor-ops dev`.
   */
  constructor(options: AdminOptions, development?: Development) {
    const { host, port } = adminOptions.read(options);
    for (const name of ['token', 'backupToken', 'metricsToken'] as const)
      assertPrivateSecrets(host, [options[name]], name);
    this.#options = options;
    this.#host = host;
    this.#port = port;
    this.#devModeSettings = development;
  }

  /**
   * The base URL of the endpoint, such as `http://127.0.0.1:9464`, or undefined while it is not listening.
   */
  get url(): string | undefined {
    const address = this.#server?.address() as AddressInfo | null | undefined;
    if (address === undefined || address === null) return undefined;
    const { family, port } = address;
    return `http://${family === 'IPv6' ? `[${address.address}]` : address.address}:${port}`;
  }

  /** Starts listening. Without a `context`, the endpoint prints its warnings and errors to the console. */
  async start(node: AdminNode, context?: PartContext): Promise<void> {
    const { logger, runtime } = context ?? { logger: consoleLogger(), runtime: systemRuntime() };
    const counts = new WorkflowCounts(node, runtime);
    const snapshots = new SnapshotCache(runtime, async () => {
      const inspection = await node.inspectAll();
      const workflows = await counts.get(inspection);
      const { hasUncheckedTypes } = counts;
      return {
        ...inspection,
        ...(workflows.length > 0 && { workflows }),
        ...(hasUncheckedTypes && { hasUncheckedTypes }),
      };
    });
    const auditLog = new AuditLog({ logger, runtime });
    const access = new AccessControl(
      { ...this.#options, key: this.#devModeSettings?.key, isInMaintenance: node.isInMaintenance },
      { logger, runtime },
      auditLog,
    );
    const endpoint = {
      node,
      runtime,
      snapshots,
      counts,
      auditLog,
      access,
      seenRequestIds: new Set<string>(),
    };
    const server = createServer((request, response) => void this.#serve(endpoint, request, response));
    limitConnections(server, connectionsMax);
    const lastPort = Math.min(this.#port + (this.#devModeSettings === undefined ? 0 : devPortsMax), 65_535);
    let cause = await listen(server, this.#host, this.#port);
    for (let port = this.#port + 1; cause !== undefined && port <= lastPort; port += 1)
      cause = await listen(server, this.#host, port);
    if (cause !== undefined) {
      const message = `The admin endpoint can't listen on ${this.#host}:${this.#port}: ${cause.message}`;
      throw new ActorError('ACTOR_BIND_FAILED', message, {
        details: { host: this.#host, port: this.#port },
        cause,
      });
    }
    this.#server = server;
    this.#runtime = runtime;
    this.#auditLog = auditLog;
  }

  /** Closes the endpoint. Finished responses get until the deadline to reach their clients. */
  async stop({ deadlineMs }: { readonly deadlineMs: number } = { deadlineMs: 1_000 }): Promise<void> {
    const server = this.#server;
    this.#server = undefined;
    if (server === undefined) return;
    this.#auditLog?.close();
    const closed = new Promise((resolve) => server.close(resolve));
    const limits = {
      runtime: this.#runtime ?? systemRuntime(),
      timeoutMs: deadlineMs * 0.9,
      onTimeout: () => {},
    };
    await withTimeout(whenResponsesSent(server), limits);
    server.closeAllConnections();
    await closed;
  }

  inspect(): Readonly<Record<string, string | number | boolean>> {
    const { url } = this;
    return url === undefined ? {} : { url };
  }

  async #serve(endpoint: EndpointContext, request: IncomingMessage, response: ServerResponse): Promise<void> {
    trackResponse(response);
    const result = await this.#route(endpoint, request).catch((error: unknown) =>
      textResponse(500, `${messageOf(error)}\n`),
    );
    const { status, type, body, stream, policy: responsePolicy = "default-src 'none'" } = result;
    response.writeHead(status, {
      'content-type': stream === undefined ? `${type}; charset=utf-8` : type,
      ...(stream === undefined && { 'content-length': Buffer.byteLength(body) }),
      'cache-control': 'no-store',
      'x-content-type-options': 'nosniff',
      'content-security-policy': responsePolicy,
    });
    if (stream !== undefined) return sendStream(response, stream);
    response.end(request.method === 'HEAD' ? undefined : body);
  }

  #serveConsole(): Promise<AdminResponse> {
    this.#consolePage ??= loadConsolePage();
    return this.#consolePage;
  }

  async #route(endpoint: EndpointContext, request: IncomingMessage): Promise<AdminResponse> {
    const { access, auditLog } = endpoint;
    const [path, query] = (request.url ?? '/').split('?');
    const method = request.method === 'HEAD' ? 'GET' : request.method;
    const name = `${method} ${path}`;
    if (name === 'GET /health/live') return serveHealth(endpoint, request, 'live');
    if (name === 'GET /health/ready')
      return serveHealth(endpoint, request, 'ready', this.#options.notReadyReason);
    // The page contains no cluster data and prompts for the token itself, so it is served without
    // authentication.
    if (name === 'GET /' && access.requiresAuthentication) return this.#serveConsole();
    const route = routes[name] ?? (method === 'GET' ? notFound : undefined);
    if (route === undefined)
      return textResponse(
        405,
        'Method not allowed. Use GET or HEAD, or POST for /leave, /settings, /cluster/settings, /cluster/upgrade, /cluster/resume, /backup, /export, /import and /console/NAME.\n',
      );
    const decision = await access.check(request, route === notFound ? 'unknown' : name, route.permission);
    if ('refusal' in decision) return decision.refusal;
    if (name === 'GET /') return this.#serveConsole();
    if (route.permission === 'call') endpoint.counts.expire();
    const audit = auditLog.forRequest(decision.subject);
    const context = {
      ...endpoint,
      metrics: this.#options.metrics,
      request,
      audit,
      isDevelopment: this.#devModeSettings !== undefined,
      user: decision,
      query: new URLSearchParams(query),
    };
    if (route.permission === 'see' || route.hasOwnAudit === true) return route.handle(context);
    audit.add({ route: name });
    const message = `an operator requested ${['read', 'backup'].includes(route.permission) ? 'data' : 'a change'}`;
    return audit.track(message, () => route.handle(context));
  }
}

/** Starts listening. Resolves with the error if that fails, and with undefined otherwise. */
function listen(server: Server, host: string, port: number): Promise<Error | undefined> {
  return new Promise((resolve) => {
    const onListening = (): void => resolve(undefined);
    server.once('listening', onListening).once('error', (error) => {
      server.off('listening', onListening);
      resolve(error);
    });
    // `exclusive` gives each `node:cluster` worker its own socket. Without it, the workers would share the
    // port, and a request could reach any of them.
    //
    // The host `::` means all addresses, but fails on a machine without IPv6. Omitting the host has the same
    // meaning and works on every machine, so it is omitted in that case.
    server.listen({ port, host: host === '::' ? undefined : host, exclusive: true });
  });
}

async function serveHealth(
  { node, runtime, access }: EndpointContext,
  request: IncomingMessage,
  check: 'live' | 'ready',
  notReadyReason: AdminOptions['notReadyReason'] = () => undefined,
): Promise<AdminResponse> {
  // A health probe sends no credentials, and must not wait for `authenticate`.
  const isProbe = access.requiresAuthentication && !hasCredentials(request.headers);
  const maySee = !isProbe && 'subject' in (await access.check(request, `GET /health/${check}`, 'see'));
  const health = node.health();
  const onTimeout = (): string => `notReadyReason did not finish within ${notReadyReasonTimeoutMs} ms`;
  const timeout = { runtime, timeoutMs: notReadyReasonTimeoutMs, onTimeout };
  const reason = health.ready && (await withTimeout(notReadyReason, timeout).catch(String));
  const { live, ready, reasons, warnings } = reason ? { ...health, ready: false, reasons: [reason] } : health;
  // The `reasons` and `warnings` contain node names and errors, so they are sent only to a user with the
  // `see` permission or the metrics token.
  const body = maySee ? { live, ready, reasons, warnings } : { live, ready };
  return jsonResponse(body[check] ? 200 : 503, body);
}

/**
 * Limits the number of connections to an HTTP server. A new connection evicts an idle one, so that idle
 * clients can't lock out health checks.
 *
 * Limits the server to `max` connections. Above the limit, it closes the connection that has been idle
 * longest, or the new connection if all others are busy.
 */
function limitConnections(server: Server, max: number): void {
  let openCount = 0;
  /** The connections with no complete request in progress, longest idle first. */
  const idle = new Set<Socket>();
  server.on('connection', (socket: Socket) => {
    openCount += 1;
    idle.add(socket);
    socket.once('close', () => {
      openCount -= 1;
      idle.delete(socket);
    });
    if (openCount <= max) return;
    for (const longestIdle of idle) return void longestIdle.destroy();
  });
  server.on('request', ({ socket }, response) => {
    idle.delete(socket);
    response.once('close', () => {
      if (!socket.destroyed) idle.add(socket);
    });
  });
}

/** How long a client may accept no data before its connection is closed. */
const stallMaxMs = 60_000;

/**
 * Sends a streamed response body with backpressure.
 *
 * Sends the chunks, and ends the response. If the stream fails, the connection is closed, so that the client
 * can't take the body for complete. The stream is always started, so that its cleanup runs. Never rejects.
 */
async function sendStream(response: ServerResponse, chunks: AsyncIterable<Uint8Array>): Promise<void> {
  try {
    for await (const chunk of chunks) {
      if (response.destroyed) return;
      if (!response.write(chunk)) await untilDrainedOrClosed(response);
    }
    response.end();
  } catch {
    response.destroy();
  }
}

function untilDrainedOrClosed(response: ServerResponse): Promise<void> {
  return new Promise((resolve) => {
    const timer = systemRuntime().after(stallMaxMs, () => response.destroy());
    const done = (): void => {
      timer.cancel();
      response.off('drain', done).off('close', done);
      resolve();
    };
    response.on('drain', done).on('close', done);
  });
}
