// Restarts the entities of a type that has the option `remember`. The new owner of a shard activates the entities that were active in it,
// and an entity that stops unexpectedly is activated again on the same node.

import { ActorError } from '@actor/core';
import { Semaphore } from '@actor/core/plugin';
import type { Shard } from '../shards/shard.ts';
import { ShardRecords, type ShardRecordsOptions } from '../shards/shard-records.ts';
import type { RememberedIds } from './remembered-ids.ts';

export interface RememberedEntitiesOptions extends Omit<
  ShardRecordsOptions<RememberedIds>,
  'failureMessage' | 'onLoaded' | 'onRetry'
> {
  /** Activates the entity unless it is active. Resolves when it has started or has failed to. */
  readonly activate: (id: string, shard: Shard) => Promise<void>;
}

/**
 * The maximum number of remembered entities that are activated concurrently. The limit leaves store capacity
 * for entities that a message is waiting for.
 */
const concurrentActivationsMax = 25;

export class RememberedEntities {
  readonly #options: RememberedEntitiesOptions;
  readonly #idListsByShard: ShardRecords<RememberedIds>;
  readonly #activationLimit = new Semaphore(concurrentActivationsMax);

  constructor(options: RememberedEntitiesOptions) {
    this.#options = options;
    this.#idListsByShard = new ShardRecords({
      ...options,
      failureMessage: 'failed to load the list of remembered entities of a shard',
      onLoaded: (shard, ids) => void this.#activateAll(shard, ids),
      onRetry: (number) => this.#retryShard(number),
    });
  }

  /**
   * Loads the list of remembered entities if this node has acquired the shard, or drops it if the shard has
   * left. Call it for each shard after a change of ownership.
   */
  handleOwnerChange(shard: number): void {
    this.#idListsByShard.handleOwnerChange(shard);
  }

  /** Records that the entity is active. Resolves when that is stored. */
  async remember(id: string, shard: number): Promise<void> {
    const ids = await this.#idListsByShard.loadNow(shard)?.loading;
    await ids?.add(id);
  }

  /**
   * Resolves with true if the shard's stored list of remembered entities contains the id. Deleting such an
   * entity must also call `forget`.
   */
  async has(id: string, shard: number): Promise<boolean> {
    return (await this.#loadIds(shard)).isStored(id);
  }

  /**
   * Removes an entity from the remembered entities. Its id is erased from the store immediately, or within
   * seconds if the shard's list is long.
   */
  async forget(id: string, shard: number): Promise<void> {
    const ids = await this.#loadIds(shard);
    await ids.erase(id);
    if (ids.needsCompaction) this.#idListsByShard.retryLater(shard);
  }

  /**
   * Records that the entity was passivated or has stopped itself, so that it is not reactivated
   * automatically.
   * @param isEmpty - true if the entity has no stored state, for example because it was deleted. Its id is
   * then erased from the store entirely.
   */
  recordPassivation(id: string, shard: number, isEmpty: boolean): void {
    const ending = isEmpty ? this.forget(id, shard) : this.#loadIds(shard).then((ids) => ids.remove(id));
    ending.catch((error: unknown) => {
      const message = 'failed to record that an entity has stopped; it will be activated again';
      this.#options.logger.debug({ err: error, entity: id }, message);
    });
  }

  /**
   * After a delay, activates the shard's remembered entities that are not active. Call it when an entity has
   * stopped unexpectedly.
   */
  restartLater(shard: number): void {
    this.#idListsByShard.retryLater(shard);
  }

  /** Activates the remembered entities of all shards whose lists are loaded. */
  activateAll(): void {
    for (const [number] of [...this.#idListsByShard.loadedRecords()]) this.#retryShard(number);
  }

  stop(): void {
    this.#idListsByShard.stop();
  }

  /**
   * Resolves with the shard's list of remembered entities, and loads it if necessary.
   * @throws {@link ActorError} ACTOR_LEASE_LOST while the shard is being handed over; also any error of the
   * store.
   */
  async #loadIds(shard: number): Promise<RememberedIds> {
    const entry = this.#idListsByShard.loadNow(shard);
    if (entry !== undefined) return entry.loading;
    const why =
      'This node can’t change the remembered entities of the shard, which is moving to another node.';
    throw new ActorError('ACTOR_LEASE_LOST', why);
  }

  #retryShard(number: number): void {
    const shard = this.#options.shards.latest(number);
    const ids = shard && this.#idListsByShard.of(shard);
    if (shard === undefined || ids === undefined) this.#idListsByShard.handleOwnerChange(number);
    else void this.#activateAll(shard, ids);
  }

  async #activateAll(shard: Shard, ids: RememberedIds): Promise<void> {
    const { runtime, logger, activate } = this.#options;
    ids.compact().catch((error: unknown) => {
      logger.debug(
        { err: error, shard: shard.number },
        'could not remove deleted ids from the list of remembered entities',
      );
      this.#idListsByShard.retryLater(shard.number);
    });
    for (const id of ids.ids) {
      const release = await this.#activationLimit.acquire();
      if (shard.isClosed || this.#idListsByShard.isStopped || this.#idListsByShard.of(shard) !== ids) {
        release();
        return;
      }
      // Release the permit in a later macrotask. Otherwise a store that replies immediately would keep this
      // work running in microtasks and starve the event loop.
      void activate(id, shard).then(() => runtime.macrotask(release));
    }
  }
}
