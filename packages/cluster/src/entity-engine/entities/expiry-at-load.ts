// Checks the `deleteAt` deadline of an entity whose state has been loaded but whose actor has not started. An
// expired entity is deleted without running any of its code.

import type { Envelope } from '@actor/core/internal';
import { pause, storageError } from '@actor/core/plugin';
import type { EntityExpiry } from '../reminders/entity-expiry.ts';
import type { Activation } from './activation.ts';
import { arrivalTimeOf } from '../reminders/arrivals.ts';
import { isDeleteCall } from './deletions.ts';
import { type ConditionalDelete, isExpiryCheck } from '../reminders/expiry-gate.ts';
import {
  isRejectionDue,
  isTell,
  canTellKeepWaiting,
  expiryPollDelayMs,
  undecidedExpiryError,
} from '../reminders/expiry-waits.ts';
import type { TypeContext } from '../context/type-context.ts';

export interface ExpiryAtLoadOptions extends Pick<TypeContext, 'runtime' | 'localSystem'> {
  readonly activation: Activation;
  readonly expiry: EntityExpiry;
  readonly deleteIf: ConditionalDelete;
  readonly isNeeded: () => boolean;
}

/**
 * Deletes the entity if it has expired. Resolves with undefined if the entity should start, with `unneeded`
 * if its messages should be routed again, or with the error to reject them with.
 * @throws any error of the store during the deletion.
 */
export async function expireAtLoad(
  options: ExpiryAtLoadOptions,
): Promise<'unneeded' | { readonly fault: unknown } | undefined> {
  const { activation, expiry, deleteIf, isNeeded, runtime } = options;
  const isOnTime = (envelope: Envelope): boolean => expiry.isOnTime(envelope, arrivalTimeOf(envelope));
  const startMs = runtime.monotonicMs();
  while (isNeeded()) {
    let verdict = expiry.decideExpiry();
    if (verdict === 'expired' && !activation.hasWaitingMessage(isOnTime)) {
      if (await activation.mayHaveEarlierMessage()) verdict = 'undecided';
      if (!isNeeded()) break;
      // The entity must read its queues, because only that removes the earlier message.
      if (verdict === 'undecided' && activation.hasUnreadQueues) return undefined;
    }
    if (verdict !== 'alive' && activation.hasWaitingMessage(isOnTime)) return undefined;
    if (verdict === 'expired') {
      const isExpired = (): boolean =>
        expiry.decideExpiry() === 'expired' && !activation.hasWaitingMessage(isOnTime);
      await replyToExpiryChecks(options, () => deleteIf(isExpired));
      // Route the waiting messages again, whether or not the entity was deleted. If it was not, the next load
      // checks the deadline again.
      return 'unneeded';
    }
    if (
      activation.hasWaitingMessage(isExpiryCheck) &&
      !activation.hasWaitingMessage((envelope) => !isExpiryCheck(envelope))
    ) {
      await replyToExpiryChecks(options);
      return 'unneeded';
    }
    if (verdict === 'alive' || verdict === 'reminder-first') return undefined;
    const waitedMs = runtime.monotonicMs() - startMs;
    activation.loadError = undecidedExpiryError(verdict);
    if (isRejectionDue(verdict, waitedMs)) {
      const mayWait =
        activation.hasWaitingMessage(isTell) &&
        canTellKeepWaiting(waitedMs, activation.hasWaitingMessage(isDeleteCall));
      if (!mayWait) return { fault: activation.loadError };
      activation.rejectWaitingMessages((envelope) => !isTell(envelope), activation.loadError);
    }
    await pause(runtime, expiryPollDelayMs(waitedMs));
  }
  return 'unneeded';
}

/**
 * Runs `body`, and replies with its outcome to the waiting expiry checks, which the `deleteAt` timer has
 * sent. The timer keeps sending checks for as long as the deadline is stored.
 */
async function replyToExpiryChecks(
  { activation, localSystem }: ExpiryAtLoadOptions,
  body?: () => Promise<unknown>,
): Promise<void> {
  const replies = activation
    .takeMatchingWaiting(isExpiryCheck)
    .flatMap(({ reply }) => (reply?.kind === 'ask' ? reply : []));
  for (const reply of replies) {
    reply.stage = 'started';
    localSystem.handled();
  }
  try {
    await body?.();
  } catch (error) {
    for (const reply of replies) reply.reject(storageError(error, 'deleting an expired entity'));
    throw error;
  }
  for (const reply of replies) reply.resolve(undefined);
}
