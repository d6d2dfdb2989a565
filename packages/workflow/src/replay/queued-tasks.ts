// Decides where the tasks wait that have a position in the queue of a limit or pool. A limit finds its queue in the index
// rows of the runs, and a row has room for one position, or for the slots that its run holds. A task whose queue is not in
// the row waits in memory, so that it doesn't depend on another tenant's queue.

import type { History } from '../history/history.ts';
import type { Task } from './scheduler-types.ts';

type Waiting = Pick<History, 'waits' | 'holds'>;

function isQueued({ id, work }: Task, { waits }: Waiting): boolean {
  const limit = waits[id]?.limit;
  return (
    limit !== undefined && [work.limit?.name, ...(work.holds ?? []).map((one) => one.limit)].includes(limit)
  );
}

/** Returns the queued tasks that must wait in memory. */
export function findUnlistedTasks(tasks: readonly Task[], history: Waiting): readonly Task[] {
  const { waits, holds = [] } = history;
  const queued = tasks.filter((task) => isQueued(task, history));
  if (holds.length > 0 || queued.length === 0) return queued;
  const turnOf = ({ id }: Task): string => waits[id]?.turn ?? '';
  const queueOf = ({ id, work }: Task): string => {
    const limit = waits[id]?.limit;
    const hold = work.holds?.find((one) => one.limit === limit) ?? work.holds?.at(-1);
    return `${hold?.tenantKey ?? ''}\0${limit}`;
  };
  const listed = queueOf(queued.reduce((first, one) => (turnOf(one) < turnOf(first) ? one : first)));
  return queued.filter((task) => task.work.holds !== undefined && queueOf(task) !== listed);
}

/**
 * Returns the tasks that can start or wait in memory.
 * @param offers - The sort keys to which a limit has offered a slot. Those that are accepted are removed.
 */
export function selectReadyTasks(
  tasks: readonly Task[],
  history: Waiting,
  offers: Set<string>,
  nowMs: number,
): readonly Task[] {
  const unlisted = new Set(findUnlistedTasks(tasks, history));
  return tasks.filter((task) => {
    const { dueMs = nowMs, turn = '' } = history.waits[task.id] ?? {};
    if (!isQueued(task, history) || offers.delete(turn)) return dueMs <= nowMs;
    return (task.waitsInMemory = unlisted.has(task));
  });
}
