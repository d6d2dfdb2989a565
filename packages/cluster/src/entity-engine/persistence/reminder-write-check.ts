// Detects store wrappers that drop reminders. An application may wrap a built-in store and forward only the
// arguments that it knows, so that a write's reminders never reach the index. The first write of each method
// is therefore read back. If the method loses reminders, they are written separately from then on.

import { ActorError, type Logger, type StateStore } from '@actor/core';
import { type Fence, messageOf, type StateTimes } from '@actor/core/plugin';

export type WriteCall = 'save' | 'append' | 'delete';

export class ReminderWriteCheck {
  readonly #store: Pick<StateStore, 'read' | 'index'>;
  readonly #logger: Logger;
  /**
   * For each write method of the store, whether it passes the reminders on to the wrapped store. A method
   * that has not been checked has no entry.
   */
  readonly #isForwardedByMethod = new Map<WriteCall, boolean>();

  constructor(store: Pick<StateStore, 'read' | 'index'>, logger: Logger) {
    this.#store = store;
    this.#logger = logger;
  }

  get warnings(): readonly string[] {
    return [...this.#isForwardedByMethod].flatMap(([call, isForwarded]) =>
      isForwarded
        ? []
        : `A store wrapper drops the last argument of ${call}(), so reminders bypass that method and need a second write. Pass on all arguments.`,
    );
  }

  /** Returns true if the store's write method is known to store the reminders that it is given. */
  forwardsReminders(call: WriteCall): boolean {
    return this.#isForwardedByMethod.get(call) === true;
  }

  /**
   * Ensures that the reminders that were passed to a write are stored. If the store's method drops them, they
   * are written separately.
   */
  async ensureWritten(call: WriteCall, key: string, { epoch }: Fence, times: StateTimes): Promise<void> {
    try {
      if (!this.#isForwardedByMethod.has(call)) await this.#checkForwarding(call, key, times);
      if (this.#isForwardedByMethod.get(call) === false) await this.#store.index?.putTimes(key, times, epoch);
    } catch (cause) {
      const why = `The state was written, but its reminders may not have been: ${messageOf(cause)}`;
      throw new ActorError('ACTOR_STORAGE_IO', why, { cause, outcome: 'unknown' });
    }
  }

  async #checkForwarding(call: WriteCall, key: string, { revision }: StateTimes): Promise<void> {
    const stored = await this.#store.read(key);
    const isForwarded = (stored.times?.revision ?? 0) >= revision;
    if (this.#isForwardedByMethod.has(call)) return;
    this.#isForwardedByMethod.set(call, isForwarded);
    const message = 'a store wrapper drops the last argument of a call, so reminders need a separate write';
    if (!isForwarded) this.#logger.warn({ call }, message);
  }
}
