// The lists of the shards that this node owns. Each is read when the shard comes here, so that its reminders are sent though nobody asks
// for their entities.

import { ActorError, isActorError } from '@actor/core';
import { ShardLists, type ShardListsOptions } from '../shard-lists.ts';
import type { Alarm } from './alarm.ts';
import type { Change, KeptReminder, ReminderList } from './reminder-list.ts';

/** Which ownership of which shard an entity belongs to. */
export interface Place {
  readonly id: string;
  readonly shard: number;
  readonly epoch: number | undefined;
}

export type ReminderListsOptions = Omit<ShardListsOptions<ReminderList>, 'unreadable'>;

export class ReminderLists extends ShardLists<ReminderList> {
  constructor(options: ReminderListsOptions) {
    super({ ...options, unreadable: 'the reminders of a shard can’t be read yet' });
  }

  /** Undefined when it has been forgotten or replaced, or its shard has left. */
  find({ shard, id, name, token }: Alarm): KeptReminder | undefined {
    const reminder = this.of(shard)?.of(id).get(name);
    return reminder?.token === token ? reminder : undefined;
  }

  /** @throws {@link ActorError} ACTOR_LEASE_LOST when the shard belongs to another ownership; what the store throws. */
  async at({ shard, epoch }: Place): Promise<ReminderList> {
    const entry = this.wanted(shard);
    if (entry !== undefined && entry.epoch === epoch) return entry.opening;
    throw new ActorError('ACTOR_LEASE_LOST', 'The reminders of the entity belong to another node by now.');
  }

  /** Resolves when the change is kept. */
  async change(place: Place, change: Change): Promise<void> {
    try {
      await (await this.at(place)).change(change);
    } catch (error) {
      // The store may have forgotten who may write to it. Whoever has lost the shard learns that with the next call.
      if (!isActorError(error, 'ACTOR_LEASE_LOST')) throw error;
      await (await this.at(place)).change(change);
    }
  }
}
