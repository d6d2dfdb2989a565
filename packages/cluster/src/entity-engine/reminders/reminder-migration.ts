// Moves a shard's reminders from its list, which is an older format, to the records of their entities.
//
// The list is emptied last, and no reminder is sent or changed before that. So after a crash, the next owner
// can repeat the migration.

import { ActorError, isActorError, type Logger } from '@actor/core';
import { yieldIfDue } from '@actor/core/internal';
import { MacrotaskBatch } from '../../primitives/macrotask-batch.ts';
import type { ReminderIndex } from './reminder-index.ts';
import type { ReminderStore } from './reminder-store.ts';
import type { ReminderRecord } from './reminder-record.ts';
import type { Shard } from '../shards/shard.ts';
import type { ReminderList } from './reminder-list.ts';

/** The number of entities that are migrated concurrently. */
const concurrentEntitiesMax = 20;

export class ReminderMigration {
  readonly #logger: Logger;
  #hasWarned = false;
  #hasFoundList = false;
  readonly #keysToLookUp = new MacrotaskBatch<string, boolean>();

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  /**
   * Resolves with false if a shard's list has no reminders and can't get any. A node of the previous release adds
   * to a list only if it has loaded the list before this node's store started.
   */
  async mayHaveList(key: string, index: ReminderIndex): Promise<boolean> {
    const { hasAnyKey } = index.store.index;
    if (hasAnyKey === undefined || this.#hasFoundList) return true;
    if (await this.#keysToLookUp.add(index.runtime, key, hasAnyKey)) this.#hasFoundList = true;
    return this.#hasFoundList;
  }

  /**
   * Migrates a shard's reminders, and resolves with its reminder store. Resolves with the list instead if the state
   * store is too full.
   */
  async run(shard: Shard, list: ReminderList, index: ReminderIndex): Promise<ReminderStore | ReminderList> {
    const { ids } = list;
    try {
      await forEachEntity(index, shard, ids, (record) => record.replace(list.read(record.id)));
    } catch (error) {
      if (!isActorError(error, 'ACTOR_STORAGE_FULL')) throw error;
      // Remove the copies, to free their space. A reminder that a deletion removes from the list would also fire from
      // its copy.
      await forEachEntity(index, shard, ids, (record) => record.change({ id: record.id }));
      const message =
        'the store is too full to migrate a shard’s reminder list to its entities; these reminders wait until you free space';
      this.#logger[this.#hasWarned ? 'debug' : 'warn']({ err: error, shard: shard.number }, message);
      this.#hasWarned = true;
      return list;
    }
    if (ids.length > 0) await list.clear();
    return index.open(shard);
  }
}

async function forEachEntity(
  index: ReminderIndex,
  shard: Shard,
  ids: readonly string[],
  write: (record: ReminderRecord) => Promise<void>,
): Promise<void> {
  const writeOne = (id: string): Promise<void> => {
    const record = index.acquireRecord({ id, shard });
    return write(record).finally(() => record.release());
  };
  for (let at = 0; at < ids.length; at += concurrentEntitiesMax) {
    await yieldIfDue(index.runtime);
    // Stop if the shard has moved. Without a consensus the store would still accept these writes, and they
    // could restore reminders that the next owner has removed.
    if (index.isStopped || !shard.isOwned)
      throw new ActorError('ACTOR_LEASE_LOST', 'The reminders of this shard are now owned by another node.');
    await Promise.all(ids.slice(at, at + concurrentEntitiesMax).map(writeOne));
  }
}
