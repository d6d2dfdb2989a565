// The rules for GET requests, which is how a browser's `EventSource` opens a stream. Browsers and proxies
// repeat a GET request on their own, so it may only reach messages that have no side effects.

import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Failure } from '@actor/client/wire';
import type { Runtime } from '@actor/core';
import type { ExposedMessage } from '../access/exposures.ts';
import { badFrameError, invalidPayloadError } from '../access/failures.ts';
import { markCausedByLimit } from '../limits.ts';
import { endEventStream, startEventStream } from './responses.ts';

const reconnectDelayMinMs = 500;
const reconnectJitterMs = 1_500;

/** @throws {@link ActorError} ACTOR_BAD_FRAME, unless GET is allowed for the message. */
export function requireGetAllowed({ method, allowsGet }: ExposedMessage): void {
  if (allowsGet) return;
  throw badFrameError(
    `The stream "${method.name}" requires the POST method. If its handler has no side effects, list it in the allowGet option of expose().`,
  );
}

/**
 * Parses the `params` query parameter, which takes the place of the request body.
 * @throws {@link ActorError} ACTOR_PAYLOAD_INVALID
 */
export function readQueryPayload(query: URLSearchParams, maxBytes: number): unknown {
  const [text, ...others] = query.getAll('params');
  if (text === undefined) return undefined;
  if (others.length > 0) throw invalidPayloadError('Pass the query parameter "params" only once.');
  const bytes = Buffer.byteLength(text);
  if (bytes > maxBytes) {
    const reason = `The query parameter "params" is larger than ${maxBytes} bytes (frameMaxBytes): it has ${bytes}.`;
    throw markCausedByLimit('frameMaxBytes', invalidPayloadError(reason));
  }
  try {
    return JSON.parse(text);
  } catch {
    throw invalidPayloadError(
      'The query parameter "params" is not valid JSON. A string must be enclosed in double quotes.',
    );
  }
}

export const isEventSource = ({ method, headers }: IncomingMessage): boolean =>
  method === 'GET' && headers.accept === 'text/event-stream';

/**
 * Reports a retryable failure as an event, because an `EventSource` never reconnects after an error status.
 * The random delay spreads out the reconnects of many clients.
 */
export function askToReconnect(response: ServerResponse, failure: Failure, runtime: Runtime): void {
  if (!response.headersSent) startEventStream(response);
  response.write(`retry: ${Math.round(reconnectDelayMinMs + runtime.random() * reconnectJitterMs)}\n\n`);
  endEventStream(response, 'error', JSON.stringify(failure));
}
