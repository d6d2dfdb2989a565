// Encodes what all attempts of a call over HTTP have in common: its route, its payload and its identity.

import { ActorError } from '@actor/core';
import { messageOf } from '@actor/core/plugin';
import type { CallTarget } from '../calls.ts';
import { invalidOption } from '../options.ts';
import { type ClientRuntime, generateKey } from '../platform.ts';
import { protocolVersion } from '../wire/frames.ts';
import { toWire } from '@actor/core/internal';

export interface FetchTarget extends CallTarget {
  readonly kind: 'ask' | 'read' | 'reliable';
}

/** @throws {@link ActorError} ACTOR_CONFIG_INVALID, ACTOR_NOT_SERIALIZABLE */
export function encodeCall(
  runtime: ClientRuntime,
  { kind, to, m, key: actorKey }: FetchTarget,
  payload: unknown,
  { key, timeoutMs }: { readonly key: string | undefined; readonly timeoutMs: number },
): { readonly route: string; readonly headers: Headers; readonly body: string } {
  const headers = new Headers({
    'actor-version': String(protocolVersion),
    'actor-key': encodeKey('key of a ref', actorKey ?? ''),
  });
  if (kind === 'reliable')
    headers.set('idempotency-key', encodeKey('key option', key === undefined ? generateKey(runtime) : key));
  // A browser or a proxy may send a request again by itself, so even a plain ask needs an identity.
  if (kind === 'ask') headers.set('actor-ask-id', generateKey(runtime));
  if (kind === 'ask' || (kind === 'reliable' && key === undefined))
    headers.set('actor-total-ms', String(timeoutMs));
  const route = [kind === 'read' ? 'view' : 'call', to, m].map(encodeURIComponent).join('/');
  return { route, headers, body: encodePayload(payload) };
}

function encodeKey(label: string, key: unknown): string {
  if (typeof key !== 'string') throw invalidOption(`The ${label} must be a string.`);
  if (/\p{Surrogate}/u.test(key))
    throw invalidOption(`The ${label} contains a lone surrogate, such as half of an emoji.`);
  return encodeURIComponent(key);
}

function encodePayload(payload: unknown): string {
  try {
    return payload === undefined ? '' : JSON.stringify(toWire(payload));
  } catch (cause) {
    throw new ActorError('ACTOR_NOT_SERIALIZABLE', `The payload is not plain data: ${messageOf(cause)}.`, {
      cause,
    });
  }
}
