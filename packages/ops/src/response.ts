// The HTTP responses of the admin endpoint, as plain data.

import { isActorError } from '@actor/core';

export interface AdminResponse {
  readonly status: number;
  readonly type: string;
  readonly body: string;
  /** A binary body, which is sent instead of `body`. */
  readonly stream?: AsyncIterable<Uint8Array> | undefined;
  /** The value of the `Content-Security-Policy` header. */
  readonly policy?: string;
}

export const jsonResponse = (status: number, value: unknown): AdminResponse => ({
  status,
  type: 'application/json',
  body: `${JSON.stringify(value)}\n`,
});

export const textResponse = (status: number, body: string): AdminResponse => ({
  status,
  type: 'text/plain',
  body,
});

/** Returns the response for an `ActorError` of the node, and rethrows any other error. */
export function errorResponse(error: unknown, hint = ''): AdminResponse {
  if (!isActorError(error)) throw error;
  return textResponse(error.code === 'ACTOR_CONFIG_INVALID' ? 400 : 503, `${error.message}${hint}\n`);
}
