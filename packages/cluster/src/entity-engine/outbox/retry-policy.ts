// Decides what happens to a queued message whose handler or write has failed.

import { type ActorError, type ActorErrorCode, storeFailureOf } from '@actor/core';
import { receiverOutageOf } from '@actor/core/internal';
import { backoffMs, type QueuedMessage } from '@actor/core/plugin';

/**
 * The number of failed attempts after which an outbox message is given up. With the backoff between them, the
 * attempts span about 43 minutes.
 */
export const attemptsMax = 10;
const firstRetryDelayMs = 5_000;

/** Returns the delay after this number of failed attempts. */
export const retryDelayMs = (attempts: number): number =>
  backoffMs({ minMs: firstRetryDelayMs, maxMs: Infinity }, attempts);

export const outageDelayMaxMs = 30_000;

/** Returns the delay after a handler has met an outage. It grows with the time that the message has waited. */
export const outageDelayMs = (waitedMs: number): number =>
  Math.min(outageDelayMaxMs, Math.max(firstRetryDelayMs, waitedMs));

/** Returns false while a message waits for its next attempt. */
export function isDue(
  { attempts, dueMs }: Pick<QueuedMessage, 'attempts' | 'dueMs'>,
  nowMs: number,
): boolean {
  // If the wait is far longer than any delay, a wrong clock has set the due time, so don't wait.
  return (
    dueMs === 0 || dueMs <= nowMs || dueMs - nowMs > 2 * Math.max(retryDelayMs(attempts), outageDelayMaxMs)
  );
}

/**
 * The error codes, besides those of `receiverOutageOf`, that mean that the receiver was temporarily unavailable, and not
 * that the message itself is faulty.
 */
const outageCodes: ReadonlySet<ActorErrorCode> = new Set([
  'ACTOR_NODE_STOPPED',
  'ACTOR_PROTOCOL_MISMATCH',
  'ACTOR_TERMINATED',
]);

/**
 * Returns true if a failed delivery uses up one of the outbox message's limited attempts. A failure caused by
 * an outage of the receiver, its store or an actor that it sends to doesn't, so a message survives an outage of any length.
 * @param wasStarted - whether the handler had started
 */
export function countsAsAttempt(error: ActorError, wasStarted: boolean): boolean {
  if (!wasStarted) return error.code === 'ACTOR_UNKNOWN_MESSAGE' || error.code === 'ACTOR_PAYLOAD_INVALID';
  return !isOutage(error);
}

/** Returns true if the error says that an actor or a store is temporarily unavailable. */
export function isOutage(error: ActorError): boolean {
  if (error.details['isValueTooLarge'] === true) return false;
  if (receiverOutageOf(error) !== undefined) return true;
  return outageCodes.has(error.code) || storeFailureOf(error) !== undefined;
}
