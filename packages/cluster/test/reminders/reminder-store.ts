// A store whose writes of reminders a test can intercept.
import { memoryStateStore, type StateStore, type StateStoreOptions } from '@actor/core';

type Write = (write: () => Promise<void>) => Promise<void>;

export interface ReminderStore {
  readonly store: StateStore;
  /** Intercepts each write that changes only reminders. */
  onWrite: Write;
}

export function reminderStore(options?: StateStoreOptions): ReminderStore {
  const store = memoryStateStore(options)();
  const made: ReminderStore = { store, onWrite: (write) => write() };
  const putTimes = store.index.putTimes.bind(store.index);
  store.index.putTimes = (...all) => made.onWrite(() => putTimes(...all));
  return made;
}
