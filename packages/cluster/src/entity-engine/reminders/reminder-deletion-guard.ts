// Orders an entity's own `remind` and `forget` calls relative to its deletion. The deletion removes the
// reminders that were set before it, and later calls are rejected. These calls can't share the write queue of
// the state, because the body of a transaction may make them while it occupies that queue.

import { ActorError } from '@actor/core';
import { isOutcomeUnknown } from '../../primitives/store-calls.ts';

export class ReminderDeletionGuard {
  #changesInFlight: Set<Promise<void>> | undefined;
  /** Resolves when the running deletion has succeeded or failed. Undefined if none is running. */
  #runningDeletion: Promise<void> | undefined;
  #mayBeDeleted = false;

  /**
   * Runs a reminder change, after waiting for any running deletion.
   * @throws {@link ActorError} ACTOR_TERMINATED if the entity has been deleted, or if the outcome of its
   * deletion is unknown.
   */
  async change(write: () => Promise<void>): Promise<void> {
    while (this.#runningDeletion !== undefined) await this.#runningDeletion;
    if (this.#mayBeDeleted)
      throw new ActorError(
        'ACTOR_TERMINATED',
        'The entity has been deleted, so it cannot change its reminders.',
      );
    const written = write();
    const changes = (this.#changesInFlight ??= new Set());
    changes.add(written);
    await written.finally(() => changes.delete(written));
  }

  /**
   * Runs the write that deletes the entity, after the reminder changes in flight have finished. The caller
   * must not start two deletions at once.
   */
  delete(write: () => Promise<void>): Promise<void> {
    const deleted = Promise.allSettled([...(this.#changesInFlight ?? [])]).then(write);
    const end = (mayBeDeleted: boolean): void => {
      this.#mayBeDeleted ||= mayBeDeleted;
      this.#runningDeletion = undefined;
    };
    this.#runningDeletion = deleted.then(
      () => end(true),
      (error: unknown) => end(isOutcomeUnknown(error)),
    );
    return deleted;
  }
}
