// The HTTP calls of a gateway as an OpenAPI 3.1 document.

import type { StandardSchema } from '@actor/core';
import { conform } from '@actor/core/plugin';
import type { ExposedMessage } from '../access/exposures.ts';
import { type Json, named, Schemas } from './schemas.ts';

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

export function openApi(messages: readonly ExposedMessage[], path: string): Json {
  const schemas = new Schemas({ Failure: failure });
  const paths = messages.map(({ protocol, method }) => {
    const { name, kind, payload, reply } = method;
    const id = `${protocol.name}.${name}`;
    const request = payload && schemas.add(payload, 'input', `${id}.payload`);
    const value = (reply && schemas.add(reply, 'output', `${id}.answer`)) ?? {};
    const events =
      'Server-sent events: `data` is a value as JSON. The last event is `end`, or `error` with a Failure.';
    const responses = {
      ...(kind === 'ask' && { 200: { description: 'The answer.', ...content(value) } }),
      ...(kind === 'stream' && { 200: { description: events, ...content(value, 'text/event-stream') } }),
      ...(kind !== 'stream' &&
        (reply === undefined || takesNothing(reply)) && { 204: { description: 'Done.' } }),
      default: {
        description:
          'An error. A refusal has the status 422. After 429 and 503 nothing has run; after 502 and 504 it may have.',
        ...content(named('Failure')),
      },
    };
    const post = {
      ...{ operationId: id, tags: [protocol.name], parameters: parameters[kind] },
      ...(request && { requestBody: { required: !takesNothing(payload), ...content(request) } }),
      responses,
    };
    return [`/${kind === 'stream' ? 'stream' : 'call'}/${protocol.name}/${name}`, { post }] as const;
  });
  return {
    ...{ openapi: '3.1.0', info: { title: 'Actors', version: '1' }, servers: [{ url: path }] },
    security: [{ token: [] }],
    paths: Object.fromEntries(paths),
    components: { schemas: schemas.all, securitySchemes: { token: { type: 'http', scheme: 'bearer' } } },
  };
}

function takesNothing(schema: StandardSchema | undefined): boolean {
  return schema === undefined || conform(schema, undefined).why === undefined;
}
