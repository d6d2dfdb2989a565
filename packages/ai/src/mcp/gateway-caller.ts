// Calls a gateway over an HTTP connection in memory, with the headers and the address of the MCP client. Over loopback,
// `authenticate` and `trustedProxies` would take every client for this machine.

import { once } from 'node:events';
import { createServer, type IncomingMessage, request, type ServerResponse } from 'node:http';
import { duplexPair } from 'node:stream';
import { ActorError } from '@actor/core';

/** The part of a `Gateway` that serves HTTP. */
export interface HttpGateway {
  handle(request: IncomingMessage, response: ServerResponse): Promise<boolean>;
}

export type GatewayReply = { status: number; headers: IncomingMessage['headers']; text: string };

export type GatewayCall = (route: {
  method: 'GET' | 'OPTIONS' | 'POST';
  path: string;
  headers?: Record<string, string>;
  body?: unknown;
}) => Promise<GatewayReply>;

/** These headers describe the MCP request, and not its sender. */
const requestHeader =
  /^(content-|actor-|if-|(accept|connection|expect|idempotency-key|transfer-encoding|upgrade)$)/;

export function gatewayCaller(web: HttpGateway, base: string): (client: IncomingMessage) => GatewayCall {
  const server = createServer((incoming, response) => {
    void web.handle(incoming, response).then((isHandled) => isHandled || response.writeHead(421).end());
  });
  return ({ socket, headers: all }) =>
    async ({ method, path, headers, body }) => {
      const [near, far] = duplexPair();
      const { remoteAddress } = socket;
      server.emit(
        'connection',
        Object.assign(far, { remoteAddress }, 'encrypted' in socket && { encrypted: true }),
      );
      far.once('close', () => near.push(null));
      try {
        const credentials = Object.fromEntries(
          Object.entries(all).filter(([name]) => !requestHeader.test(name)),
        );
        const options = { method, path: base + path, headers: { ...credentials, ...headers } };
        const sent = request({ ...options, createConnection: () => near }).end(JSON.stringify(body));
        const [reply] = (await once(sent, 'response')) as [IncomingMessage];
        const text = (await reply.setEncoding('utf8').toArray()).join('');
        if (reply.statusCode !== 421)
          return { status: reply.statusCode ?? 500, headers: reply.headers, text };
        throw new ActorError(
          'ACTOR_CONFIG_INVALID',
          `The gateway is not at ${base}. Pass its path as gatewayPath.`,
        );
      } finally {
        near.destroy();
        far.destroy();
      }
    };
}
