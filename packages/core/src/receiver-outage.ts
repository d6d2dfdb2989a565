// Detects whether a handler failed only because an actor that it sent to was unavailable or had no capacity. Such a
// failure ends with its cause, so the caller may retry, and a reminder or an outbox message uses no attempt.

import { type ActorError, type ActorErrorCode, isActorError } from './errors.ts';
import { findInCauses } from './store-failure.ts';

/** Why a receiver could not take a message. Each error that wraps the cause records it in `details.receiverOutage`. */
type ReceiverOutage = 'full' | 'unavailable';

const outagesByCode: Readonly<Partial<Record<ActorErrorCode, ReceiverOutage>>> = {
  ACTOR_MAILBOX_FULL: 'full',
  ACTOR_SEND_QUEUE_FULL: 'full',
  ACTOR_STASH_FULL: 'full',
  ACTOR_LEASE_LOST: 'unavailable',
  ACTOR_LINK_LOST: 'unavailable',
  ACTOR_NO_ROUTE: 'unavailable',
  ACTOR_SHARD_MOVING: 'unavailable',
};

/**
 * Returns the outage that caused an error, on this node or on another one, or undefined if there is none.
 * @experimental
 */
export const receiverOutageOf = (error: unknown): 'full' | 'unavailable' | undefined =>
  findInCauses(error, (one) => (isActorError(one) ? classifyErrorIgnoringCauses(one) : undefined));

function classifyErrorIgnoringCauses({ code, details, outcome }: ActorError): ReceiverOutage | undefined {
  // The details of a refusal belong to the application.
  if (code === 'ACTOR_REFUSED') return undefined;
  // A timeout counts only if the request never started. Otherwise the request itself may have made the handler hang.
  if (code === 'ACTOR_ASK_TIMEOUT' && outcome === 'none') return 'unavailable';
  const { receiverOutage } = details;
  return receiverOutage === 'full' || receiverOutage === 'unavailable' ? receiverOutage : outagesByCode[code];
}
