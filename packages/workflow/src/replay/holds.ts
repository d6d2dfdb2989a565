// Decides when a run needs the slot of a pool. The first step of a hold gets the slot together with its other permits. The
// run keeps the slot until the hold ends, except while the hold only waits for a limit, a lock or the retry of a step.

import type { Wait } from '../history/history.ts';
import type { Hold, SlotsByHold } from './hold.ts';
import type { Step } from './replay.ts';
import type { Task } from './scheduler-types.ts';

/** The index row of a run has room for this many slots. Further holds wait until one ends. */
const slotsPerRunMax = 200;

type Waits = Readonly<Record<string, Wait>>;

export const isInBackoff = (waits: Waits, id: string, nowMs: number): boolean =>
  (waits[id]?.dueMs ?? nowMs) > nowMs;

/** Returns true if a step that is not active waits for a limit or for a retry. */
const isBlocked = (waits: Waits, id: string, nowMs: number): boolean =>
  waits[id]?.turn !== undefined || isInBackoff(waits, id, nowMs);

const isWorking = (active: Task | undefined): boolean =>
  active !== undefined && active.waitsInMemory !== true;

/** Leaves out the tasks that must wait for another task to get the slot of their hold. */
export function withOneRequestPerHold(
  tasks: readonly Task[],
  active: Iterable<Task>,
  { held, waits, nowMs }: { readonly held: SlotsByHold; readonly waits: Waits; readonly nowMs: number },
): readonly Task[] {
  if (tasks.every(({ work }) => work.holds === undefined)) return tasks;
  const missingOf = ({ work }: Task): string[] =>
    (work.holds ?? []).flatMap(({ id }) => (held.has(id) ? [] : id));
  const [requested, awaited] = [new Set<string>(), new Set<string>()];
  const isQueuedAtLimit = ({ id, work }: Task): boolean =>
    work.limit !== undefined && waits[id]?.limit === work.limit.name;
  const request = (task: Task): void => {
    for (const id of missingOf(task)) {
      requested.add(id);
      // A queued task's limit may be paused, so the hold's other tasks don't wait for that task.
      if (!isQueuedAtLimit(task)) awaited.add(id);
    }
  };
  for (const task of active) request(task);
  return tasks.filter((task) => {
    const missing = missingOf(task);
    if (missing.length === 0 || isInBackoff(waits, task.id, nowMs)) return true;
    const isFull = held.size + requested.size >= slotsPerRunMax && missing.some((id) => !requested.has(id));
    if (isFull || (!isQueuedAtLimit(task) && missing.some((id) => awaited.has(id)))) return false;
    request(task);
    return true;
  });
}

/** Returns the holds of the active tasks, and the open holds, except those in which every pending step is blocked. */
export function findHoldsInUse(
  open: Iterable<Hold>,
  pending: Iterable<Step>,
  active: ReadonlyMap<string, Task>,
  waits: Waits,
  nowMs: number,
): readonly Hold[] {
  const inUse = new Set([...active.values()].filter(isWorking).flatMap(({ work }) => work.holds ?? []));
  const [blocked, busy] = [new Set<Hold>(), new Set<Hold>()];
  for (const { id, kind, request, promise } of pending) {
    if ((kind === 'sleep' || kind === 'until') && promise.hasNoWaiters) continue;
    const isQueued = request.work !== undefined && !isWorking(active.get(id)) && isBlocked(waits, id, nowMs);
    for (const hold of request.holds ?? [])
      (isQueued || request.isSignal === true ? blocked : busy).add(hold);
  }
  for (const hold of open) if (busy.has(hold) || !blocked.has(hold)) inUse.add(hold);
  return [...inUse];
}

/** Like `findHoldsInUse`, for the next task of a cancelled run. It returns undefined until that is an undo. */
export function findHoldsOfUndo(
  task: Task | undefined,
  isActive: boolean,
  waits: Waits,
  nowMs: number,
): readonly Hold[] | undefined {
  if (task?.kind !== 'undo') return undefined;
  return !(isActive && isWorking(task)) && isBlocked(waits, task.id, nowMs) ? [] : (task.work.holds ?? []);
}
