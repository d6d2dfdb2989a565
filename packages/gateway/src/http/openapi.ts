// The HTTP calls of a gateway as an OpenAPI 3.1 document. Payloads and answers are described where their schemas offer JSON Schema, by the
// interface Standard JSON Schema; any other is "any value".

import type { StandardSchema } from '@actor/core';
import { conform } from '@actor/core/plugin';
import type { ExposedMessage } from '../access/exposures.ts';

type Json = Readonly<Record<string, unknown>>;
type Converters = Readonly<Partial<Record<'input' | 'output', (options: Json) => Json>>>;

const failure = {
  type: 'object',
  required: ['code', 'outcome', 'retryable'],
  properties: {
    code: { type: 'string' },
    outcome: { type: 'string', enum: ['none', 'unknown'] },
    retryable: { type: 'boolean' },
    message: { type: 'string' },
    refusal: { type: 'string' },
    details: { type: 'object', additionalProperties: true },
  },
};

const parameter = (name: string, place: string, type: string, description: string): Json => ({
  ...{ name, in: place, description },
  schema: { type },
});
const keys = [
  parameter('key', 'query', 'string', 'Which actor, such as the id of an entity.'),
  parameter('actor-key', 'header', 'string', 'The same, percent-encoded, for a key that no log should have.'),
];
const timeout = parameter('actor-timeout-ms', 'header', 'integer', 'How long to wait; 5000 by default.');
const once = parameter(
  'idempotency-key',
  'header',
  'string',
  'Waits until it is handled, once for each key.',
);
const parameters = { ask: [...keys, timeout], tell: [...keys, timeout, once], stream: keys };

const content = (schema: Json, type = 'application/json'): Json => ({ content: { [type]: { schema } } });
const named = (name: string): Json => ({ $ref: `#/components/schemas/${name}` });

export function openApi(messages: readonly ExposedMessage[], path: string): Json {
  const schemas: Record<string, Json> = { Failure: failure };
  const paths = messages.map(({ protocol, method }) => {
    const { name, kind, payload, reply } = method;
    const id = `${protocol.name}.${name}`;
    const request = payload && describe(payload, 'input', `${id}.payload`, schemas);
    const value = (reply && describe(reply, 'output', `${id}.answer`, schemas)) ?? {};
    const events =
      'Server-sent events: `data` is a value as JSON. The last event is `end`, or `error` with a Failure.';
    const responses = {
      ...(kind === 'ask' && { 200: { description: 'The answer.', ...content(value) } }),
      ...(kind === 'stream' && { 200: { description: events, ...content(value, 'text/event-stream') } }),
      ...(kind !== 'stream' &&
        (reply === undefined || takesNothing(reply)) && { 204: { description: 'Done.' } }),
      default: { description: 'An error. A refusal has the status 422.', ...content(named('Failure')) },
    };
    const post = {
      ...{ operationId: `${protocol.name}_${name}`, tags: [protocol.name], parameters: parameters[kind] },
      ...(request && { requestBody: { required: !takesNothing(payload), ...content(request) } }),
      responses,
    };
    return [`/${kind === 'stream' ? 'stream' : 'call'}/${protocol.name}/${name}`, { post }] as const;
  });
  return {
    ...{ openapi: '3.1.0', info: { title: 'Actors', version: '1' }, servers: [{ url: path }] },
    security: [{ token: [] }],
    paths: Object.fromEntries(paths),
    components: { schemas, securitySchemes: { token: { type: 'http', scheme: 'bearer' } } },
  };
}

function takesNothing(schema: StandardSchema | undefined): boolean {
  return schema === undefined || conform(schema, undefined).why === undefined;
}

/** Adds the schema and its definitions to `schemas`, and returns a reference to it. */
function describe(
  schema: StandardSchema,
  side: keyof Converters,
  name: string,
  schemas: Record<string, Json>,
): Json {
  let described: Json;
  try {
    const { jsonSchema } = schema['~standard'] as { readonly jsonSchema?: Converters };
    described = jsonSchema?.[side]?.({ target: 'draft-2020-12' }) ?? {};
  } catch {
    // It has a part that JSON Schema has no words for.
    described = {};
  }
  // References lead to the root of the schema, and to its definitions: in the document they are elsewhere.
  const moved = JSON.stringify(described, (key, value: unknown) =>
    key === '$ref' && typeof value === 'string' && value.startsWith('#')
      ? `#/components/schemas/${name}${value.slice(1).replace(/^\/\$defs\/([^/]*)/, (_, of: string) => `.${safe(of)}`)}`
      : value,
  );
  const { $schema: _, $defs = {}, ...root } = JSON.parse(moved) as Json;
  schemas[name] = root;
  for (const [of, definition] of Object.entries($defs as Record<string, Json>))
    schemas[`${name}.${safe(of)}`] = definition;
  return named(name);
}

const safe = (name: string): string => name.replace(/[^\w.-]/g, '_');
