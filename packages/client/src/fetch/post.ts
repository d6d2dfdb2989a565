// Sends one HTTP request to a gateway, and decodes its response.

import { ActorError } from '@actor/core';
import { messageOf } from '@actor/core/plugin';
import { toActorError } from '../failure.ts';
import { platformFetch } from '../platform.ts';
import type { Failure } from '../wire/frames.ts';
import { fromWire, toWire } from '../wire/values.ts';
import type { FetchSettings } from './options.ts';

/** @throws {@link ActorError} ACTOR_NOT_SERIALIZABLE */
export function encodePayload(payload: unknown): string {
  try {
    return payload === undefined ? '' : JSON.stringify(toWire(payload));
  } catch (cause) {
    throw new ActorError('ACTOR_NOT_SERIALIZABLE', `The payload is not plain data: ${messageOf(cause)}.`, {
      cause,
    });
  }
}

/**
 * Returns the value in the gateway's response.
 * @throws {@link ActorError} the gateway's error, or ACTOR_LINK_LOST if no gateway has responded.
 */
export async function post(
  { fetch: send = platformFetch }: FetchSettings,
  url: string,
  { headers, ...init }: RequestInit & { readonly headers: Headers },
): Promise<unknown> {
  let status: number;
  let text: string;
  try {
    const response = await send(url, {
      ...init,
      method: 'POST',
      // A wrapper of `fetch` can spread a plain object.
      headers: Object.fromEntries(headers),
      ...(!headers.has('authorization') && { credentials: 'include' }),
    });
    [status, text] = [response.status, await response.text()];
  } catch (cause) {
    throw new ActorError('ACTOR_LINK_LOST', 'The request to the gateway failed.', { cause });
  }
  if (status === 204) return undefined;
  const decoded = decode(text);
  if (status === 200 && decoded) return decoded.value;
  if (isFailure(decoded?.value)) throw toActorError(decoded.value, decoded.value.details);
  throw new ActorError(
    'ACTOR_LINK_LOST',
    `The response with status ${status} is not from a gateway. Check the url and any proxy.`,
    {
      retryable: status >= 500 || status === 408 || status === 429,
      details: { status },
    },
  );
}

function decode(text: string): { readonly value: unknown } | undefined {
  try {
    return { value: fromWire(JSON.parse(text)) };
  } catch {
    return undefined;
  }
}

const isFailure = (body: unknown): body is Failure =>
  ['code', 'outcome', 'retryable'].every((field) => field in Object(body));
