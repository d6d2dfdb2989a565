// Turns the error of a route into an HTTP response. It has its own entry point, so that a test of the routes doesn't
// load `.env`.

import { isActorError } from '@actor/core';
import { printError } from './print-error.ts';

/**
 * Returns the HTTP response for an error of a call to an actor or a workflow, or for one that carries its own, such as
 * Hono's `HTTPException`. Any other error is printed, and gets the status 500 without details. `serve` applies this
 * function to the errors that `routes` lets through, so call it only in a framework that catches errors itself.
 *
 * @example
 * hono.onError(errorResponse);
 */
export function errorResponse(error: unknown): Response {
  try {
    const response = describe(error);
    if (response !== undefined) return response;
    printError(error);
  } catch (failure) {
    // The details of a refusal may have no JSON form.
    printError(failure);
  }
  return new Response('Internal Server Error', { status: 500 });
}

const json = (status: number, body: object, headers: Record<string, string> = {}): Response =>
  Response.json(body, { status, headers });

function describe(error: unknown): Response | undefined {
  if (!isActorError(error)) {
    // The classes are not imported, because an application may install neither @actor/workflow nor Hono.
    const other = Object(error) as { name?: unknown; code?: unknown; getResponse?(): unknown };
    if (other.name === 'WorkflowError') return json(409, { code: other.code });
    const own = other.getResponse?.();
    return own instanceof Response ? own : undefined;
  }
  const { code, details, refusal, outcome, retryable } = error;
  if (refusal) return json(422, { code, refusal: refusal.name, details });
  if (code === 'ACTOR_PAYLOAD_INVALID') return json(400, { code, why: details?.['why'] });
  const isBadIdOrKey =
    code === 'ACTOR_CONFIG_INVALID' && ['id', 'key'].some((path) => path === details?.['path']);
  if (isBadIdOrKey || code === 'ACTOR_KEY_REUSED') return json(400, { code });
  if (code === 'ACTOR_REPLY_EXPIRED') return json(410, { code });
  // A stopped node can't retry, but the client's retry reaches another one.
  if (!retryable && code !== 'ACTOR_NODE_STOPPED') return undefined;
  // The outcome `none` means that a retry is safe. With `unknown`, the request may have been applied.
  return outcome === 'none'
    ? json(503, { code, outcome }, { 'retry-after': '1' })
    : json(504, { code, outcome });
}
