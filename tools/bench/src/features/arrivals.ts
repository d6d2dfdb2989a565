// Counts what arrives in the background, such as steps, reminders and updates of views, so that a workload can wait for
// them without polling the store.

let missing = 0;
let onComplete = (): void => {};

export function recordArrival(): void {
  missing -= 1;
  if (missing === 0) onComplete();
}

/** Resolves after `count` further arrivals. Only one workload waits at a time. */
export function arrivals(count: number): Promise<void> {
  missing = count;
  return new Promise((resolve) => (onComplete = resolve));
}
