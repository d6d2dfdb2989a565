// Decides when a run needs the slot of a pool. A hold is one call of `SlotPool.hold`: a part of the workflow function
// whose steps and waits share one slot. Its first step gets the slot together with its other permits. The run keeps the
// slot until the hold ends, except while the hold only waits for a limit or a retry.

import type { Wait } from '../history/history.ts';
import type { Step } from './replay.ts';
import type { Task } from './scheduler-types.ts';

/** A tenant's share of a pool. */
export interface Share {
  readonly limit: string;
  readonly tenantKey: string;
  readonly atOnce: number;
  readonly perTenant: number;
}

export interface Hold extends Share {
  /** The hold's name, and its number among the round's holds with that name. */
  readonly id: string;
  readonly name: string;
  state: 'open' | 'returned' | 'threw';
  /** True once one of its steps has ended. From then on, its slot must outlast the node's memory. */
  hasEntered: boolean;
}

/** The holds around a piece of a workflow function, outermost first. `owner` identifies that call of the function. */
export interface HoldScope {
  readonly owner: object;
  readonly holds: readonly Hold[];
}

/** The slots that a loaded run has, by the id of their hold. */
export type SlotsByHold = Pick<ReadonlySet<string>, 'has' | 'size'>;

/** The index row of a run has room for this many slots. Further holds wait until one ends. */
const slotsPerRunMax = 200;

type Waits = Readonly<Record<string, Wait>>;

const isInBackoff = (waits: Waits, id: string, nowMs: number): boolean => (waits[id]?.dueMs ?? nowMs) > nowMs;

/** Returns true if a step that is not active waits for a limit or for a retry. */
export const isBlocked = (waits: Waits, id: string, nowMs: number): boolean =>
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

/** Returns the open holds, except those in which every pending step is blocked. */
export function findUnblockedHolds(
  open: Iterable<Hold>,
  pending: Iterable<Step>,
  isStepBlocked: (step: Step) => boolean,
): readonly Hold[] {
  const [blocked, busy] = [new Set<Hold>(), new Set<Hold>()];
  for (const step of pending)
    for (const hold of step.request.holds ?? []) (isStepBlocked(step) ? blocked : busy).add(hold);
  return [...open].filter((hold) => busy.has(hold) || !blocked.has(hold));
}
