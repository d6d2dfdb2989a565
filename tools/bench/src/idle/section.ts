// Defines the benchmark of what a server costs without any requests.
import type { Measure, Section } from '../section.ts';

const measure = (key: string, label: string, unit: string, scale: number): Measure => ({
  key,
  label,
  unit,
  scale,
  better: 'less',
});

export const idle: Section = {
  title: 'Three idle nodes, PostgreSQL (floor: Fastify)',
  process: new URL('main.js', import.meta.url),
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
