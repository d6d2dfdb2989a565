// Defines the benchmarks of what the operations that the manual teaches cost, mostly on three nodes.
import { offlinePeer } from '../offline.ts';
import { restatePackage, restateSdkPackage } from '../request/peers/packages.ts';
import { callerWorkload, type Column, costMeasures, type Section, type Workload } from '../section.ts';

const shared = {
  process: new URL('main.js', import.meta.url),
  borrowsPackages: true,
  comparisons: [],
};

/** The CPU time of a purchase levels off within this many. */
const warmUpPurchases = 2_500;
const writesPerPurchase = 6;

const column = (role: Column['role'], contender: string): Column => ({
  name: role,
  role,
  contender,
  shapes: 'one',
});

export const keyCost: Section = {
  ...shared,
  title: 'An ask with a key (floor: without)',
  timing: { roundMs: 1_000 },
  columns: [column('ours', 'keyedAsk'), column('floor', 'plainAsk')],
  workloads: Object.entries({ raft: 'Raft', postgres: 'PostgreSQL' }).map(([store, label]) => ({
    name: `keyed-${store}`,
    warmUpOperations: warmUpPurchases * writesPerPurchase,
    measures: costMeasures(label, { processorMs: { toFloor: 1.5 }, walBytes: { toFloor: 3 } }),
  })),
};

/** Defines a workload in which only the columns in `beside` run beside ours. */
const purchases = (
  name: string,
  label: string,
  beside: readonly string[],
  goals?: Parameters<typeof costMeasures>[1],
): Workload => ({
  name,
  warmUpOperations: warmUpPurchases,
  measures: [...callerWorkload(name, label).measures.slice(0, 1), ...costMeasures(label, goals)],
  without: ['floor', 'DBOS', 'Restate'].filter((other) => !beside.includes(other)),
});

export const purchaseCost: Section = {
  ...shared,
  title: "The tutorial's hold and purchase (floor: plain SQL)",
  timing: { roundMs: 2_000 },
  columns: [
    column('ours', 'purchase'),
    { ...column('peer', 'dbos'), name: 'DBOS' },
    column('floor', 'sql'),
    { name: 'Restate', role: 'peer', ...offlinePeer('restate', restatePackage, restateSdkPackage) },
  ],
  workloads: [
    purchases('purchase-raft', 'Raft', []),
    purchases('purchase-postgres', 'PostgreSQL', ['floor', 'DBOS'], { processorMs: { toPeer: 1.4 } }),
    purchases('oneNode-postgres', 'One node, PostgreSQL', ['DBOS'], { processorMs: { toPeer: 0.9 } }),
    {
      ...purchases('crowd-postgres', '64 buyers, PostgreSQL', ['floor', 'DBOS'], {
        processorMs: { toPeer: 1 },
      }),
      // Each purchase takes longer, and a buyer should make several in a round.
      roundScale: 2,
    },
    purchases('purchase-http', 'Raft over HTTP', ['Restate'], {
      processorMs: { toPeer: 0.4 },
      walBytes: { toPeer: 1 },
    }),
    purchases('processes-postgres-http', 'PostgreSQL over HTTP', []),
    purchases('oneShow-postgres', 'One show, PostgreSQL', ['floor', 'DBOS']),
    purchases('oneShow-http', 'One show, Raft over HTTP', ['Restate']),
  ],
};
