// The public API of the gateway: exposing protocols and topics, attaching to an HTTP server, and starting and
// stopping with the node.

import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import type { NodePart, PartContext } from '@actor/cluster';
import {
  ActorError,
  type CapacityUsage,
  type LacksSchema,
  type Protocol,
  type Topic,
  type User,
} from '@actor/core';
import { attachEndpoint, refuseUpgrade, requireText } from '@actor/core/plugin';
import { type ActorExposure, Exposures, type TopicExposure } from './access/exposures.ts';
import { toFailure, shuttingDownError, unavailable } from './access/failures.ts';
import { TrustedProxies } from './access/remote-address.ts';
import { createContext, type GatewayNode } from './context.ts';
import { respondWithFailure } from './http/responses.ts';
import type { Route } from './http/requests.ts';
import { isServerClosing, onServerClose, serverOf } from './http/server-close.ts';
import { Sockets } from './http/sockets.ts';
import { type GatewayOptions, gatewayOptions, type Settings } from './options.ts';
import { GatewayService } from './service.ts';

/**
 * Creates a gateway. Clients can reach only the messages and topics that you expose.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID, which lists every invalid option.
 *
 * @example
 * const web = gateway({ authenticate: ({ token }) => verify(token) });
 * web.expose(Room, { messages: ['say'], to: ({ user, key }) => user.rooms.has(key) && rooms.get(key) });
 * web.attach(server);
 * await cluster.open(web);
 */
export function gateway<U extends User>(options: GatewayOptions<U>): Gateway<U> {
  return new Gateway(options);
}

const notOpenMessage = 'The gateway is not open: its node has stopped, or cluster.open() was not called.';

/**
 * Exposes actors and topics to clients over WebSocket and HTTP. Create it with {@link gateway}.
 * @example
 * const web = gateway({ authenticate }).expose(prices, { allow: () => true });
 * await cluster.open(web.attach(server));
 */
export class Gateway<U extends User = User> implements NodePart<GatewayNode> {
  readonly name = 'gateway';
  readonly #settings: Settings;
  readonly #exposures = new Exposures();
  readonly #proxies: TrustedProxies;
  #runningComponents: { readonly service: GatewayService; readonly sockets: Sockets } | undefined;

  /** Prefer the {@link gateway} function, which takes the same options. */
  constructor(options: GatewayOptions<U>) {
    const settings = gatewayOptions.read(options);
    this.#settings = { ...settings, path: settings.path.replace(/\/$/, '') };
    this.#proxies = new TrustedProxies(settings.trustedProxies);
  }

  /**
   * Lets clients send the listed messages of a protocol, or subscribe to a topic and to `<topic>/<key>`.
   * Clients refer to the protocol or topic by its name. If the actor has another schema for a message, that schema
   * receives the output of the exposed one.
   * @throws {@link ActorError} ACTOR_CONFIG_INVALID if the protocol has no such message, or if a view, a stream or
   * the topic has no schema. ACTOR_NAME_TAKEN if the name is already exposed.
   * @example
   * web.expose(Cart, { messages: ['add'], to: ({ user }) => carts.get(user.subject) });
   * web.expose(orders, { allow: ({ user, key }) => key === user.subject });
   */
  expose<T extends Topic<unknown, unknown>>(
    topic: T & (LacksSchema<T> extends true ? 'A topic needs a schema to be exposed.' : unknown),
    how: TopicExposure<U>,
  ): this;
  expose<P extends Protocol>(protocol: P, how: ActorExposure<P, U>): this;
  expose(what: Protocol | Topic<unknown>, how: unknown): this {
    this.#exposures.add(what, how);
    return this;
  }

  /**
   * Handles the WebSocket upgrades and HTTP requests under the gateway's path, before the server's own
   * listeners see them. When the server closes, its clients are asked to move to another node.
   *
   * With Fastify, pass an IP address as the `host` of `listen`. For `localhost`, Fastify may open a second server,
   * whose HTTP requests bypass the gateway. If a framework closes the server first, stop the node afterwards, as in
   * Fastify's `onClose` hook. Clients then have five seconds to move.
   * @example
   * web.attach(createServer().listen(8080));
   */
  attach(server: Pick<Server, 'emit' | 'on' | 'off' | 'listenerCount'>): this {
    onServerClose(server, this.#moveClientsOffClosingServers);
    attachEndpoint(server, {
      owns: (request) => this.#matchRoute(request) !== undefined,
      handle: (request, response) => this.handle(request, response),
      upgrade: (request, socket, head) => this.upgrade(request, socket, head),
    });
    return this;
  }

  /**
   * Handles an HTTP request. Use it instead of `attach` if requests must pass through middleware first.
   * Resolves to true after responding, or to false if the request is for another path.
   *
   * - Express and Nest: set `strict: false` on the JSON parser, or it rejects payloads such as `"hi"`.
   * - Fastify: call `handle(request.raw, reply.hijack().raw, request.body)`.
   * - Hono: call `handle(c.env.incoming, c.env.outgoing)`, and return `RESPONSE_ALREADY_SENT`.
   * @param body - The parsed JSON or the bytes of the body, if the framework has read it and doesn't store it
   * in `request.body` (Fastify, Hono).
   * @example
   * app.use(async (request, response, next) => {
   *   if (!(await web.handle(request, response))) next();
   * });
   */
  async handle(request: IncomingMessage, response: ServerResponse, body?: unknown): Promise<boolean> {
    const route = this.#matchRoute(request);
    if (route === undefined) return false;
    onServerClose(serverOf(request.socket), this.#moveClientsOffClosingServers);
    if (this.#runningComponents === undefined)
      respondWithFailure(response, toFailure(unavailable(notOpenMessage)));
    else await this.#runningComponents.service.requests.serve({ request, parsed: body }, response, route);
    return true;
  }

  /**
   * Handles the server's `upgrade` event, as an alternative to `attach`. Returns false if the request is for
   * another path.
   * @example
   * server.on('upgrade', (request, socket, head) => {
   *   if (!web.upgrade(request, socket, head)) socket.destroy();
   * });
   */
  upgrade(request: IncomingMessage, socket: Duplex, head: Buffer): boolean {
    if (this.#matchRoute(request) === undefined) return false;
    onServerClose(serverOf(socket), this.#moveClientsOffClosingServers);
    const headers = this.#proxies.withRemoteAddress(request.headers, request.socket.remoteAddress);
    const { service, sockets } = this.#runningComponents ?? {};
    let refusal =
      service === undefined ? unavailable(notOpenMessage) : service.checkAdmission(headers, socket);
    if (isServerClosing(socket)) refusal ??= shuttingDownError();
    if (refusal === undefined)
      sockets?.upgrade(request, socket, head, (one) => service?.accept(one, headers));
    else
      refuseUpgrade(socket, refusal.retryable ? '503 Service Unavailable' : '403 Forbidden', refusal.message);
    return true;
  }

  /**
   * Ends all sessions and requests of a user, on every gateway with the same name. Revoke the user's token
   * first, or their clients will reconnect on the next call.
   * @throws {@link ActorError} the error of the failed ask if another node's gateway doesn't reply, or
   * ACTOR_NODE_NOT_STARTED if this gateway is not open.
   * @example
   * await db.revokeTokens('ada');
   * await web.end('ada');
   */
  async end(subject: string): Promise<void> {
    requireText('subject', subject, 65_536);
    if (this.#runningComponents === undefined) throw new ActorError('ACTOR_NODE_NOT_STARTED', notOpenMessage);
    await this.#runningComponents.service.end(subject);
  }

  /**
   * Checks the credentials and permissions of one user again, on every gateway with the same name. It runs
   * `authenticate` as `recheckMs` does, and `to` and `allow` for the user's open streams and subscriptions. Once the
   * promise resolves, the sessions, streams and subscriptions that were denied receive no further values.
   * @throws {@link ActorError} if `authenticate` failed, or a gateway has not confirmed within 15 seconds. All other
   * gateways have finished by then, and it is safe to call again. ACTOR_NODE_NOT_STARTED if this gateway is not open.
   *
   * @example
   * await db.removeMember('lobby', 'ada');
   * await web.recheck('ada');
   */
  async recheck(subject: string): Promise<void> {
    requireText('subject', subject, 65_536);
    if (this.#runningComponents === undefined) throw new ActorError('ACTOR_NODE_NOT_STARTED', notOpenMessage);
    await this.#runningComponents.service.recheck(subject);
  }

  // The following methods implement `NodePart`. The node calls them; applications don't.

  readonly servesRequests = true;

  async start(node: GatewayNode, part: PartContext): Promise<void> {
    if (this.#runningComponents !== undefined)
      throw new ActorError(
        'ACTOR_CONFIG_INVALID',
        'This gateway is already open. Create a separate gateway for each node.',
      );
    const context = createContext(node, part, this.#settings);
    this.#runningComponents = {
      service: new GatewayService(context, this.#exposures),
      sockets: new Sockets(context),
    };
  }

  drain({ drainMs }: { readonly drainMs: number }): void {
    this.#runningComponents?.service.drain(drainMs);
  }

  async stop({
    deadlineMs,
    requestsDeadlineMs,
  }: {
    readonly deadlineMs: number;
    readonly requestsDeadlineMs?: number | undefined;
  }): Promise<void> {
    this.#runningComponents?.sockets.beginStop();
    await this.#runningComponents?.service.stop(deadlineMs, requestsDeadlineMs);
    this.#runningComponents?.sockets.stop();
    this.#runningComponents = undefined;
  }

  capacity(): readonly CapacityUsage[] {
    return this.#runningComponents?.service.capacity() ?? [];
  }

  inspect(): Readonly<Record<string, string | number>> {
    return { path: this.#settings.path, ...this.#runningComponents?.service.inspect() };
  }

  readonly #moveClientsOffClosingServers = (): void => {
    this.#runningComponents?.sockets.moveClientsOffClosingServers();
    this.#runningComponents?.service.requests.endStreamsOnClosingServers();
  };

  #matchRoute(request: IncomingMessage): Route | undefined {
    // Express strips a middleware's mount path from `url`.
    const url = (request as { readonly originalUrl?: string }).originalUrl ?? request.url ?? '';
    const { path } = this.#settings;
    const found = url.startsWith(path) ? /^(\/[^?]*)?(?:\?(.*))?$/s.exec(url.slice(path.length)) : null;
    return found === null ? undefined : { path: found[1] ?? '', query: found[2] ?? '' };
  }
}
