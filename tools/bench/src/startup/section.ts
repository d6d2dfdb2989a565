// Defines the benchmarks of how long a server takes to start, and of what it costs without any requests.
import type { Measure, Section } from '../section.ts';

const entryPoint = new URL('main.js', import.meta.url);

const measure = (key: string, label: string, unit: string, scale = 1): Measure => ({
  key,
  label,
  unit,
  scale,
  better: 'less',
});

export const startup: Section = {
  title: 'Startup, PostgreSQL (floor: Fastify)',
  process: entryPoint,
  columns: [
    { name: 'ours', role: 'ours', contender: 'postgres', shapes: 'one' },
    { name: 'floor', role: 'floor', contender: 'fastify', shapes: 'one' },
    { name: 'ours, LMDB', role: 'variant', contender: 'lmdb', shapes: 'one' },
  ],
  workloads: [
    {
      name: 'startup',
      measures: [
        { ...measure('elapsedMs', 'process start to first saved reply', 'ms'), goal: { toFloor: 1.5 } },
        measure('processorMs', 'CPU time until then', 'ms'),
      ],
    },
  ],
  comparisons: [{ of: 'ours, LMDB', to: 'floor' }],
};

export const idle: Section = {
  title: 'Three idle nodes, PostgreSQL (floor: Fastify)',
  process: entryPoint,
  columns: [
    { name: 'ours', role: 'ours', contender: 'postgresThree', shapes: 'one' },
    { name: 'floor', role: 'floor', contender: 'fastify', shapes: 'one' },
    { name: 'ours, Raft', role: 'variant', contender: 'raftThree', shapes: 'one' },
  ],
  workloads: [
    {
      name: 'idle',
      measures: [
        { ...measure('ownShare', 'CPU time per node', '% of a core', 0.01), goal: { at: 0.5 } },
        measure('share', 'CPU time per node, including the database', '% of a core', 0.01),
        measure('wakeUpsPerMs', 'wake-ups per node', '1/s', 0.001),
      ],
    },
  ],
  comparisons: [],
};
