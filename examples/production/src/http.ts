// Connects HTTP to actors. Every request gets a response, and no bad request or failed call can crash the node.

import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http';
import { ActorError, type ActorErrorCode, isActorError } from '@actor/core';

export interface Reply {
  readonly status: number;
  readonly body: unknown;
}

const bodyMaxBytes = 100_000;

/** Returns a request listener that sends the reply of `answer` as JSON, or an error status if `answer` throws. */
export function answering(answer: (request: IncomingMessage) => Promise<Reply>): RequestListener {
  return (request, response) => void respond(answer, request, response);
}

async function respond(
  answer: (request: IncomingMessage) => Promise<Reply>,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  let status: number, text: string;
  try {
    const reply = await answer(request);
    [status, text] = [reply.status, JSON.stringify(reply.body)];
  } catch (error) {
    const reply = toErrorReply(error);
    if (reply.status === 500 && !response.destroyed) console.error(error);
    [status, text] = [reply.status, JSON.stringify(reply.body)];
  }
  response.writeHead(status, { 'content-type': 'application/json' }).end(text);
}

/**
 * Reads the request body as a string, and throws if it exceeds `bodyMaxBytes`. An oversized body is still read to the end
 * and discarded, so that the client receives the error response.
 */
export async function readBody(request: IncomingMessage): Promise<string> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of request as AsyncIterable<Buffer>) {
    bytes += chunk.length;
    if (bytes <= bodyMaxBytes) chunks.push(chunk);
  }
  if (bytes <= bodyMaxBytes) return Buffer.concat(chunks).toString();
  throw new ActorError(
    'ACTOR_FRAME_TOO_LARGE',
    `The request body exceeds the limit of ${bodyMaxBytes} bytes.`,
  );
}

const statuses: { readonly [Code in ActorErrorCode]?: number } = {
  ACTOR_CONFIG_INVALID: 400, // an invalid entity id
  ACTOR_PAYLOAD_INVALID: 400,
  ACTOR_REFUSED: 422,
  ACTOR_FRAME_TOO_LARGE: 413,
  ACTOR_NODE_NOT_STARTED: 503,
  ACTOR_NODE_STOPPED: 503,
  ACTOR_ASK_TIMEOUT: 504,
};

/** Converts an error to an HTTP reply. Its `outcome` tells the client whether the request may have taken effect. */
function toErrorReply(error: unknown): Reply {
  if (!isActorError(error)) return { status: 500, body: { code: 'INTERNAL', outcome: 'unknown' } };
  const { code, outcome, retryable, refusal } = error;
  const status = statuses[code] ?? (retryable ? 503 : 500);
  return { status, body: { code, outcome, refusal: refusal?.name } };
}
