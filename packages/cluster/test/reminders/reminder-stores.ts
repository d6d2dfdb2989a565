// Test stores for the two layouts in which reminders are stored. Most reminder tests run against both.
import { memoryStateStore, type StateStore, type StateStoreOptions } from '@actor/core';

type Write = (write: () => Promise<void>) => Promise<void>;

export interface ReminderStore {
  readonly store: StateStore;
  /** Intercepts each write that changes only reminders. */
  onWrite: Write;
}

export const layouts = ['next to the states', 'in lists'] as const;

export function reminderStore(layout: (typeof layouts)[number], options?: StateStoreOptions): ReminderStore {
  const store = memoryStateStore(options)();
  const made: ReminderStore = { store, onWrite: (write) => write() };
  const [append, putTimes] = [store.append.bind(store), store.index.putTimes.bind(store.index)];
  store.append = (key, ...rest) =>
    key.endsWith(':reminders') ? made.onWrite(() => append(key, ...rest)) : append(key, ...rest);
  store.index.putTimes = (...all) => made.onWrite(() => putTimes(...all));
  // A store has lists until it is upgraded. Only a handle can set their reminders.
  if (layout === 'in lists') store.index.isUpgraded = () => Promise.resolve(false);
  return made;
}
