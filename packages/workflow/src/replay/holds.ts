// Decides when a run needs the slot of a pool. The first step of a hold gets the slot together with its other permits. The
// run keeps the slot until the hold ends, except while the hold only waits for a limit or a retry.

import type { Wait } from '../history/history.ts';
import type { Hold, SlotsByHold } from './hold.ts';
import type { Step } from './replay.ts';
import type { Task } from './scheduler-types.ts';

/** The index row of a run has room for this many slots. Further holds wait until one ends. */
const slotsPerRunMax = 200;

type Waits = Readonly<Record<string, Wait>>;

const isInBackoff = (waits: Waits, id: string, nowMs: number): boolean => (waits[id]?.dueMs ?? nowMs) > nowMs;

/** Returns true if a step that is not active waits for a limit or for a retry. */
const isBlocked = (waits: Waits, id: string, nowMs: number): boolean =>
  waits[id]?.turn !== undefined || isInBackoff(waits, id, nowMs);

/** Leaves out the tasks that must wait for another task to get the slot of their hold. */
export function withOneRequestPerHold(
  tasks: readonly Task[],
  active: Iterable<Task>,
  { held, waits, nowMs }: { readonly held: SlotsByHold; readonly waits: Waits; readonly nowMs: number },
): readonly Task[] {
  if (tasks.every(({ work }) => work.holds === undefined)) return tasks;
  const missingOf = ({ work }: Task): string[] =>
    (work.holds ?? []).flatMap(({ id }) => (held.has(id) ? [] : id));
  const requested = new Set([...active].flatMap(missingOf));
  return tasks.filter((task) => {
    const missing = missingOf(task);
    if (missing.length === 0 || isInBackoff(waits, task.id, nowMs)) return true;
    if (missing.some((id) => requested.has(id)) || held.size + requested.size >= slotsPerRunMax) return false;
    for (const id of missing) requested.add(id);
    return true;
  });
}

/** Returns true if the task needs a slot of this limit or pool. */
export const needsSlotOf = ({ work }: Task, limit: string | undefined): boolean =>
  limit !== undefined &&
  (limit === work.limit?.name || work.holds?.some((hold) => hold.limit === limit) === true);

/** Returns the holds of the active tasks, and the open holds, except those in which every pending step is blocked. */
export function findHoldsInUse(
  open: Iterable<Hold>,
  pending: Iterable<Step>,
  active: ReadonlyMap<string, Task>,
  waits: Waits,
  nowMs: number,
): readonly Hold[] {
  const blocked = new Set<Hold>();
  const inUse = new Set([...active.values()].flatMap(({ work }) => work.holds ?? []));
  const busy = new Set<Hold>();
  for (const { id, request } of pending) {
    const isWaiting = request.work !== undefined && !active.has(id) && isBlocked(waits, id, nowMs);
    for (const hold of request.holds ?? []) (isWaiting ? blocked : busy).add(hold);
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
  return !isActive && isBlocked(waits, task.id, nowMs) ? [] : (task.work.holds ?? []);
}
