// Time limits for messages that wait for an entity whose `deleteAt` deadline has passed, until the entity is
// either deleted or given a new deadline. The same limits apply to an active entity and to one whose state
// has only been loaded.

import { ActorError } from '@actor/core';
import type { Envelope } from '@actor/core/internal';
import type { ExpiryVerdict } from './expiry-rule.ts';

/**
 * How long asks wait for an idle entity past its `deleteAt` to be deleted or renewed, before they are
 * rejected.
 */
const askWaitMaxMs = 60_000;
/**
 * How long a tell waits for an entity whose `deleteAt` has passed to be deleted or given a new deadline. The
 * sender of a tell can't retry it, so this limit is long. It outlasts all retries of a failing reminder,
 * whose handler might still extend the deadline.
 */
const tellWaitMaxMs = 3_600_000;

/**
 * Returns the delay before an entity's expiry is checked again. The delay grows with the time already waited.
 */
export const expiryPollDelayMs = (waitedMs: number): number => Math.min(500, Math.max(5, waitedMs / 2));

export const isTell = ({ reply }: Envelope): boolean => reply === undefined;

/**
 * Returns true if the messages that wait for an entity's expiry decision should be rejected now. With a
 * skewed clock or a failing reminder they are rejected immediately, because a short wait won't fix either.
 */
export const isRejectionDue = (verdict: ExpiryVerdict, waitedMs: number): boolean =>
  verdict === 'clock-skewed' || verdict === 'reminder-stuck' || waitedMs > askWaitMaxMs;

/**
 * Returns true if a tell may keep waiting to learn whether its expired entity is deleted, although the
 * waiting asks have been rejected.
 *
 * @param mayPrecedeDeletion - true if a `delete(id)` may have been sent after the tell. The tell must then
 * not wait, or it would recreate the deleted entity.
 */
export const canTellKeepWaiting = (waitedMs: number, mayPrecedeDeletion: boolean): boolean =>
  !mayPrecedeDeletion && waitedMs <= tellWaitMaxMs;

const undecidedReasons: Partial<Record<ExpiryVerdict, string>> = {
  'clock-skewed': 'the clock of its node is far from the clocks of the other nodes. Synchronize the clocks',
  'reminder-stuck':
    'an earlier reminder, which may renew it, keeps failing or has no handler. See "work list --failed", and retry or discard the reminder',
};

export function undecidedExpiryError(verdict: ExpiryVerdict): ActorError {
  const why =
    undecidedReasons[verdict] ??
    'its node is still waiting for an earlier reminder or outbox message, another node or the store. Try again';
  return new ActorError(
    'ACTOR_SHARD_MOVING',
    `The entity is past its deleteAt, but can't be deleted yet: ${why}.`,
  );
}
