// Generates an OpenAPI 3.1 document that describes the gateway's HTTP calls.

import type { RefusalSchemas, StandardSchema } from '@actor/core';
import { conform } from '@actor/core/plugin';
import type { ExposedMessage } from '../access/exposures.ts';
import { openApiOptions, type Settings } from '../options.ts';
import { type Json, schemaRef, SchemaRegistry } from './schemas.ts';

const failureSchema = {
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

const describeParameter = (name: string, location: string, type: string, description: string): Json => ({
  name,
  in: location,
  description,
  schema: { type },
});
const keyParameters = [
  describeParameter('key', 'query', 'string', 'Selects the actor, for example by the id of an entity.'),
  describeParameter(
    'actor-key',
    'header',
    'string',
    'An alternative to the `key` parameter that keeps the key out of access logs. It must be percent-encoded.',
  ),
];
const timeoutParameter = describeParameter(
  'actor-timeout-ms',
  'header',
  'integer',
  'The timeout in milliseconds. The default is 5000.',
);
const idempotencyKeyParameter = describeParameter(
  'idempotency-key',
  'header',
  'string',
  'Makes the request wait until the message is handled. Requests with the same key are handled only once.',
);
const askIdempotencyKeyParameter = describeParameter(
  'idempotency-key',
  'header',
  'string',
  "Makes the request safe to repeat. A user's requests with the same key are handled once, and get the same reply. The status is 400 if the key was used with another payload (ACTOR_KEY_REUSED), or if the receiver can't store replies. A start with another input is refused with WORKFLOW_ID_TAKEN instead while the run exists.",
);
const parameters = {
  ask: [...keyParameters, timeoutParameter, askIdempotencyKeyParameter],
  tell: [...keyParameters, timeoutParameter, idempotencyKeyParameter],
  stream: keyParameters,
  read: [...keyParameters, timeoutParameter],
};

const content = (schema: Json, type = 'application/json'): Json => ({ content: { [type]: { schema } } });

const failureResponse = (description: string): Json => ({ description, ...content(schemaRef('Failure')) });

const failureResponses = {
  400: failureResponse('The payload, the key or a header is invalid.'),
  401: failureResponse('The credentials are missing, rejected or expired.'),
  403: failureResponse('The user may not send this message with this key.'),
  429: failureResponse('The user has sent too many requests. The call did not run.'),
  default: failureResponse(
    'Any other error. A refusal has status 422. After a 503 the call did not run; after a 502 or 504 it may have run.',
  ),
};

const replyExpiredResponse = failureResponse(
  'A request with this idempotency key was handled, but its reply has expired.',
);

const eventStreamDescription =
  'Server-sent events. Each `data` field is a JSON value. The last event is `end`, or `error` with a Failure or a refusal.';

export function buildOpenApiDocument(
  messages: readonly ExposedMessage[],
  settings: Pick<Settings, 'path' | 'openApi'>,
): Json {
  const schemas = new SchemaRegistry();
  schemas.define('Failure', failureSchema);
  const paths = messages.flatMap((message) => {
    const { protocol, method } = message;
    const path = `/${method.kind === 'stream' ? 'stream' : 'call'}/${protocol.name}/${method.name}`;
    const describe = createDescriber(message, schemas);
    const post = describe(method.kind);
    const items: [string, Json][] = [[path, message.allowsGet ? withGet(post) : { post }]];
    if (method.view !== undefined)
      items.push([`/view/${protocol.name}/${method.name}`, withGet(describe('read'))]);
    return items;
  });
  const tags = [...new Set(messages.map(({ protocol }) => protocol))].map(({ name, description }) => ({
    name,
    description: description ?? `The messages of the protocol \`${name}\`.`,
  }));
  return {
    openapi: '3.1.0',
    info: openApiOptions.read(settings.openApi),
    servers: [{ url: settings.path }],
    security: [{ token: [] }],
    tags,
    paths: Object.fromEntries(paths),
    components: {
      ...(messages.length > 0 && { schemas: schemas.schemasByName }),
      securitySchemes: { token: { type: 'http', scheme: 'bearer' } },
    },
  };
}

interface Operation extends Json {
  readonly operationId: string;
  readonly parameters: readonly Json[];
  readonly requestBody: Json | undefined;
}

const withGet = (post: Operation): Json => ({ post, get: toGetOperation(post) });

/** Describes the GET form of a stream or view, in which a query parameter replaces the request body. */
function toGetOperation({ requestBody, ...post }: Operation): Json {
  const payload = requestBody === undefined ? [] : [{ name: 'params', in: 'query', ...requestBody }];
  return { ...post, operationId: `${post.operationId}.get`, parameters: [...post.parameters, ...payload] };
}

/** Registers the schemas of a message, and returns a function that describes one way to call it. */
function createDescriber(
  { protocol, method }: ExposedMessage,
  schemas: SchemaRegistry,
): (kind: keyof typeof parameters) => Operation {
  const { name, payload, reply } = method;
  const id = `${protocol.name}.${name}`;
  const { description, refusals = {} } = protocol.messages[name] ?? {};
  const [summary, ...rest] = (description ?? `${name} (${method.view === undefined ? method.kind : 'view'})`)
    .trim()
    .split('\n');
  const request = payload && schemas.add(payload, 'input', `${id}.payload`);
  const value = (reply && schemas.add(reply, 'output', `${id}.answer`)) ?? {};
  const replyDescription = schemas.descriptionOf(value);
  const refused = Object.keys(refusals).length > 0 && {
    422: refusalResponse(protocol.name, refusals, schemas),
  };
  const responsesOf = (kind: keyof typeof parameters): Json => ({
    ...(kind === 'read' && {
      200: { description: replyDescription ?? 'The current value.', ...content(value) },
    }),
    ...(kind === 'ask' && { 200: { description: replyDescription ?? 'The reply.', ...content(value) } }),
    ...(kind === 'stream' && {
      200: {
        description: replyDescription
          ? `${replyDescription}\n\n${eventStreamDescription}`
          : eventStreamDescription,
        ...content(value, 'text/event-stream'),
      },
    }),
    ...(kind !== 'stream' &&
      acceptsUndefined(reply) && { 204: { description: 'Success, with no content.' } }),
    ...(kind === 'ask' && { 410: replyExpiredResponse }),
    ...refused,
    ...failureResponses,
  });
  return (kind) => ({
    operationId: kind === 'read' ? `${id}.read` : id,
    summary: summary?.trim(),
    description: rest.join('\n').trim() || undefined,
    tags: [protocol.name],
    parameters: parameters[kind],
    requestBody: request && {
      description: schemas.descriptionOf(request),
      required: !acceptsUndefined(payload),
      ...content(request),
    },
    responses: responsesOf(kind),
  });
}

/**
 * Returns the OpenAPI description of the 422 response, with one schema for each refusal (an error that the
 * protocol declares). Generated clients distinguish the schemas by the `refusal` field.
 */
function refusalResponse(protocol: string, refusals: RefusalSchemas, schemas: SchemaRegistry): Json {
  const variants = Object.entries(refusals).map(([name, schema]) => {
    // Escape the refusal's name. It may be any string, but OpenAPI allows only a few characters in the name
    // of a schema component.
    const id = `${protocol}.refusals.${name.replace(/[^\w]/g, (char) => `-${char.charCodeAt(0)}-`)}`;
    const details = schema ? schemas.add(schema, 'output', `${id}.details`) : { type: 'object' };
    const variant = schemas.define(id, {
      type: 'object',
      description: schemas.descriptionOf(details),
      required: [...failureSchema.required, 'refusal', 'details'],
      properties: {
        ...failureSchema.properties,
        code: { type: 'string', const: 'ACTOR_REFUSED' },
        refusal: { type: 'string', const: name },
        details,
      },
    });
    return [name, variant] as const;
  });
  const oneOf = variants.map(([, variant]) => variant);
  const mapping = Object.fromEntries(variants.map(([name, { $ref }]) => [name, $ref]));
  const [only] = oneOf;
  return {
    description: 'The actor refused the call.',
    ...content(
      only && oneOf.length === 1 ? only : { oneOf, discriminator: { propertyName: 'refusal', mapping } },
    ),
  };
}

function acceptsUndefined(schema: StandardSchema | undefined): boolean {
  return schema === undefined || conform(schema, undefined).why === undefined;
}
