// Deletes the stored data of the entities of one type. Each shard stores the deduplication keys of its
// recently deleted entities, so that a retried message is acknowledged instead of recreating the entity.

import { ActorError, isActorError, type Runtime, type Timer } from '@actor/core';
import { type Envelope, isDeletion, isOfPlainAsk, yieldIfDue } from '@actor/core/internal';
import { messageOf, storageError } from '@actor/core/plugin';
import { Delivery } from '../reminders/delivery.ts';
import { type EntityLocation, type Shard, ShardKey } from '../shards/shard.ts';
import { type DeletedKeys, keyRetentionMs } from '../deduplication/deleted-keys.ts';
import type { EntityState } from '../persistence/entity-state.ts';
import type { TypeContext } from '../context/type-context.ts';
import type { EntityTypeStore } from './entity-type-store.ts';

export interface DeletionsOptions extends TypeContext {
  readonly typeStore: EntityTypeStore;
}

interface DeletedKeyList {
  readonly shard: Shard;
  readonly loading: Promise<DeletedKeys>;
  /** The shard's deduplication keys. Undefined until they have been loaded. */
  keys: DeletedKeys | undefined;
}

/**
 * The maximum number of messages that wait for deduplication keys to load. Other messages may overtake them,
 * which is allowed because reliable messages are unordered.
 */
const waitingMessagesMax = 10_000;
const clockCheckMs = 10_000;

const deletedKeysShardKey = new ShardKey<DeletedKeyList>();
/**
 * Marks a shard that another node currently owns. Without a consensus, this node reuses the `Shard` object if
 * the shard comes back. The mark then shows that the cached deduplication keys of its deleted entities are
 * outdated.
 */
const ownedElsewhereShardKey = new ShardKey<true>();
/** Marks a shard that has been checked for keys that an earlier owner or process has left. */
const checkedShardKey = new ShardKey<true>();

export class Deletions {
  readonly #options: DeletionsOptions;
  /**
   * The loaded lists of deduplication keys that are periodically checked for expired keys, by shard number. A
   * list stays here after its shard has moved away, until its keys have expired or the next owner has loaded it.
   */
  readonly #keyListsByShard = new Map<number, DeletedKeyList>();
  readonly #resentDeleteCalls = new WeakSet<Envelope>();
  readonly #sweepTimer: SweepTimer;
  /** The number of messages that wait for their shard's deduplication keys to load. */
  #waitingMessageCount = 0;
  #isChecking = false;
  #isStopped = false;

  constructor(options: DeletionsOptions) {
    this.#options = options;
    this.#sweepTimer = new SweepTimer(options.runtime, () => this.#sweep());
  }

  /**
   * Acknowledges a retried message that an entity had already handled before it was deleted. If the shard's
   * deduplication keys are not loaded yet, the message waits for them and is then routed again. Returns false
   * if the message must be delivered to the entity.
   */
  deduplicate({ id, shard }: EntityLocation, envelope: Envelope, receipt: string): boolean {
    const { runtime, localSystem, resend, refuse } = this.#options;
    const { reply } = envelope;
    const { keys, loading } = this.#getOrLoadKeyList(shard);
    if (keys?.has(id, receipt, runtime.wallMs()) === false) return false;
    if (keys !== undefined) {
      if (isOfPlainAsk(receipt))
        reply?.reject(
          new ActorError('ACTOR_REPLY_EXPIRED', 'The entity handled this ask before it was deleted.'),
        );
      else if (reply?.kind === 'ask') reply.resolve(undefined);
      localSystem.handled();
    } else if (this.#waitingMessageCount >= waitingMessagesMax)
      refuse(
        id,
        envelope,
        deduplicationError('too many messages are waiting for the deduplication keys to load'),
      );
    else {
      this.#waitingMessageCount += 1;
      void loading
        .then(
          () => resend(id, envelope),
          (error: unknown) => refuse(id, envelope, deduplicationError(error)),
        )
        .finally(() => (this.#waitingMessageCount -= 1));
    }
    return true;
  }

  /** Handles a `delete(id)` call for an entity that is loaded but has not started. */
  async handleDeleteCall(id: string, message: Envelope, state: EntityState): Promise<void> {
    const { localSystem, refuse } = this.#options;
    const { reply } = message;
    if (reply?.kind !== 'ask' || reply.closed) {
      refuse(id, message, 'the caller is no longer waiting for the deletion');
      return;
    }
    localSystem.handled();
    try {
      await state.delete(state.receipts);
      reply.resolve(undefined);
    } catch (error) {
      reply.reject(storageError(error, 'deleting a state'));
    }
  }

  /** Stores the deduplication keys and then drops the state, so that a crash in between loses no key. */
  async delete(
    entity: EntityLocation,
    receipts: readonly string[],
    drop: () => Promise<void>,
  ): Promise<void> {
    try {
      await this.#storeDeduplicationKeys(entity, receipts);
    } catch (error) {
      if (!isActorError(error, 'ACTOR_STORAGE_FULL')) throw error;
      // The store is full. Drop the state first to free space, because deleting entities is the only way to
      // recover.
      await drop();
      await this.#storeDeduplicationKeys(entity, receipts).catch((again: unknown) => {
        this.#options.logger.warn(
          { err: again, entity: entity.id },
          'failed to store the deduplication keys of a deleted entity',
        );
      });
      return;
    }
    await drop();
  }

  /**
   * Returns true the first time that it sees a `delete(id)` request. Such a request is resent once when its
   * entity fails to start, because a deletion doesn't need the entity to start.
   */
  shouldResendDeleteCall(envelope: Envelope): boolean {
    if (!isDeleteCall(envelope) || this.#resentDeleteCalls.has(envelope)) return false;
    this.#resentDeleteCalls.add(envelope);
    return true;
  }

  /**
   * Schedules a sweep for a shard that this node has acquired, and discards the cached deduplication keys of one
   * that has returned from another node. Call it for each shard after a change of ownership.
   */
  handleOwnerChange(number: number): void {
    const { ownership, type, shards, isInMaintenance } = this.#options;
    const shard = shards.latest(number);
    if (ownership.ownerOf(type, number)?.isHere !== true)
      return void shard?.set(ownedElsewhereShardKey, true);
    if (shard?.get(ownedElsewhereShardKey) === true)
      for (const key of [ownedElsewhereShardKey, deletedKeysShardKey, checkedShardKey]) shard.delete(key);
    const isChecked = shard?.isClosed === false && shard.get(checkedShardKey) === true;
    if (!isChecked && !isInMaintenance) this.#sweepTimer.schedule();
  }

  /** True while a message waits for the deduplication keys of its shard's deleted entities to load. */
  get hasWaitingMessages(): boolean {
    return this.#waitingMessageCount > 0;
  }

  stop(): void {
    this.#isStopped = true;
    this.#sweepTimer.stop();
  }

  async #storeDeduplicationKeys({ id, shard }: EntityLocation, receipts: readonly string[]): Promise<void> {
    if (receipts.length === 0) return;
    for (let isFirst = true; ; isFirst = false) {
      const list = this.#getOrLoadKeyList(shard);
      try {
        const keys = await list.loading;
        await keys.add(id, receipts, this.#options.runtime.wallMs());
        this.#sweepTimer.schedule();
        return;
      } catch (error) {
        this.#discardKeyList(list);
        this.#checkAgainLater(shard);
        // The write may have failed only because this node's cached list of deduplication keys is outdated.
        // So load the list again and retry once. The cached list is outdated if the stored list was just
        // deleted because all its keys had expired. It is also outdated if the list was empty, because a
        // store may forget which node owns an empty record.
        const isOld = isActorError(error, 'ACTOR_TERMINATED') || isActorError(error, 'ACTOR_LEASE_LOST');
        if (!isFirst || !isOld) throw error;
      }
    }
  }

  #getOrLoadKeyList(shard: Shard): DeletedKeyList {
    const known = shard.get(deletedKeysShardKey);
    if (known !== undefined) return known;
    // Loading the list again makes the store reject writes from the earlier copy, so discard that copy.
    const earlier = this.#keyListsByShard.get(shard.number);
    if (earlier !== undefined) this.#discardKeyList(earlier);
    const list = shard.set(deletedKeysShardKey, {
      shard,
      loading: this.#options.typeStore.loadDeletedKeys(shard),
      keys: undefined,
    });
    this.#keyListsByShard.set(shard.number, list);
    list.loading.then(
      (keys) => {
        list.keys = keys;
        if (!keys.isEmpty) this.#sweepTimer.schedule();
      },
      () => {
        this.#discardKeyList(list);
        this.#checkAgainLater(shard);
      },
    );
    return list;
  }

  #discardKeyList(list: DeletedKeyList): void {
    if (this.#keyListsByShard.get(list.shard.number) === list)
      this.#keyListsByShard.delete(list.shard.number);
    if (list.shard.get(deletedKeysShardKey) === list) list.shard.delete(deletedKeysShardKey);
  }

  #sweep(): void {
    for (const list of this.#keyListsByShard.values()) void this.#removeExpiredKeys(list);
    if (this.#isChecking) this.#sweepTimer.schedule();
    else if (!this.#options.isInMaintenance) void this.#checkAcquiredShards();
  }

  /** Sweeps the stored lists that no message has loaded. It reads one at a time, long after the shard has arrived. */
  async #checkAcquiredShards(): Promise<void> {
    const { ownership, type, shards, runtime, typeStore } = this.#options;
    this.#isChecking = true;
    for (let number = 0; number < (ownership.shardsOf(type) ?? 0) && !this.#isStopped; number += 1) {
      await yieldIfDue(runtime);
      const shard = shards.acquireIfStaying(number);
      if (!ownership.isHeld) this.#sweepTimer.schedule();
      if (shard === undefined || shard.get(checkedShardKey) === true) continue;
      shard.set(checkedShardKey, true);
      if (shard.get(deletedKeysShardKey) !== undefined) continue;
      try {
        if (!(await typeStore.mayHaveDeletedKeys(shard)) || this.#isStopped) continue;
        if (!shard.isOwned) this.#checkAgainLater(shard);
        else {
          const list = this.#getOrLoadKeyList(shard);
          await list.loading;
          await this.#removeExpiredKeys(list);
        }
      } catch (error) {
        this.#checkAgainLater(shard);
        this.#logFailedSweep(shard, error);
      }
    }
    this.#isChecking = false;
  }

  #checkAgainLater(shard: Shard): void {
    shard.delete(checkedShardKey);
    this.#sweepTimer.schedule();
  }

  async #removeExpiredKeys(list: DeletedKeyList): Promise<void> {
    const { keys } = list;
    if (keys === undefined || keys.isEmpty) return;
    try {
      if (await keys.removeExpired(this.#options.runtime.wallMs())) this.#discardKeyList(list);
      else this.#sweepTimer.schedule();
    } catch (error) {
      // Another node owns the shard, or the store is unavailable.
      this.#discardKeyList(list);
      this.#checkAgainLater(list.shard);
      this.#logFailedSweep(list.shard, error);
    }
  }

  #logFailedSweep({ number }: Shard, error: unknown): void {
    this.#options.logger.debug(
      { err: error, shard: number },
      'failed to remove the expired deduplication keys of deleted entities',
    );
  }
}

/**
 * Returns true if the message is a `delete(id)` request whose caller is still waiting. Returns false for the
 * `$delete` message that `deleteAt` triggers, which deletes only if the entity has expired.
 */
export function isDeleteCall(envelope: Envelope | undefined): boolean {
  if (envelope === undefined || !isDeletion(envelope.method)) return false;
  const { reply } = envelope;
  return reply?.kind === 'ask' && !reply.closed && !(reply instanceof Delivery);
}

/** Rejects a `delete(id)` that the option `refuseDelete` forbids. Returns false for any other message. */
export function rejectIfDeleteForbidden(
  id: string,
  envelope: Envelope,
  refuseDelete: ((id: string) => string | undefined) | undefined,
): boolean {
  if (refuseDelete === undefined || !isDeleteCall(envelope)) return false;
  let why: string | undefined;
  try {
    why = refuseDelete(id);
  } catch (error) {
    why = `refuseDelete threw an error: ${messageOf(error)}`;
  }
  if (why === undefined) return false;
  envelope.reply?.reject(new ActorError('ACTOR_CONFIG_INVALID', `"${id}" was not deleted: ${why}`));
  return true;
}

/**
 * Returns the error for a message that could not be checked for duplicates. The error is retryable, so a
 * reliable sender sends the message again.
 */
function deduplicationError(cause: unknown): ActorError {
  const text = messageOf(cause);
  const why = `can't check whether the message was already handled by an entity that has since been deleted (${text})`;
  return new ActorError('ACTOR_SHARD_MOVING', why, { cause });
}

/**
 * Times the next sweep of the deduplication keys of deleted entities. The keys expire by the wall clock, so a sweep
 * is also due once that clock has jumped past its time.
 */
class SweepTimer {
  readonly #runtime: Runtime;
  readonly #sweep: () => void;
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(runtime: Runtime, sweep: () => void) {
    this.#runtime = runtime;
    this.#sweep = sweep;
  }

  /** Schedules a sweep for when the keys that exist now have expired, unless one is already scheduled. */
  schedule(): void {
    if (this.#timer === undefined && !this.#isStopped)
      this.#wait(this.#runtime.wallMs() + keyRetentionMs, keyRetentionMs / clockCheckMs);
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  /** @param checksLeft - Limits the wait if the wall clock is set back. */
  #wait(dueMs: number, checksLeft: number): void {
    this.#timer = this.#runtime.after(clockCheckMs, () => {
      if (checksLeft > 1 && this.#runtime.wallMs() < dueMs) return this.#wait(dueMs, checksLeft - 1);
      this.#timer = undefined;
      this.#sweep();
    });
  }
}
