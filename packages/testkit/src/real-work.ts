// Stops simulated time while real work is pending, such as a SQL statement. A test runs no event meanwhile, so the duration
// of that work can't change its outcome.

import type { SimulatedRuntime } from '@actor/core/testkit';

/** The processes of a test share one set. The test awaits its promises, which never reject, before its next event. */
export const realWorkByProcess: WeakMap<SimulatedRuntime, Set<Promise<unknown>>> = new WeakMap();

/** Pauses the test of a process until the work settles. The work must not wait for anything simulated. */
export function pauseTestFor<T>(process: SimulatedRuntime | undefined, work: Promise<T>): Promise<T> {
  const pending = process && realWorkByProcess.get(process);
  const remove = (): void => void pending?.delete(settled);
  const settled: Promise<void> = work.then(remove, remove);
  pending?.add(settled);
  return work;
}
