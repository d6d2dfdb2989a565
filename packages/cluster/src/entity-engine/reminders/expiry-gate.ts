// Holds back messages that reach an active entity after its `deleteAt` deadline. The entity first handles the
// messages that arrived in time, which may move the deadline. It is then either deleted or kept, and the held
// messages are released. So a late message never sees an expired state, unless the entity has stashed a
// message that arrived in time. An outbox message counts as arrived from the time at which it was sent.
//
// The deletion is triggered by an expiry check: a `$delete` message that waits in the mailbox like any other,
// so it never runs during a handler.

import type { ActorError, Runtime } from '@actor/core';
import { type Envelope, isDeletion } from '@actor/core/internal';
import { pause } from '@actor/core/plugin';
import { Delivery } from './delivery.ts';
import type { EntityExpiry } from './entity-expiry.ts';
import { arrivalTimeOf, recordArrival } from './arrivals.ts';
import {
  isRejectionDue,
  isTell,
  canTellKeepWaiting,
  expiryPollDelayMs,
  undecidedExpiryError,
} from './expiry-waits.ts';

/** The active entity to which an {@link ExpiryGate} passes messages. */
export interface GatedEntity {
  readonly runtime: Runtime;
  /** Returns true if a handler is running or a message is waiting in the mailbox. */
  readonly isHandling: () => boolean;
  readonly isEnding: () => boolean;
  /** Resolves with true if an outbox message that was sent before the deadline may still be in a queue. */
  readonly mayHaveEarlierMessage: () => Promise<boolean>;
  readonly send: (envelope: Envelope) => void;
  readonly refuse: (envelope: Envelope, why: unknown) => void;
}

/**
 * Deletes the entity if `condition` still holds at the time of the write. Resolves with true if the entity
 * was deleted.
 */
export type ConditionalDelete = (condition: () => boolean) => Promise<boolean>;

/**
 * How long the deletion of an expired entity is postponed if the entity has stashed messages. Late messages
 * are delivered during that time, because only a new message can make the entity unstash them.
 */
const stashGracePeriodMs = 60_000;

export const isExpiryCheck = ({ method, reply }: Envelope): boolean =>
  reply instanceof Delivery && isDeletion(method);

const isOutboxMessage = ({ reply }: Envelope): boolean => reply?.kind === 'ask' && reply.isQueued === true;

export class ExpiryGate {
  readonly #expiry: EntityExpiry;
  readonly #entity: GatedEntity;
  readonly #heldMessages: Envelope[] = [];
  #isAwaitingExpiryDecision = false;
  /**
   * The queued expiry checks (`$delete` messages) that are still allowed to delete the entity, each with the
   * deadline that it checks. The map is cleared when a message that arrived before the deadline is queued
   * behind them, because that message must be handled before any deletion.
   */
  #validExpiryChecks: WeakMap<Delivery, number | undefined> | undefined;
  #stashGracePeriod: { readonly deadlineMs: number | undefined; readonly untilMs: number } | undefined;

  constructor(expiry: EntityExpiry, entity: GatedEntity) {
    this.#expiry = expiry;
    this.#entity = entity;
  }

  get heldMessageCount(): number {
    return this.#heldMessages.length;
  }

  /**
   * True if stashed messages have delayed the deletion. The entity must then stay active, or each of its next
   * activations would stash its outbox messages again and start another grace period.
   */
  get hasDelayedForStash(): boolean {
    const stash = this.#stashGracePeriod;
    return stash !== undefined && stash.deadlineMs === this.#expiry.deadlineMs;
  }

  /**
   * Sends the message to the entity. A message that arrived after the deadline is held until the entity has
   * been deleted or its deadline has moved.
   */
  sendOrHold(envelope: Envelope): void {
    const expiry = this.#expiry;
    if (envelope.reply instanceof Delivery && isDeletion(envelope.method))
      (this.#validExpiryChecks ??= new WeakMap()).set(envelope.reply, expiry.deadlineMs);
    else if (expiry.isOnTime(envelope, arrivalTimeOf(envelope))) this.#validExpiryChecks = undefined;
    else if (this.#heldMessages.length > 0 || !this.#acceptsLateMessages()) {
      recordArrival(envelope, this.#entity.runtime.monotonicMs());
      this.#heldMessages.push(envelope);
      if (!this.#isAwaitingExpiryDecision) void this.#holdMessagesUntilExpiryDecided();
      return;
    }
    this.#entity.send(envelope);
  }

  /**
   * Runs an expiry check that has reached the front of the mailbox, and deletes the entity if it has expired.
   * Resolves with true if the entity was deleted.
   */
  async runExpiryCheck(reply: Delivery, hasStash: boolean, deleteIf: ConditionalDelete): Promise<boolean> {
    const expiry = this.#expiry;
    reply.stage = 'started';
    const isExpired = (): boolean =>
      this.#validExpiryChecks?.has(reply) === true &&
      this.#validExpiryChecks.get(reply) === expiry.deadlineMs &&
      expiry.decideExpiry() === 'expired';
    if (!isExpired()) return false;
    if (hasStash && !this.hasDelayedForStash)
      this.#stashGracePeriod = {
        deadlineMs: expiry.deadlineMs,
        untilMs: this.#entity.runtime.monotonicMs() + stashGracePeriodMs,
      };
    if (hasStash && this.#isInStashGracePeriod()) return false;
    if (!(await this.#entity.mayHaveEarlierMessage())) return deleteIf(isExpired);
    this.#returnHeldOutboxMessages();
    return false;
  }

  /**
   * Leaves the late outbox messages in their queues, without using up an attempt. The inbox would otherwise
   * wait for them, and never deliver the earlier message that they are waiting for.
   */
  #returnHeldOutboxMessages(): void {
    for (const envelope of this.takeHeldMessages())
      if (isOutboxMessage(envelope)) this.#entity.refuse(envelope, undecidedExpiryError('undecided'));
      else this.#heldMessages.push(envelope);
  }

  /** Removes and returns the held messages. */
  takeHeldMessages(): readonly Envelope[] {
    return this.#heldMessages.splice(0);
  }

  #acceptsLateMessages(): boolean {
    return (
      this.#expiry.decideExpiry() === 'alive' ||
      this.#isInStashGracePeriod() ||
      this.#expiry.hasStashedReminder
    );
  }

  #isInStashGracePeriod(): boolean {
    const stash = this.#stashGracePeriod;
    if (stash === undefined || stash.deadlineMs !== this.#expiry.deadlineMs) return false;
    return this.#entity.runtime.monotonicMs() < stash.untilMs;
  }

  async #holdMessagesUntilExpiryDecided(): Promise<void> {
    const { runtime, isEnding, isHandling, send } = this.#entity;
    this.#isAwaitingExpiryDecision = true;
    const startMs = runtime.monotonicMs();
    let busyMs = startMs;
    // Messages that are still held when the entity stops are resent to its next activation.
    const isWanted = (): boolean => this.#heldMessages.length > 0 && !isEnding();
    while (isWanted()) {
      const verdict = this.#expiry.decideExpiry();
      if (isHandling()) busyMs = runtime.monotonicMs();
      if (this.#acceptsLateMessages()) {
        for (const envelope of this.takeHeldMessages()) send(envelope);
        continue;
      }
      if (isRejectionDue(verdict, runtime.monotonicMs() - busyMs))
        this.#rejectHeldMessages(undecidedExpiryError(verdict));
      if (verdict === 'expired' && isWanted()) {
        const failure = await this.#expiry.sendExpiryCheck();
        if (isWanted() && failure?.code.startsWith('ACTOR_STORAGE_') === true)
          this.#rejectHeldMessages(failure);
      }
      if (isWanted() && !this.#acceptsLateMessages())
        await pause(runtime, expiryPollDelayMs(runtime.monotonicMs() - startMs));
    }
    this.#isAwaitingExpiryDecision = false;
  }

  /**
   * Rejects the asks that are waiting for the entity to be deleted or renewed. Waiting tells have a longer
   * time limit, and are rejected only once that has passed too.
   */
  #rejectHeldMessages(why: ActorError): void {
    const { runtime, send, refuse } = this.#entity;
    const held = this.takeHeldMessages();
    const lastDeletion = held.findLastIndex(({ method }) => isDeletion(method));
    const nowMs = runtime.monotonicMs();
    for (const [at, envelope] of held.entries()) {
      const waitedMs = nowMs - (arrivalTimeOf(envelope) ?? -Infinity);
      // Pass an explicit `delete(id)` on to the entity. It is valid whether or not the entity has expired.
      if (isDeletion(envelope.method)) send(envelope);
      else if (isTell(envelope) && canTellKeepWaiting(waitedMs, at < lastDeletion))
        this.#heldMessages.push(envelope);
      else refuse(envelope, why);
    }
  }
}
