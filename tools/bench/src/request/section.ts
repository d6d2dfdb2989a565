// Defines the benchmarks of a whole request: from a client through the gateway to an entity, which saves and
// replies. The baseline is Fastify with one SQL statement.
import { callerWorkload, type Column, costMeasures, type Section } from '../section.ts';
import { requestWorkloads } from './workloads.ts';

function requestSection(
  title: string,
  nodes: 1 | 3,
  ours: string,
  variant: Omit<Column, 'role' | 'shapes'>,
): Section {
  return {
    title,
    process: new URL('main.js', import.meta.url),
    columns: [
      { name: 'ours', role: 'ours', contender: ours, shapes: 'one' },
      { name: 'floor', role: 'floor', contender: 'fastify', shapes: 'one' },
      { ...variant, role: 'variant', shapes: 'one' },
    ],
    workloads: requestWorkloads.map(({ name, label, goals }) => ({
      // The suffix lets `--only` choose one of the two sections.
      name: `${name}-${nodes}`,
      measures: [
        ...callerWorkload(name, label).measures,
        ...costMeasures(label, { processorMs: { toFloor: goals[nodes] } }),
      ],
    })),
    comparisons: [{ of: variant.name, to: 'floor' }],
  };
}

export const requestOnOneNode = requestSection('One node, PostgreSQL (floor: Fastify)', 1, 'postgres', {
  name: 'ours, LMDB',
  contender: 'lmdb',
});

export const requestOnThreeNodes = requestSection(
  'Three nodes, PostgreSQL (floor: Fastify)',
  3,
  'postgresThree',
  {
    name: 'ours, Raft',
    contender: 'raftThree',
  },
);
