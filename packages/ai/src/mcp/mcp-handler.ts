// Serves MCP over HTTP. It has no sessions, so any node can handle any request, and the gateway makes every decision.

import type { IncomingMessage, ServerResponse } from 'node:http';
import { optionRules as rules, OptionTable } from '@actor/core/plugin';
import { createMcpHandler } from '@modelcontextprotocol/server';
import { type GatewayCall, gatewayCaller, type GatewayReply, type HttpGateway } from './gateway-caller.ts';
import { GatewayTools } from './gateway-tools.ts';

/** The options of {@link mcpHandler}. */
export interface McpOptions {
  /**
   * The `path` option of the gateway.
   * @defaultValue '/actors'
   */
  readonly gatewayPath?: string | undefined;
  /**
   * The timeout of a tool call, in milliseconds. The gateway's `askMaxMs` limits it.
   * @defaultValue 30_000
   */
  readonly timeoutMs?: number | undefined;
}

const mcpOptions: OptionTable<McpOptions> = new OptionTable({
  gatewayPath: {
    rule: rules.that((path) => typeof path === 'string' && path.startsWith('/'), 'a path'),
    default: '/actors',
  },
  timeoutMs: { rule: rules.whole(1), default: 30_000 },
});

/**
 * Returns a request listener for an MCP server. Each ask, tell and view that the gateway exposes is a tool named
 * `PROTOCOL_MESSAGE`, with the gateway's origins, users, permissions, limits, refusals and idempotency keys. If a framework has
 * parsed the body, it must be in `request.body`.
 * @example
 * express().all('/mcp', mcpHandler(web));
 */
export function mcpHandler(
  web: HttpGateway,
  options?: McpOptions,
): (request: IncomingMessage & { body?: unknown }, response: ServerResponse) => Promise<void> {
  const { gatewayPath, timeoutMs } = mcpOptions.read(options);
  const callerFor = gatewayCaller(web, gatewayPath.replace(/\/$/, ''));
  let latest: { etag: string | undefined; tools: GatewayTools } | undefined;

  /** Builds the tools again only if the gateway has exposed more messages. Returns the gateway's reply if it fails. */
  async function loadTools(call: GatewayCall): Promise<GatewayTools | GatewayReply> {
    const known = latest;
    const headers = known?.etag === undefined ? {} : { 'if-none-match': known.etag };
    const reply = await call({ method: 'GET', path: '/openapi.json', headers });
    if (reply.status === 304 && known) return known.tools;
    if (reply.status !== 200) return reply;
    latest = { etag: reply.headers.etag, tools: new GatewayTools(reply.text) };
    return latest.tools;
  }

  return async (request, response) => {
    const call = callerFor(request);
    const relay = (reply: GatewayReply): void => {
      const headers = Object.entries(reply.headers).filter(([name]) => !corsHeader.test(name));
      response.writeHead(reply.status, Object.fromEntries(headers)).end(reply.text);
    };
    // The gateway checks the origin and the user before it looks for the message, so 404 means that both have passed.
    const check = await call({ method: request.method === 'POST' ? 'POST' : 'OPTIONS', path: '/view/-/-' });
    copyCorsHeaders(check, response);
    if (request.method !== 'POST' && request.method !== 'OPTIONS' && check.status === 204)
      return void response.writeHead(405, { allow: 'POST' }).end();
    const tools = check.status === 404 ? await loadTools(call) : check;
    if (!(tools instanceof GatewayTools)) return relay(tools);

    const handler = createMcpHandler(() => tools.serverFor(call, timeoutMs), {
      maxSubscriptions: 0,
      maxRequestBodySize: 1_048_576,
    });
    const init = {
      method: 'POST',
      headers: request.headers as Record<string, string>,
      duplex: 'half',
    } as const;
    const body = request.readableEnded ? JSON.stringify(request.body) : ReadableStream.from(request);
    const reply = await handler.fetch(new Request('http://localhost/', { ...init, body }));
    response.writeHead(reply.status, Object.fromEntries(reply.headers)).end(await reply.text());
  };
}

const corsHeader = /^(access-control-|vary$)/;

function copyCorsHeaders({ headers }: GatewayReply, response: ServerResponse): void {
  for (const [name, value = ''] of Object.entries(headers)) {
    if (name === 'vary') response.appendHeader(name, value);
    // A page's OAuth client reads the challenge of a 401.
    else if (name === 'access-control-expose-headers')
      response.setHeader(name, `${String(value)}, www-authenticate`);
    else if (corsHeader.test(name)) response.setHeader(name, value);
  }
}
