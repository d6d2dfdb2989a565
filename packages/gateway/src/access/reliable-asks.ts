// Derives the key of a reliable ask, and detects an unsuitable receiver, for both WebSocket and HTTP calls.

import { shortHash, toSortedJson, toWire, wireFormat, withPayloadFingerprint } from '@actor/core/internal';
import { type ActorError, isActorError } from '@actor/core';
import type { ValidatedPayload } from './payload.ts';

/**
 * A gateway whose process has stood still for this long drops the calls that wait in its sockets. Their clients may have
 * repeated them through another gateway, and their generated keys may have expired since.
 */
export const stallMaxMs = 120_000;

/** An undefined field doesn't change a fingerprint, which is a stored format. */
const fingerprintFormat = wireFormat(undefined, true);

/**
 * Returns the key with which the receiver compares repeats by what the client sent. The payload that it receives is
 * the schema's output, which may have a default that differs each time.
 */
export function toFingerprintedKey(deduplicationKey: string, { input }: ValidatedPayload): string {
  const fingerprint = shortHash(toSortedJson([toWire(input, fingerprintFormat)]));
  return withPayloadFingerprint(deduplicationKey, fingerprint);
}

/** Returns true if the receiver rejected a reliable ask because it is not `durable()`. */
export const isNotDurableError = (error: unknown): error is ActorError =>
  isActorError(error, 'ACTOR_CONFIG_INVALID') && error.details['path'] === 'durable';
