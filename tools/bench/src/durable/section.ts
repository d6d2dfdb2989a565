// Defines the benchmark of `durable()`. The baseline is the same handler in an `entity()` that calls `ctx.save()`.
import type { Measure, Section, Workload } from '../section.ts';

/** The ways to spread the calls, by the name that a workload has after its store. */
export const loads = {
  hot: { label: 'one entity, 100 callers', entities: 1, callers: 100 },
  single: { label: 'one caller', entities: 1, callers: 1 },
  many: { label: '100 entities, a caller each', entities: 100, callers: 100 },
} as const;

const stores = { memory: 'memory', lmdb: 'LMDB', raft: 'Raft, one node', postgres: 'PostgreSQL' };

function workloadOf(store: keyof typeof stores, load: keyof typeof loads): Workload {
  const label = `${stores[store]}, ${loads[load].label}`;
  const cost = { scale: 1, better: 'less' } as const;
  const rate: Measure = { key: 'perSecond', label: `${label}: calls`, unit: '1/s', scale: 1, better: 'more' };
  const measures: Measure[] =
    load === 'hot'
      ? [
          store === 'postgres' ? { ...rate, goal: { toFloor: 20 } } : rate,
          { ...cost, key: 'writes', label: `${label}: store writes`, unit: 'per call' },
        ]
      : [
          {
            ...cost,
            key: 'cpuUs',
            label: `${label}: Node.js CPU time`,
            unit: 'µs each',
            goal: { toFloor: 1.1 },
          },
        ];
  return { name: `${store}-${load}`, measures };
}

export const durableSection: Section = {
  title: 'durable() (floor: entity() with save())',
  timing: { rounds: 15, roundMs: 200 },
  process: new URL('main.js', import.meta.url),
  columns: [
    { name: 'ours', role: 'ours', contender: 'durable', shapes: 'one' },
    { name: 'floor', role: 'floor', contender: 'entity', shapes: 'one' },
  ],
  workloads: (['memory', 'lmdb', 'raft', 'postgres'] as const).flatMap((store) =>
    (['hot', 'single', 'many'] as const).map((load) => workloadOf(store, load)),
  ),
  comparisons: [],
};

/** The length of the list in the state, by the name of the workload. An item takes about 100 bytes. */
export const itemCounts = { 'viewer-5-KB': 50, 'viewer-500-KB': 5_000 } as const;

export const viewerSection: Section = {
  title: 'A write of durable() with a watched view of one number (floor: no viewer)',
  timing: { rounds: 15, roundMs: 200 },
  process: new URL('viewer.js', import.meta.url),
  columns: [
    { name: 'ours', role: 'ours', contender: 'watched', shapes: 'one' },
    { name: 'floor', role: 'floor', contender: 'unwatched', shapes: 'one' },
  ],
  workloads: Object.keys(itemCounts).map((name) => ({
    name,
    measures: [
      { key: 'cpuUs', label: `${name}: Node.js CPU time`, unit: 'µs each', scale: 1, better: 'less' },
    ],
  })),
  comparisons: [{ of: 'ours', to: 'floor' }],
};
