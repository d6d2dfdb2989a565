// The admin endpoint of a node: health checks, metrics and a look at the cluster over HTTP. By default only this machine reaches it; on any
// other address it asks who is there. Whoever wants to change something has to prove that everywhere.

import { Buffer } from 'node:buffer';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { ClusterInspection, Health, NodePart, PartContext } from '@actor/cluster';
import { ActorError, type Authenticate, type Logger, silentLogger, systemRuntime } from '@actor/core';
import { messageOf, type OptionRule, optionRules as rules, OptionTable } from '@actor/core/plugin';
import { Access, type AdminUser } from './access.ts';
import { type Answer, json, text } from './answer.ts';
import type { ChangingNode } from './change-on-request.ts';
import type { ConsoleNode } from './console-on-request.ts';
import { type Development, devPortsMax } from './development.ts';
import { limitConnections } from './idle-connections.ts';
import type { LeavingNode } from './leave-on-request.ts';
import { Looks } from './looks.ts';
import { page, policy } from './page/document.ts';
import type { PrometheusMetrics } from './prometheus.ts';
import { notFound, routes } from './routes.ts';
import type { UpgradingNode } from './upgrade-on-request.ts';
import { WorkflowCounts } from './workflow-counts.ts';
import { unsendableToken } from './token.ts';

export interface AdminOptions {
  /**
   * Where it listens.
   * @defaultValue 127.0.0.1, which only this machine reaches
   */
  readonly host?: string | undefined;
  /**
   * With 0 the system chooses one.
   * @defaultValue 9464
   */
  readonly port?: number | undefined;
  /** What `/metrics` serves: the same object that the node got as `metrics`. */
  readonly metrics?: PrometheusMetrics | undefined;
  /**
   * Whoever sends `Authorization: Bearer <token>` may see the cluster and change it. This or `authenticate` is needed where `host` isn't
   * this machine alone, and to change anything through this endpoint. Whitespace around it is ignored.
   */
  readonly token?: string | undefined;
  /**
   * Says who sends a request that doesn't have `token`, and what they may do. Called for each such request.
   *
   * @example
   * admin({ authenticate: ({ cookies }) => isAnn(cookies['session']) && { subject: 'ann', may: ['see', 'change'] } });
   */
  readonly authenticate?: Authenticate<AdminUser> | undefined;
}

/** What the endpoint needs of its node. */
export interface AdminNode extends LeavingNode, ChangingNode, UpgradingNode, ConsoleNode {
  health(): Health;
  inspectAll(): Promise<ClusterInspection>;
}

/** What a started endpoint answers with. */
interface Serving {
  readonly node: AdminNode;
  readonly looks: Looks;
  readonly access: Access;
  /** For who has done what. */
  readonly logger: Logger;
  readonly taken: Set<string>;
}

const tokenMinBytes = 16;
/** So many may ask at once: each asks rarely, and for little. */
const connectionsMax = 100;
const localHosts = /^(localhost|127(\.\d{1,3}){3}|::1)$/i;

const longEnough = rules.that(
  (value) => typeof value === 'string' && Buffer.byteLength(value.trim()) >= tokenMinBytes,
  `at least ${tokenMinBytes} bytes of text`,
);
const tokenRule: OptionRule = (value, show) =>
  longEnough(value, show) ?? unsendableToken(String(value).trim());

export const adminOptions: OptionTable<AdminOptions, 'metrics' | 'token' | 'authenticate'> = new OptionTable(
  {
    host: { rule: rules.string, default: '127.0.0.1' },
    port: { rule: rules.whole(0, 65_535), default: 9_464 },
    metrics: { rule: rules.object },
    token: { rule: tokenRule, secret: true },
    authenticate: { rule: rules.callable },
  },
  {
    together: ({ host, token, authenticate }) => ({
      token:
        token === undefined &&
        authenticate === undefined &&
        !localHosts.test(host) &&
        `is missing: on ${host} others than this machine reach the admin endpoint`,
    }),
  },
);

/**
 * Makes the admin endpoint of a node.
 *
 * @example
 * await cluster.open(admin({ metrics }));
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID for a port that is none, and where others than this machine would reach it without a token or
 * `authenticate`.
 */
export function admin(options: AdminOptions = {}): Admin {
  return new Admin(options);
}

export class Admin implements NodePart<AdminNode> {
  readonly name = 'admin endpoint';
  readonly #options: AdminOptions;
  readonly #host: string;
  readonly #port: number;
  readonly #development: Development | undefined;
  #server: Server | undefined;

  /** See {@link admin}. @param development - only `actor-ops dev` passes it */
  constructor(options: AdminOptions, development?: Development) {
    const { host, port } = adminOptions.read(options);
    this.#options = options;
    this.#host = host;
    this.#port = port;
    this.#development = development;
  }

  /** `http://127.0.0.1:9464`; undefined while it doesn't serve. */
  get url(): string | undefined {
    const address = this.#server?.address() as AddressInfo | null | undefined;
    if (address === undefined || address === null) return undefined;
    const { family, port } = address;
    return `http://${family === 'IPv6' ? `[${address.address}]` : address.address}:${port}`;
  }

  /** Without a `context` it logs nothing. */
  async start(node: AdminNode, context?: PartContext): Promise<void> {
    const { logger, runtime } = context ?? { logger: silentLogger, runtime: systemRuntime() };
    const counts = new WorkflowCounts(node, runtime);
    const looks = new Looks(runtime, async () => {
      const all = await node.inspectAll();
      const workflows = await counts.of(all);
      return workflows.length === 0 ? all : { ...all, workflows };
    });
    const access = new Access({ ...this.#options, key: this.#development?.key }, { logger, runtime });
    const serving = { node, looks, logger: logger.child({ audit: true }), access, taken: new Set<string>() };
    const server = createServer((request, response) => void this.#serve(serving, request, response));
    limitConnections(server, connectionsMax);
    const lastPort = Math.min(this.#port + (this.#development === undefined ? 0 : devPortsMax), 65_535);
    let cause = await listen(server, this.#host, this.#port);
    for (let port = this.#port + 1; cause !== undefined && port <= lastPort; port += 1)
      cause = await listen(server, this.#host, port);
    if (cause !== undefined) {
      const why = `The admin endpoint can't listen on ${this.#host}:${this.#port}: ${cause.message}`;
      throw new ActorError('ACTOR_BIND_FAILED', why, {
        details: { host: this.#host, port: this.#port },
        cause,
      });
    }
    this.#server = server;
  }

  async stop(): Promise<void> {
    const server = this.#server;
    this.#server = undefined;
    if (server === undefined) return;
    const closed = new Promise((resolve) => server.close(resolve));
    server.closeAllConnections();
    await closed;
  }

  inspect(): Readonly<Record<string, string | number | boolean>> {
    const { url } = this;
    return url === undefined ? {} : { url };
  }

  async #serve(serving: Serving, request: IncomingMessage, response: ServerResponse): Promise<void> {
    const answer = await this.#answer(serving, request).catch((error: unknown) =>
      text(500, `${messageOf(error)}\n`),
    );
    const { status, type, body, policy: allowed = "default-src 'none'" } = answer;
    response.writeHead(status, {
      'content-type': `${type}; charset=utf-8`,
      'content-length': Buffer.byteLength(body),
      'cache-control': 'no-store',
      'x-content-type-options': 'nosniff',
      'content-security-policy': allowed,
    });
    response.end(request.method === 'HEAD' ? undefined : body);
  }

  async #answer(serving: Serving, request: IncomingMessage): Promise<Answer> {
    const { node, looks, access, logger, taken } = serving;
    const [path, query] = (request.url ?? '/').split('?');
    const method = request.method === 'HEAD' ? 'GET' : request.method;
    const name = `${method} ${path}`;
    if (name === 'GET /health/live') return health(serving, request, 'live');
    if (name === 'GET /health/ready') return health(serving, request, 'ready');
    // The page holds nothing of the cluster, and asks for the token itself.
    if (name === 'GET /' && access.asksForProof) return thePage;
    const route = routes[name] ?? (method === 'GET' ? notFound : undefined);
    if (route === undefined)
      return text(
        405,
        'Only GET and HEAD, and POST for /leave, /settings, /cluster/settings and the questions of /console.\n',
      );
    const verdict = await access.check(request.headers, route.needs);
    if ('refusal' in verdict) return verdict.refusal;
    if (name === 'GET /') return thePage;
    const { subject } = verdict;
    const { metrics } = this.#options;
    const isDevelopment = this.#development !== undefined;
    const call = {
      node,
      looks,
      metrics,
      request,
      logger,
      isDevelopment,
      taken,
      user: verdict,
      query: new URLSearchParams(query),
    };
    if (route.needs !== 'change') return route.answer(call);
    // Before, too: a change may take long, and outlast the process.
    logger.info({ subject, route: name }, 'an operator asks for a change');
    let status = 500;
    try {
      const answer = await route.answer(call);
      status = answer.status;
      return answer;
    } finally {
      logger.info({ subject, route: name, status }, `the change ${status < 300 ? 'is made' : 'has failed'}`);
    }
  }
}

/** Resolves with the reason why it can't. */
function listen(server: Server, host: string, port: number): Promise<Error | undefined> {
  return new Promise((resolve) => {
    const listens = (): void => resolve(undefined);
    server.once('listening', listens).once('error', (error) => {
      server.off('listening', listens);
      resolve(error);
    });
    // Else all workers of `node:cluster` would share one port, and whoever asks would reach any of them.
    // Without a host it is every address that the machine has: `::` alone fails where there is no IPv6.
    server.listen({ port, host: host === '::' ? undefined : host, exclusive: true });
  });
}

const thePage: Answer = { status: 200, type: 'text/html', body: page, policy };

async function health(
  { node, access }: Serving,
  { headers }: IncomingMessage,
  check: 'live' | 'ready',
): Promise<Answer> {
  // A probe shows no credentials, and must not wait for `authenticate`.
  const isProbe = access.asksForProof && headers.authorization === undefined && headers.cookie === undefined;
  const maySee = !isProbe && 'subject' in (await access.check(headers, 'see'));
  const { live, ready, reasons, warnings } = node.health();
  // The reasons name nodes and errors.
  const body = maySee ? { live, ready, reasons, warnings } : { live, ready };
  return json(body[check] ? 200 : 503, body);
}
