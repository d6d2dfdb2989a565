// Answers over HTTP: JSON, errors with their status, and server-sent events.

import { once } from 'node:events';
import type { ServerResponse } from 'node:http';
import type { Failure } from '@actor/client/wire';

/** Of errors that are the caller's own doing. The same codes from inside the cluster are not. */
const statuses: Readonly<Record<string, number | undefined>> = {
  ACTOR_PAYLOAD_INVALID: 400,
  ACTOR_UNAUTHENTICATED: 401,
  ACTOR_FORBIDDEN: 403,
  ACTOR_UNKNOWN_MESSAGE: 404,
  ACTOR_BAD_FRAME: 405,
  ACTOR_FRAME_TOO_LARGE: 413,
  ACTOR_SEND_QUEUE_FULL: 429,
};

export function statusOf({ code, message, outcome, retryable }: Failure): number {
  if (code === 'ACTOR_REFUSED') return 422;
  if (code === 'ACTOR_ASK_TIMEOUT') return 504;
  const own =
    message === undefined || (retryable && code === 'ACTOR_UNAUTHENTICATED') ? undefined : statuses[code];
  // Some HTTP libraries repeat a request after 503 by themselves, so that status is for what has not run.
  return own ?? (retryable ? (outcome === 'none' ? 503 : 502) : 500);
}

const always = { 'cache-control': 'no-store', 'x-content-type-options': 'nosniff' };

/** Node reads a body that nobody wants to its end. A longer one closes the connection instead, though its sender may then miss the answer. */
const unwantedMaxBytes = 1_048_576;

/** Without `json`, there is no body. */
export function answer(response: ServerResponse, status: number, json?: string): void {
  const { complete, headers } = response.req;
  const isLong = 'transfer-encoding' in headers || Number(headers['content-length']) > unwantedMaxBytes;
  if (!complete && isLong) response.shouldKeepAlive = false;
  if (json === undefined) return void response.writeHead(status, always).end();
  const length = Buffer.byteLength(json);
  response
    .writeHead(status, { ...always, 'content-type': 'application/json', 'content-length': length })
    .end(json);
}

/** As an event, where events have begun. */
export function answerFailure(response: ServerResponse, failure: Failure): void {
  const json = JSON.stringify(failure);
  if (response.headersSent) return endEvents(response, 'error', json);
  const status = statusOf(failure);
  if (status === 401) response.setHeader('www-authenticate', 'Bearer');
  if (status === 405) response.setHeader('allow', 'POST');
  if (status === 429 || status === 503) response.setHeader('retry-after', '1');
  answer(response, status, json);
}

/** Resolves when the answer has left this process. The signal cuts a client that does not read it. */
export async function sent(response: ServerResponse, signal: AbortSignal): Promise<void> {
  if (response.writableFinished || response.destroyed) return;
  await once(response, 'close', { signal }).catch(() => response.destroy());
}

export function beginEvents(response: ServerResponse): void {
  // A drain ends the stream, and its client is to come back at another node.
  response.shouldKeepAlive = false;
  // Proxies and middleware would hold events back, to buffer or compress them.
  const unbuffered = { 'cache-control': 'no-store, no-transform', 'x-accel-buffering': 'no' };
  response.writeHead(200, { ...always, ...unbuffered, 'content-type': 'text/event-stream' }).flushHeaders();
}

/** Resolves when the client can take the next one. @throws the reason of the signal */
export async function sendEvent(response: ServerResponse, json: string, signal: AbortSignal): Promise<void> {
  if (response.write(`data: ${json}\n\n`)) return;
  await once(response, 'drain', { signal }).catch(() => {});
  signal.throwIfAborted();
}

/** A comment, so that proxies don't take the stream for idle. */
export function sendBeat(response: ServerResponse): void {
  if (response.headersSent && !response.writableNeedDrain) response.write(':\n\n');
}

export function endEvents(response: ServerResponse, event: 'end' | 'error', json = 'null'): void {
  // A client that does not read would keep its socket, and what waits in it.
  if (event === 'error' && response.writableNeedDrain) response.destroy();
  else response.end(`event: ${event}\ndata: ${json}\n\n`);
}
