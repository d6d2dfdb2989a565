// A lock that a workflow run holds across steps. Each key has an entity with one slot.

import { OptionTable } from '@actor/core/plugin';
import { createSemaphore, type Semaphore, type SemaphoreOptions, semaphoreRows } from './semaphore.ts';

const mutexOptions: OptionTable<SemaphoreOptions> = new OptionTable(semaphoreRows);

/**
 * Defines a lock for each key, which a run keeps through sleeps, crashes and deploys. Runs get a lock in the order of
 * their requests. A lock is not reentrant.
 * @param name - The entity type of the locks. Their data is stored under this name.
 * @example
 * const Databases = mutex('databases', { workflows: [Backup, Restore] });
 * await Databases.hold(run, 'lock', database, async () => {
 *   await run.step('dump', dump);
 *   await run.step('upload', upload);
 * });
 */
export function mutex(name: string, options: SemaphoreOptions): Semaphore {
  const oldProblem = `A run that waits for the lock "${name}" has a child run, which is written every hour.`;
  return createSemaphore(
    name,
    { ...mutexOptions.read(options), atOnce: 1, perTenant: 1 },
    (key) => key,
    oldProblem,
  );
}
