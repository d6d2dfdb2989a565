// Stands between a loaded entity and the messages that arrive after its deadline. It holds them until the entity has handled what arrived in
// time, and is then either deleted or renewed. So a late message doesn't see an expired state, unless the entity has stashed a timely one.
//
// The deletion runs in the entity's turn: a check, which is a `$delete` message of the reminders, waits in the mailbox behind the others.

import { ActorError, type Runtime } from '@actor/core';
import { type Envelope, isDeletion, pause } from '@actor/core/plugin';
import { Delivery } from '../reminders/delivery.ts';
import type { ExpiryVerdict } from '../reminders/expiry-rule.ts';
import type { OwnExpiry } from '../reminders/own-expiry.ts';
import { arrivalOf, noteArrival } from './arrivals.ts';

/** The activation behind the gate. */
export interface GatedEntity {
  readonly runtime: Runtime;
  /** Whether a handler runs or a message waits in the mailbox. */
  readonly isHandling: () => boolean;
  readonly isEnding: () => boolean;
  readonly send: (envelope: Envelope) => void;
  readonly refuse: (envelope: Envelope, why: unknown) => void;
}

/** Deletes the entity if the condition holds at the write. Resolves with whether it did. */
export type ConditionalDelete = (condition: () => boolean) => Promise<boolean>;

/** How long asks wait for a decision about an idle entity before they are rejected. */
export const undecidedMaxMs = 60_000;
/** A tell has no caller who could retry it, so it waits longer: until after the last retry of a failing reminder. */
export const tellsWaitMaxMs = 3_600_000;
/** How long stashed messages postpone the deletion. Only a later message can release them, so the gate is open meanwhile. */
const stashMaxMs = 60_000;

/** Returns the pause before the next evaluation, which grows with the time already waited. */
export const pollMs = (waitedMs: number): number => Math.min(500, Math.max(5, waitedMs / 2));

export const isCheck = ({ method, reply }: Envelope): boolean =>
  reply instanceof Delivery && isDeletion(method);

export const isTell = ({ reply }: Envelope): boolean => reply === undefined;

/** Returns whether waiting a little longer can't bring a decision. */
export const isBlocked = (verdict: ExpiryVerdict): boolean =>
  verdict === 'clock-skewed' || verdict === 'reminder-stuck';

const reasons: Partial<Record<ExpiryVerdict, string>> = {
  'clock-skewed': 'the clock of its node is far from the clocks of the other nodes. Synchronize the clocks',
  'reminder-stuck':
    'an earlier reminder, which may renew it, keeps failing or has no handler. Fix the handler, or forget the reminder',
};

export function undecided(verdict: ExpiryVerdict): ActorError {
  const why =
    reasons[verdict] ??
    'its node is still waiting for an earlier reminder, another node or the store. Try again';
  return new ActorError(
    'ACTOR_SHARD_MOVING',
    `The entity is past its deleteAt, but can't be deleted yet: ${why}.`,
  );
}

export class ExpiryGate {
  readonly #expiry: OwnExpiry;
  readonly #entity: GatedEntity;
  readonly #held: Envelope[] = [];
  #isDeciding = false;
  /** The checks in the mailbox that have no timely message behind them, each with the deadline that it is for. */
  #checks: WeakMap<Delivery, number | undefined> | undefined;
  #stash: { readonly deadlineMs: number | undefined; readonly untilMs: number } | undefined;

  constructor(expiry: OwnExpiry, entity: GatedEntity) {
    this.#expiry = expiry;
    this.#entity = entity;
  }

  get held(): number {
    return this.#held.length;
  }

  /** Sends the message to the entity, now or after the decision. */
  pass(envelope: Envelope): void {
    const expiry = this.#expiry;
    if (envelope.reply instanceof Delivery && isDeletion(envelope.method))
      (this.#checks ??= new WeakMap()).set(envelope.reply, expiry.deadlineMs);
    else if (expiry.isOnTime(envelope, arrivalOf(envelope))) this.#checks = undefined;
    else if (this.#held.length > 0 || !this.#isOpen()) {
      noteArrival(envelope, this.#entity.runtime.monotonicMs());
      this.#held.push(envelope);
      if (!this.#isDeciding) void this.#decide();
      return;
    }
    this.#entity.send(envelope);
  }

  /** Runs a check that has reached the front of the mailbox. Resolves with whether the entity is deleted. */
  async check(reply: Delivery, hasStash: boolean, deleteIf: ConditionalDelete): Promise<boolean> {
    const expiry = this.#expiry;
    reply.stage = 'started';
    const isExpired = (): boolean =>
      this.#checks?.has(reply) === true &&
      this.#checks.get(reply) === expiry.deadlineMs &&
      expiry.judge() === 'expired';
    if (!isExpired()) return false;
    if (hasStash && (this.#stash === undefined || this.#stash.deadlineMs !== expiry.deadlineMs))
      this.#stash = {
        deadlineMs: expiry.deadlineMs,
        untilMs: this.#entity.runtime.monotonicMs() + stashMaxMs,
      };
    return hasStash && this.#awaitsStash() ? false : deleteIf(isExpired);
  }

  /** Removes and returns the held messages. */
  abandon(): readonly Envelope[] {
    return this.#held.splice(0);
  }

  #isOpen(): boolean {
    return this.#expiry.judge() === 'alive' || this.#awaitsStash() || this.#expiry.hasStashedReminder;
  }

  #awaitsStash(): boolean {
    const stash = this.#stash;
    if (stash === undefined || stash.deadlineMs !== this.#expiry.deadlineMs) return false;
    return this.#entity.runtime.monotonicMs() < stash.untilMs;
  }

  async #decide(): Promise<void> {
    const { runtime, isEnding, isHandling, send } = this.#entity;
    this.#isDeciding = true;
    const startMs = runtime.monotonicMs();
    let busyMs = startMs;
    // What is held when the entity ends is sent again, to its next activation.
    const isWanted = (): boolean => this.#held.length > 0 && !isEnding();
    while (isWanted()) {
      const verdict = this.#expiry.judge();
      if (isHandling()) busyMs = runtime.monotonicMs();
      if (this.#isOpen()) {
        for (const envelope of this.abandon()) send(envelope);
        continue;
      }
      if (isBlocked(verdict) || runtime.monotonicMs() - busyMs > undecidedMaxMs)
        this.#refuse(undecided(verdict));
      if (verdict === 'expired' && isWanted()) {
        const failure = await this.#expiry.sendCheck();
        if (isWanted() && failure?.code.startsWith('ACTOR_STORAGE_') === true) this.#refuse(failure);
      }
      if (isWanted() && !this.#isOpen()) await pause(runtime, pollMs(runtime.monotonicMs() - startMs));
    }
    this.#isDeciding = false;
  }

  /** Rejects the held messages, except for the tells that may wait longer. */
  #refuse(why: ActorError): void {
    const { runtime, send, refuse } = this.#entity;
    const held = this.abandon();
    // A tell that was sent before a deletion must not reach the entity's next life.
    const lastDeletion = held.findLastIndex(({ method }) => isDeletion(method));
    const oldestMs = runtime.monotonicMs() - tellsWaitMaxMs;
    for (const [at, envelope] of held.entries()) {
      const mayWait = isTell(envelope) && at > lastDeletion && (arrivalOf(envelope) ?? oldestMs) > oldestMs;
      // An explicit deletion does not depend on any clock.
      if (isDeletion(envelope.method)) send(envelope);
      else if (mayWait) this.#held.push(envelope);
      else refuse(envelope, why);
    }
  }
}
