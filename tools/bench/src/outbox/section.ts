// Defines the outbox benchmark, which compares transfers between entities with other outboxes on PostgreSQL.
import { callerWorkload, costMeasures, type Goal, type Section, type Workload } from '../section.ts';

const transferWorkload = (name: string, label: string, processorMs: Goal): Workload => ({
  name,
  measures: [
    ...callerWorkload(name, label).measures.slice(0, 1),
    ...costMeasures(label, { processorMs }),
    { key: 'ownMs', label: `${label}, CPU time of Node.js alone`, unit: 'µs', scale: 0.001, better: 'less' },
  ],
});

export const outbox: Section = {
  title: 'Outbox (floor: prepared pg)',
  timing: { rounds: 11, roundMs: 500, warmUpMs: 1_000 },
  process: new URL('main.js', import.meta.url),
  columns: [
    { name: 'floor', role: 'floor', contender: 'prepared', shapes: 'one' },
    { name: 'ours', role: 'ours', contender: 'ours', shapes: 'one' },
    { name: 'ordinary pg', role: 'peer', contender: 'ordinary', shapes: 'one' },
    // As a peer, it could take the place of ordinary `pg` in the goal for single transfers.
    { name: 'Graphile Worker', role: 'variant', contender: 'graphile', shapes: 'one' },
  ],
  workloads: [
    transferWorkload('transfersConcurrent', 'transfers, 32 at once', { toFloor: 1 }),
    transferWorkload('transfersSingle', 'transfers, one at a time', { toPeer: 1.3 }),
  ],
  comparisons: [{ of: 'ours', to: 'Graphile Worker' }],
};
