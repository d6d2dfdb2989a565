// The reminders of an entity that lives here, as its actor and its state use them. A write of the state carries what the actor has given with
// it, and notes the reminders that it has the receipts of. So a reminder whose handler saves costs no write of its own.

import type { Headers, Message, Reminder, ReminderTime } from '@actor/core';
import { type KeepOptions, type ReminderKeeper, requireText, type StateTimes } from '@actor/core/plugin';
import { type Change, keyOf, type KeptReminder, type Place } from './reminder.ts';
import type { ReminderLists } from './reminder-lists.ts';
import type { ReminderMaker } from './reminder-maker.ts';
import type { CarryingWrite, Claim, Timetable } from './timetable.ts';

/** Makes a write of the state, with the times that belong to it. Resolves with what takes those back. */
export type Carrier = (write: CarryingWrite) => Promise<Carrier>;

/**
 * For a write that is the last step of a transaction. The times are taken only then: the body of the transaction may call `remind`, which would
 * otherwise wait for that transaction.
 */
export async function carryWithin(
  carrier: Carrier,
  transact: (times: () => Promise<StateTimes | undefined>) => Promise<void>,
): Promise<void> {
  let times: Promise<StateTimes | undefined> | undefined;
  let carried: Promise<unknown> | undefined;
  const take = (): Promise<StateTimes | undefined> =>
    new Promise((resolve, reject) => {
      carried = carrier((taken) => {
        resolve(taken);
        return ended;
      });
      carried.catch(reject);
    });
  const ended = transact(() => (times ??= take()));
  await ended;
  await carried;
}

export interface OwnRemindersHome {
  readonly lists: ReminderLists;
  readonly maker: ReminderMaker;
  list(place: Place): Promise<readonly Reminder[]>;
}

export class OwnReminders implements ReminderKeeper {
  readonly #home: OwnRemindersHome;
  readonly #place: Place;
  /** Undefined where the store has no index. */
  readonly #timetable: Timetable | undefined;
  #isReleased = false;

  constructor(home: OwnRemindersHome, place: Place) {
    this.#home = home;
    this.#place = place;
    this.#timetable = home.lists.times?.hold(place);
  }

  async set(name: string, time: ReminderTime, message: Message, headers?: Headers): Promise<void> {
    const { lists, maker } = this.#home;
    await lists.change(this.#place, maker.setting(this.#place.id, { name, time, message }, headers));
  }

  async forget(name: string): Promise<void> {
    requireText('name', name);
    await this.#home.lists.change(this.#place, { id: this.#place.id, name });
  }

  list(): Promise<readonly Reminder[]> {
    return this.#home.list(this.#place);
  }

  load<T extends Claim>(load: () => Promise<T>): Promise<T> {
    return this.#timetable?.load(load) ?? load();
  }

  /**
   * Undefined when the write changes no times.
   * @param receipts - those that the write keeps
   * @throws {@link ActorError} as `remind` does for what is wrong with a reminder.
   */
  carrier(options: KeepOptions | undefined, receipts: Iterable<string | undefined>): Carrier | undefined {
    const { lists, maker } = this.#home;
    const given = options === undefined ? [] : maker.changesOf(this.#place.id, options);
    if (given.length > 0) {
      const carrier = this.#carrierOf([...this.#handled(receipts), ...given]);
      return (write) =>
        lists.isKnownToHaveTimes(this.#place)
          ? carrier(write)
          : lists.demandTimes(this.#place).then(() => carrier(write));
    }
    // The body of a transaction may call `remind`, which would wait for that transaction.
    const handled = options?.within === undefined ? this.#handled(receipts) : [];
    return handled.length === 0 ? undefined : this.#carrierOf(handled);
  }

  /** For the write that deletes the entity. Undefined where the shard has a list. */
  async dropping(): Promise<Carrier | undefined> {
    const hasTimes = await this.#home.lists.hasTimes(this.#place);
    return hasTimes ? this.#carrierOf([{ id: this.#place.id }]) : undefined;
  }

  /** The entity has ended. */
  release(): void {
    if (!this.#isReleased) this.#timetable?.release();
    this.#isReleased = true;
  }

  #carrierOf(changes: readonly Change[]): Carrier {
    return async (write) => {
      // A write may outlast its entity, and has to take turns with the next one.
      const timetable = this.#home.lists.demandIndex().hold(this.#place);
      try {
        return this.#carrierOf(await timetable.carry(changes, write));
      } finally {
        timetable.release();
      }
    };
  }

  #handled(receipts: Iterable<string | undefined>): readonly Change[] {
    const { lists, maker } = this.#home;
    const stored = this.#timetable?.stored;
    if (stored?.wake === undefined || !maker.isDue(stored.wake.dueMs)) return [];
    if (lists.of(this.#place.shard) === undefined) return [];
    const kept = new Set(receipts);
    const isHandled = (reminder: KeptReminder): boolean => kept.has(`${reminder.message} ${keyOf(reminder)}`);
    return [...stored.reminders]
      .filter(([, reminder]) => isHandled(reminder))
      .map(([name, reminder]) => maker.handled(this.#place.id, name, reminder));
  }
}
