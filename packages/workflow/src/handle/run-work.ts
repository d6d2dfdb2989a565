// Finds and erases the runs of a subject, for `cluster.findWork` and `cluster.eraseWork`. The open runs without a parent
// go first, in all workflows, because a cancellation needs the run's children.

import type { EntityFinder, EntityTypeHooks, WorkScan } from '@actor/cluster';
import type { RunHandle } from '../contract/run-handle.ts';
import type { RunFields } from '../contract/status.ts';
import type { RunRef } from './messages.ts';

const runsPerPageMax = 100;
const endedStates: readonly string[] = ['done', 'cancelled'];

export function createRunScans(
  type: string,
  getRuns: () => Pick<EntityFinder<RunFields>, 'find'> & { get(id: string): Pick<RunHandle, 'delete'> },
  refOf: (id: string) => RunRef,
): NonNullable<EntityTypeHooks['work']> {
  const scan =
    (onlyParents: boolean): WorkScan =>
    async ({ subject, after, erases, timeoutMs }) => {
      if (onlyParents && !erases) return { items: [] };
      const runs = getRuns();
      const query = { where: { startedBy: subject }, after, limit: runsPerPageMax };
      const { items, next } = await runs.find(query, { timeoutMs });
      const erase = async ({ id, state }: (typeof items)[number]): Promise<void> => {
        if (onlyParents && endedStates.includes(state)) return;
        if (onlyParents && (await refOf(id).ask['workflow-is-child'](undefined, { timeoutMs }))) return;
        await runs.get(id).delete({ cancel: true, timeoutMs });
      };
      if (erases) await Promise.all(items.map(erase));
      return { items: items.map(({ id, state }) => ({ kind: 'run', type, id, state })), next };
    };
  return { parents: scan(true), runs: scan(false) };
}
