// Creates the errors for calls of a `durable()` entity whose handler has ended, but whose write has not succeeded.

import { toCallerError } from '../contract/caller-errors.ts';
import { ActorError, isActorError } from '../errors.ts';
import { storeDetails } from '../store-failure.ts';
import { messageOf } from '../thrown.ts';
import type { NotStored } from './group-commit.ts';

/** @param hasStatements - true if the handler has added database statements to the write */
export function notStoredError(
  address: string,
  method: string,
  notStored: NotStored,
  hasStatements: boolean,
): ActorError {
  if (notStored.kind === 'skipped') return skippedError(address);
  const { error } = notStored;
  const ofStore = storeDetails(error);
  const { store, isValueTooLarge } = ofStore;
  const isOfStore = store !== undefined || isActorError(error, 'ACTOR_LEASE_LOST');
  // The application's own statements and an oversized state fail the call, as an error of its handler would.
  if (isValueTooLarge === true || (hasStatements && !isOfStore)) return toCallerError(address, method, error);
  const why = `${address} failed to store "${method}": ${messageOf(error)}`;
  if (!isActorError(error))
    return new ActorError('ACTOR_STORAGE_IO', why, { details: { ...ofStore }, cause: error });
  const { code, outcome, retryable } = error;
  const details = { ...error.details, ...ofStore };
  return new ActorError(code, why, { details, outcome, retryable, cause: error });
}

/**
 * Returns the error for a handler that has thrown. It was rolled back, so a reliable call may repeat it after an outage.
 * @param changingCallCount - the number of the handler's calls that may have had an effect
 */
export function rolledBackError(
  address: string,
  method: string,
  cause: unknown,
  changingCallCount: number,
): ActorError {
  const error = toCallerError(address, method, cause);
  const { code, retryable, message, details } = error;
  if (code !== 'ACTOR_REMOTE' || !retryable) return error;
  if (details['isStoreOutage'] === true)
    return new ActorError('ACTOR_STORAGE_UNAVAILABLE', message, { details, cause });
  // The outcome is unknown after such a call. So the code stays ACTOR_REMOTE, which a reliable call doesn't retry.
  if (changingCallCount > 0) return error;
  // The handler has failed because another actor is full or unreachable. Callers retry the two codes
  // below. If that actor's own error code were passed on, a caller could conclude that this entity has moved.
  return details['receiverOutage'] === 'full'
    ? new ActorError('ACTOR_MAILBOX_FULL', message, {
        details: { ...details, isOverloaded: true },
        outcome: 'none',
        cause,
      })
    : new ActorError('ACTOR_NO_ROUTE', message, { details, outcome: 'none', cause });
}

export function skippedError(actor: string): ActorError {
  const why = `${actor} did not store the call, because an earlier write failed or the entity stopped. Retry the call.`;
  return new ActorError('ACTOR_SHARD_MOVING', why, { details: { actor }, outcome: 'none' });
}
