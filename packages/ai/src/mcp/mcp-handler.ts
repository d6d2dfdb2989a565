// Serves MCP over HTTP. It has no sessions, so any node can handle any request, and the gateway makes every decision.

import type { IncomingMessage, ServerResponse } from 'node:http';
import { optionRules as rules, OptionTable } from '@actor/core/plugin';
import { createMcpHandler, McpServer } from '@modelcontextprotocol/server';
import { gatewayCaller, type HttpGateway } from './gateway-caller.ts';
import { registerTools } from './gateway-tools.ts';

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
 * `PROTOCOL_MESSAGE`, with the gateway's users, permissions, limits, refusals and idempotency keys. If a framework has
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
  return async (request, response) => {
    if (request.method !== 'POST') return void response.writeHead(405, { allow: 'POST' }).end();
    const call = callerFor(request);
    // The gateway checks the origin and the user before it looks for the message, so 404 means that both have passed.
    const check = await call({ method: 'POST', path: '/view/-/-' });
    const { status, headers, text } =
      check.status === 404 ? await call({ method: 'GET', path: '/openapi.json' }) : check;
    if (status !== 200) return void response.writeHead(status, headers).end(text);

    const { info } = JSON.parse(text) as { info: { title: string; version: string } };
    const capabilities = { tools: { listChanged: false } };
    const server = new McpServer({ name: info.title, version: info.version }, { capabilities });
    registerTools(server, text, call, timeoutMs);
    const handler = createMcpHandler(() => server, { maxSubscriptions: 0, maxRequestBodySize: 1_048_576 });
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
