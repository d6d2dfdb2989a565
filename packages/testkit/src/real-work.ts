// Stops simulated time while real work is pending, such as a SQL statement. A test runs no event meanwhile, so the duration
// of that work can't change its outcome.

const pendingWork = new Set<Promise<unknown>>();

/** Pauses all running tests until the work settles. The work must not wait for anything simulated. */
export function pauseTestsFor<T>(work: Promise<T>): Promise<T> {
  const remove = (): void => void pendingWork.delete(settled);
  const settled: Promise<void> = work.then(remove, remove);
  pendingWork.add(settled);
  return work;
}

/** Returns a promise that a test must await before its next event, if there is one. */
export const findRealWork = (): Promise<unknown> | undefined => pendingWork.values().next().value;
