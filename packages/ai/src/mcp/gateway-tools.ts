// Offers each ask, tell and view in a gateway's OpenAPI document as a tool.

import { createHash } from 'node:crypto';
import {
  type CallToolResult,
  McpServer,
  ProtocolError,
  ProtocolErrorCode,
  type Tool,
} from '@modelcontextprotocol/server';
import { z } from 'zod/v4';
import type { GatewayCall } from './gateway-caller.ts';

interface OpenApi {
  info: { title: string; version: string };
  paths: Record<
    string,
    { post: { summary: string; description?: string; requestBody?: { required: boolean } } }
  >;
  components: { schemas?: Record<string, object> };
}

const viewInput = z.strictObject({
  key: z
    .string()
    .refine((key) => !/\p{Surrogate}/u.test(key))
    .optional()
    .describe('Selects the entity, usually by its id.'),
  payload: z.unknown().optional(),
});
const callInput = viewInput.extend({
  idempotencyKey: z
    .string()
    .regex(/^[!-~]+$/)
    .optional()
    .describe('A new random value for each action. A retry with the same value takes effect once.'),
});

/** The tools of one version of a gateway's OpenAPI document. They don't depend on the user. */
export class GatewayTools {
  readonly #info: OpenApi['info'];
  readonly #routes = new Map<string, { path: string; input: typeof callInput }>();
  readonly #list: Tool[] = [];

  constructor(openApi: string) {
    const {
      info,
      paths,
      components: { schemas = {} },
    } = JSON.parse(openApi.replaceAll('"#/components/schemas/', '"#/$defs/')) as OpenApi;
    this.#info = info;
    const operations = Object.entries(paths).filter(([path]) => !path.startsWith('/stream/'));
    const nameOf = toolNames(operations.map(([path]) => path));
    for (const [path, { post }] of operations) {
      const [, kind, protocol, message] = path.split('/');
      const [name, input] = [nameOf(path), (kind === 'view' ? viewInput : callInput) as typeof callInput];
      // The payload's schema is only listed here. The gateway validates it.
      const { properties: { payload: _, ...properties } = {}, ...schema } = z.toJSONSchema(input);
      const payload = schemas[`${protocol}.${message}.payload`];
      const inputSchema = {
        ...schema,
        properties: { ...properties, ...(payload && { payload }) },
        required: post.requestBody?.required ? ['payload'] : [],
        $defs: definitionsOf(payload ?? {}, schemas),
      } as Tool['inputSchema'];
      const description = `${post.summary}\n${post.description ?? ''}`.trim();
      this.#list.push({ name, description, inputSchema, annotations: { readOnlyHint: kind === 'view' } });
      this.#routes.set(name, { path, input });
    }
  }

  /** Returns a server for one request, whose tools call the gateway as that request's client. */
  serverFor(call: GatewayCall, timeoutMs: number): McpServer {
    const mcp = new McpServer({ name: this.#info.title, version: this.#info.version });
    const { server } = mcp;
    server.registerCapabilities({ tools: { listChanged: false } });
    server.setRequestHandler('tools/list', () => ({ tools: this.#list }));
    server.setRequestHandler('tools/call', async ({ params }) => {
      const route = this.#routes.get(params.name);
      if (route === undefined)
        throw new ProtocolError(ProtocolErrorCode.InvalidParams, `Tool ${params.name} not found`);
      const { data, error } = route.input.safeParse(params.arguments ?? {});
      if (data === undefined) return resultOf(true, `Invalid arguments: ${z.prettifyError(error)}`);
      const { key = '', idempotencyKey, payload } = data;
      const headers = {
        'actor-key': encodeURIComponent(key),
        'actor-timeout-ms': String(timeoutMs),
        ...(idempotencyKey && { 'idempotency-key': idempotencyKey }),
      };
      const { status, text } = await call({ method: 'POST', path: route.path, headers, body: payload });
      return resultOf(status >= 300, text || 'null');
    });
    return mcp;
  }
}

const resultOf = (isError: boolean, text: string): CallToolResult => ({
  isError,
  content: [{ type: 'text', text }],
});

/**
 * Names the tool of each path. If two would share a name, both get a suffix, so that a client that remembers the
 * name can't call the wrong one.
 */
function toolNames(paths: readonly string[]): (path: string) => string {
  const plainName = (path: string) => path.split('/').slice(2).join('_');
  const counts = new Map<string, number>();
  for (const name of paths.map(plainName)) counts.set(name, (counts.get(name) ?? 0) + 1);
  return (path) =>
    counts.get(plainName(path)) === 1
      ? plainName(path)
      : `${plainName(path)}_${createHash('sha256').update(path).digest('hex').slice(0, 8)}`;
}

/** Returns the schemas to which a schema refers, directly or indirectly. */
function definitionsOf(
  schema: object,
  all: Record<string, object>,
  found: Record<string, object> = {},
): object {
  for (const [, name = ''] of JSON.stringify(schema).matchAll(/"#\/\$defs\/([\w.-]+)/g))
    if (all[name] && !found[name]) definitionsOf((found[name] = all[name]), all, found);
  return found;
}
