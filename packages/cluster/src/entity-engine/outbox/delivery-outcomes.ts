// Decides what becomes of an outbox message after its delivery, and stores that. The message is either handled,
// or postponed for a retry, or has failed permanently.

import { ActorError, isActorError } from '@actor/core';
import { workObservers } from '@actor/core/internal';
import { messageOf } from '@actor/core/plugin';
import type { EntityTypeHooks } from '../context/entity-type-hooks.ts';
import { parseEntityKey } from '../persistence/entity-key.ts';
import type { EntityState } from '../persistence/entity-state.ts';
import type { EntityChanges } from './entity-changes.ts';
import { type DequeueContext, dequeueFromSource } from './dequeue.ts';
import type { QueuedDelivery } from './queued-delivery.ts';
import { attemptsMax, countsAsAttempt, isDue, outageDelayMs, retryDelayMs } from './retry-policy.ts';
import type { EntityTypeOutbox } from './entity-type-outbox.ts';

export interface OutcomeOwner {
  /** The entity's key, `type/id`. */
  readonly key: string;
  readonly changes: EntityChanges;
  readonly hooks: EntityTypeHooks | undefined;
  /** Returns false once the entity is stopping, or is paused because its shard is about to move. */
  acceptsMessages(): boolean;
  initialState(): unknown;
  readonly state: Pick<EntityState, 'canCommitToStoredState' | 'confirmOwnership' | 'dropBlankTombstone'>;
}

/** The ways in which an outcome affects what the inbox reads next. */
interface InboxControl {
  readAgain(source: string): void;
  blockSender(source: string, sender: string, dueMs: number, attempts: number): void;
  admitStartOf(sender: string): void;
}

const cachedFinalErrorsMax = 1_000;

export class DeliveryOutcomes {
  /** True once a delivery has had an outcome. */
  hasMadeProgress = false;
  readonly #context: EntityTypeOutbox;
  readonly #owner: OutcomeOwner;
  readonly #inbox: InboxControl;

  constructor(context: EntityTypeOutbox, owner: OutcomeOwner, inbox: InboxControl) {
    this.#context = context;
    this.#owner = owner;
    this.#inbox = inbox;
  }

  /**
   * Acts on the result of a delivery that has ended. Resolves with false if the message will be retried later, and
   * throws if the receiver was unavailable.
   */
  async handleResult(delivery: QueuedDelivery): Promise<boolean> {
    const handlerError = await delivery.failure;
    if (delivery.write !== undefined) {
      const result = await delivery.write;
      if (result !== undefined) {
        const writeError = toActorError(result.error);
        // A handler may turn the failure of its write, such as a constraint violation, into a refusal. After
        // an outage, the message waits even so.
        const usesRefusal = handlerError?.code === 'ACTOR_REFUSED' && countsAsAttempt(writeError, true);
        return this.handleFailure(delivery, usesRefusal ? handlerError : writeError);
      }
      // The write succeeded, so the message counts as applied, even if its handler threw afterwards.
      this.hasMadeProgress = true;
      return true;
    }
    if (handlerError !== undefined) return this.handleFailure(delivery, handlerError);
    if (delivery.withdrawn === undefined) return this.store(delivery, undefined);
    this.#inbox.readAgain(delivery.source);
    return false;
  }

  async handleFailure(delivery: QueuedDelivery, error: ActorError): Promise<boolean> {
    const { runtime, logger } = this.#context;
    const { hooks } = this.#owner;
    const { source, message, stage, write } = delivery;
    const isRefused = error.code === 'ACTOR_REFUSED';
    const nowMs = Math.floor(runtime.wallMs());
    if (!isRefused && !countsAsAttempt(error, stage === 'started' || write !== undefined)) {
      // If this entity or its store is unavailable, no message can be delivered, so throw. If something that the
      // handler has called is unavailable, postpone only this sender's message.
      if (stage !== 'started' || write !== undefined || error.details['remote'] === undefined) throw error;
      if (hooks?.isWorkflow && isActorError(error.cause) && error.cause.details['awaitsStart'] === true)
        this.#inbox.admitStartOf(message.sender);
      // The delay grows with the message's age, but the first one is always short. A message may be old only because
      // it was behind others, and long delays would slow a workflow run whose buffer is often full.
      const waitedMs = message.dueMs === 0 ? 0 : nowMs - message.sentMs;
      return this.#postpone(delivery, message.attempts, nowMs + outageDelayMs(waitedMs));
    }
    // An attempt before the due time is an extra one (see local-failures.ts). It changes neither the count nor the
    // due time, so restarts of the node don't use up the retries.
    const isExtra = !isDue(message, nowMs);
    const attempts = message.attempts + (isExtra ? 0 : 1);
    // The sender of an ask decides whether to send it again.
    const isFinal =
      isRefused || delivery.isAsk || hooks?.isFinalFailure?.(error) === true || attempts >= attemptsMax;
    if (!isFinal) {
      const { receiver, sender } = message;
      logger.warn(
        { err: error, entity: parseEntityKey(receiver).id, receiver, sender, attempts },
        'failed to handle an outbox message; it will be retried',
      );
      return this.#postpone(delivery, attempts, isExtra ? message.dueMs : nowMs + retryDelayMs(attempts));
    }
    // Cache the error of the last attempt. The entity restarts after a failure, which can interrupt the write of the
    // outcome, and the handler must not run again then.
    if (attempts >= attemptsMax) this.#cacheFinalError(message.id, error);
    if (write === undefined && this.#owner.acceptsMessages()) return this.store(delivery, error);
    this.#cacheFinalError(message.id, error);
    return this.#leaveInQueue(source);
  }

  async #postpone({ source, message }: QueuedDelivery, attempts: number, dueMs: number): Promise<false> {
    const { sequence, id, receiver } = message;
    await this.#context
      .queueOf(source)
      .update(receiver, [{ kind: 'postpone', sequence, id, attempts, dueMs }]);
    this.#context.localFailures.add(id, dueMs);
    this.#inbox.blockSender(source, message.sender, dueMs, attempts);
    return this.#leaveInQueue(source);
  }

  /** Ends a failed delivery whose message stays queued. If the entity is stopping, its next activation continues. */
  #leaveInQueue(source: string): false {
    this.hasMadeProgress = true;
    if (!this.#owner.acceptsMessages()) this.#inbox.readAgain(source);
    return false;
  }

  #cacheFinalError(id: string, error: ActorError): void {
    const { finalErrors } = this.#context;
    if (finalErrors.size >= cachedFinalErrorsMax) finalErrors.clear();
    finalErrors.set(id, error);
  }

  /**
   * Stores that a message was handled, without changing the state. If `error` is given, the message is
   * recorded as failed.
   */
  async store(delivery: QueuedDelivery, error: ActorError | undefined): Promise<true> {
    const { codec, logger, finalErrors } = this.#context;
    const { id, receiver, sender } = delivery.message;
    const { changes, state, hooks } = this.#owner;
    const initialState = (): unknown => this.#owner.initialState();
    const failure = error && codec.encodeFailure(error, hooks?.isErrorCode);
    if (state.canCommitToStoredState(initialState))
      await changes.storeOutcome(delivery, failure, initialState);
    else {
      // If this is interrupted, the queue records only that the message has failed, and not why.
      if (error !== undefined) this.#cacheFinalError(id, error);
      await storeOutcomeInQueue(this.#context, delivery, failure, () => state.confirmOwnership());
    }
    finalErrors.delete(id);
    this.hasMadeProgress = true;
    if (error === undefined || error.code === 'ACTOR_REFUSED' || delivery.isAsk) return true;
    const entity = parseEntityKey(receiver);
    workObservers.get(this.#context.runtime)?.onFailure({ ...entity, error });
    logger.error({ err: error, entity: entity.id, receiver, sender }, 'gave up on an outbox message');
    return true;
  }

  /**
   * Gives a message a due time that has already passed. That delays nothing, but a full backlog then counts the
   * messages of its sender against that sender only: see backlog-guard.ts.
   */
  async markAsWaiting({ source, message }: QueuedDelivery): Promise<false> {
    const { sequence, id, receiver, attempts } = message;
    const dueMs = Math.min(message.sentMs, Math.floor(this.#context.runtime.wallMs()));
    await this.#context
      .queueOf(source)
      .update(receiver, [{ kind: 'postpone', sequence, id, attempts, dueMs }]);
    return false;
  }
}

export const toActorError = (cause: unknown): ActorError =>
  isActorError(cause) ? cause : new ActorError('ACTOR_REMOTE', messageOf(cause), { cause });

/**
 * Stores the outcome of a message in its queue instead of in the receiver's state. This is for a receiver whose
 * events can't be turned into a snapshot: it has no write that could carry the outcome.
 *
 * An update of a queue is not fenced, so three steps keep a new owner from applying a message that is reported
 * as failed:
 * 1. The message is marked as out of attempts. An owner that reads it afterwards doesn't run its handler.
 * 2. The store confirms that no other owner has loaded the entity, so none has read the message without the mark.
 * 3. The message is replaced by its failure report.
 * @param failure - the reason why the message was not applied, or undefined if it was handled without effect
 */
async function storeOutcomeInQueue(
  context: DequeueContext,
  { source, message: { receiver, sequence, id } }: QueuedDelivery,
  failure: string | undefined,
  confirmOwnership: () => Promise<void>,
): Promise<void> {
  if (failure !== undefined)
    await context
      .queueOf(source)
      .update(receiver, [{ kind: 'postpone', sequence, id, attempts: attemptsMax, dueMs: 0 }]);
  await confirmOwnership();
  await dequeueFromSource(context, receiver, source, [{ source, sequence, id, failure }]);
}
