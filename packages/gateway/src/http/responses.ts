// Writes HTTP responses: JSON bodies, errors with their status codes, and server-sent events.

import { once } from 'node:events';
import type { ServerResponse } from 'node:http';
import type { Failure } from '@actor/client/wire';

/**
 * Maps the error codes with which the gateway rejects a client's request to 4xx statuses. The map doesn't
 * apply to an error that comes from an actor. Such an error is not the client's fault and gets a 5xx status,
 * even if it has one of these codes.
 */
const clientErrorStatuses: Readonly<Record<string, number | undefined>> = {
  ACTOR_PAYLOAD_INVALID: 400,
  ACTOR_PROTOCOL_MISMATCH: 400,
  ACTOR_UNAUTHENTICATED: 401,
  ACTOR_FORBIDDEN: 403,
  ACTOR_UNKNOWN_MESSAGE: 404,
  ACTOR_BAD_FRAME: 405,
  ACTOR_FRAME_TOO_LARGE: 413,
  ACTOR_SEND_QUEUE_FULL: 429,
};

export function toHttpStatus({ code, message, outcome, retryable }: Failure): number {
  if (code === 'ACTOR_REFUSED') return 422;
  // The IETF draft for Idempotency-Key suggests 422, but generated clients parse that response by its `refusal` field.
  if (code === 'ACTOR_KEY_REUSED') return 400;
  if (code === 'ACTOR_REPLY_EXPIRED') return 410;
  if (code === 'ACTOR_ASK_TIMEOUT') return 504;
  const clientStatus =
    message === undefined || (retryable && code === 'ACTOR_UNAUTHENTICATED')
      ? undefined
      : clientErrorStatuses[code];
  // Some HTTP libraries automatically retry after a 503, so that status is only used if the call did not run.
  return clientStatus ?? (retryable ? (outcome === 'none' ? 503 : 502) : 500);
}

const commonHeaders = { 'cache-control': 'no-store', 'x-content-type-options': 'nosniff' };

/**
 * The largest request body that is still read and discarded after an early response. If the body is larger,
 * the connection is closed instead, even though the client may then miss the response.
 */
const unreadBodyMaxBytes = 1_048_576;

/** Sends a response, with an empty body if `json` is undefined. */
export function respond(response: ServerResponse, status: number, json?: string): void {
  const { complete, headers } = response.req;
  const isLong = 'transfer-encoding' in headers || Number(headers['content-length']) > unreadBodyMaxBytes;
  if (!complete && isLong) response.shouldKeepAlive = false;
  if (json === undefined) return void response.writeHead(status, commonHeaders).end();
  const length = Buffer.byteLength(json);
  response
    .writeHead(status, { 'content-type': 'application/json', 'content-length': length, ...commonHeaders })
    .end(json);
}

/** Sends an error response, or an `error` event if an event stream has already started. */
export function respondWithFailure(response: ServerResponse, failure: Failure): void {
  const json = JSON.stringify(failure);
  if (response.headersSent) return endEventStream(response, 'error', json);
  const status = toHttpStatus(failure);
  if (status === 401) response.setHeader('www-authenticate', 'Bearer');
  if (status === 405) response.setHeader('allow', 'POST');
  if (status === 429 || status === 503) response.setHeader('retry-after', '1');
  respond(response, status, json);
}

/** Resolves when the response has been flushed, and rejects if the signal aborts first. */
export async function waitUntilFlushed(response: ServerResponse, signal: AbortSignal): Promise<void> {
  // A short response has usually reached the socket already, although Node.js 24 sets `writableFinished` only later.
  if ((response.writableEnded && response.writableLength === 0) || response.destroyed) return;
  await once(response, 'close', { signal });
}

export function startEventStream(response: ServerResponse): void {
  // Disable keep-alive, so that the client reconnects to another node when a drain ends the stream.
  response.shouldKeepAlive = false;
  // These headers stop proxies and middleware from buffering or compressing the events.
  const unbuffered = { 'cache-control': 'no-store, no-transform', 'x-accel-buffering': 'no' };
  response
    .writeHead(200, { ...commonHeaders, ...unbuffered, 'content-type': 'text/event-stream' })
    .flushHeaders();
}

/**
 * Sends a server-sent event, and resolves when the client can accept the next one.
 * @throws the abort reason of the signal.
 */
export async function sendEvent(response: ServerResponse, json: string, signal: AbortSignal): Promise<void> {
  if (response.write(`data: ${json}\n\n`)) return;
  await once(response, 'drain', { signal }).catch(() => {});
  signal.throwIfAborted();
}

/** Sends an SSE comment as a heartbeat, so that proxies don't close the stream as idle. */
export function sendHeartbeat(response: ServerResponse): void {
  if (response.headersSent && !response.writableNeedDrain) response.write(':\n\n');
}

export function endEventStream(response: ServerResponse, event: 'end' | 'error', json = 'null'): void {
  const text = `event: ${event}\ndata: ${json}\n\n`;
  // A closing server destroys the connection of an ended response as idle, even if it has buffered data.
  if (response.writableLength > 0) response.write(text, () => response.end());
  else response.end(text);
}
