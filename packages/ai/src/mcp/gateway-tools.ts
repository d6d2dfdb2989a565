// Registers a tool for each ask, tell and view in a gateway's OpenAPI document.

import type { McpServer } from '@modelcontextprotocol/server';
import { z } from 'zod/v4';
import type { GatewayCall } from './gateway-caller.ts';

interface OpenApi {
  paths: Record<
    string,
    { post: { summary: string; description?: string; requestBody?: { required: boolean } } }
  >;
  components: { schemas: Record<string, object> };
}

const viewInput = z.strictObject({
  key: z.string().optional().describe('Selects the entity, usually by its id.'),
  payload: z.unknown().optional(),
});
const callInput = viewInput.extend({
  idempotencyKey: z
    .string()
    .regex(/^[!-~]+$/)
    .optional()
    .describe('A new random value for each action. A retry with the same value takes effect once.'),
});

export function registerTools(
  server: McpServer,
  openApi: string,
  call: GatewayCall,
  timeoutMs: number,
): void {
  const { paths, components } = JSON.parse(
    openApi.replaceAll('"#/components/schemas/', '"#/$defs/'),
  ) as OpenApi;
  for (const [path, { post }] of Object.entries(paths)) {
    const [, kind, protocol, message] = path.split('/');
    if (kind === 'stream') continue;
    const input = (kind === 'view' ? viewInput : callInput) as typeof callInput;
    // The payload's schema is only listed here. The gateway validates it.
    const describe = () => {
      const { properties: { payload: _, ...properties } = {}, ...schema } = z.toJSONSchema(input);
      const payload = components.schemas[`${protocol}.${message}.payload`];
      const required = post.requestBody?.required ? ['payload'] : [];
      const $defs = definitionsOf(payload ?? {}, components.schemas);
      return { ...schema, properties: { ...properties, ...(payload && { payload }) }, required, $defs };
    };
    const tool = {
      description: `${post.summary}\n${post.description ?? ''}`.trim(),
      annotations: { readOnlyHint: kind === 'view' },
      inputSchema: {
        '~standard': { ...input['~standard'], jsonSchema: { input: describe, output: describe } },
      },
    };
    server.registerTool(`${protocol}_${message}`, tool, async ({ key = '', idempotencyKey, payload }) => {
      const headers = {
        'actor-key': encodeURIComponent(key),
        'actor-timeout-ms': String(timeoutMs),
        ...(idempotencyKey && { 'idempotency-key': idempotencyKey }),
      };
      const { status, text } = await call({ method: 'POST', path, headers, body: payload });
      return { isError: status >= 300, content: [{ type: 'text', text: text || 'null' }] };
    });
  }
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
