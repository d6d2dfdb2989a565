// Decides what happens to a queued message whose handler or write has failed.

import { type ActorError, type ActorErrorCode, storeFailureOf } from '@actor/core';
import { isOverloadedError } from '@actor/core/internal';

/**
 * The number of failed attempts after which an outbox message is given up. With the backoff between them, the
 * attempts span about 43 minutes.
 */
export const attemptsMax = 10;
const firstRetryDelayMs = 5_000;

/** Returns the delay after this number of failed attempts. */
export const retryDelayMs = (attempts: number): number => firstRetryDelayMs * 2 ** (attempts - 1);

/**
 * The error codes that mean that the receiver was temporarily unavailable, and not that the message itself is
 * faulty.
 */
const outageCodes: ReadonlySet<ActorErrorCode> = new Set([
  'ACTOR_LEASE_LOST',
  'ACTOR_MAILBOX_FULL',
  'ACTOR_NODE_STOPPED',
  'ACTOR_PROTOCOL_MISMATCH',
  'ACTOR_SHARD_MOVING',
  'ACTOR_STASH_FULL',
  'ACTOR_TERMINATED',
]);

/**
 * Returns true if a failed delivery uses up one of the outbox message's limited attempts. A failure caused by
 * an outage of the receiver or its store doesn't, so a message survives an outage of any length.
 * @param wasStarted - whether the handler had started
 */
export function countsAsAttempt(error: ActorError, wasStarted: boolean): boolean {
  if (!wasStarted) return error.code === 'ACTOR_UNKNOWN_MESSAGE' || error.code === 'ACTOR_PAYLOAD_INVALID';
  return !isOutage(error);
}

/** Returns true if the error says that the receiver or a store is temporarily unavailable. */
export function isOutage(error: ActorError): boolean {
  if (error.details['isValueTooLarge'] === true) return false;
  // The handler has asked an entity that is overloaded.
  if (isOverloadedError(error.cause)) return true;
  return outageCodes.has(error.code) || storeFailureOf(error) !== undefined;
}
