// Defines the benchmarks of a whole request: from a client through the gateway to an entity, which saves and
// replies. The baselines are Fastify with one SQL statement, and workerd.
import { offlinePeer } from '../offline.ts';
import { callerWorkload, type Column, costMeasures, type Section } from '../section.ts';
import { restatePackage, restateSdkPackage, workerdPackage } from './peers/packages.ts';
import { peerWorkloads, requestWorkloads, scaledWorkload } from './workloads.ts';

const shared = { process: new URL('main.js', import.meta.url), borrowsPackages: true };

function requestSection(
  title: string,
  nodes: 1 | 3,
  ours: string,
  variant: Omit<Column, 'role' | 'shapes'>,
): Section {
  return {
    title,
    ...shared,
    columns: [
      { name: 'ours', role: 'ours', contender: ours, shapes: 'one' },
      { name: 'floor', role: 'floor', contender: 'fastify', shapes: 'one' },
      { ...variant, role: 'variant', shapes: 'one' },
    ],
    workloads: requestWorkloads.map(({ name, label, goal }) => ({
      // The suffix lets `--only` choose one of the two sections.
      name: `${name}-${nodes}`,
      measures: [
        ...callerWorkload(name, label).measures,
        ...costMeasures(label, nodes === 1 ? { processorMs: { toFloor: goal } } : {}),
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

export const requestWithHints: Section = {
  title: 'Three nodes, with hints, PostgreSQL (floor: one node)',
  ...shared,
  columns: [
    { name: 'ours', role: 'ours', contender: 'postgresHinted', shapes: 'one' },
    { name: 'floor', role: 'floor', contender: 'postgres', shapes: 'one' },
  ],
  workloads: [...requestWorkloads, scaledWorkload]
    .filter(({ isWebSocket, isCold }) => !isWebSocket && !isCold)
    .map(({ name, label }) => ({
      name: `${name}-hints`,
      measures: [
        ...callerWorkload(name, label).measures,
        ...costMeasures(label, { processorMs: { toFloor: 1.4 } }),
      ],
    })),
  comparisons: [],
};

export const requestBesidePeers: Section = {
  title: 'One node, Raft (floor: workerd)',
  ...shared,
  columns: [
    { name: 'ours', role: 'ours', contender: 'raft', shapes: 'one' },
    { name: 'floor', role: 'floor', ...offlinePeer('workerd', workerdPackage) },
    { name: 'ours, LMDB', role: 'variant', contender: 'lmdb', shapes: 'one' },
    { name: 'ours, PostgreSQL', role: 'variant', contender: 'postgres', shapes: 'one' },
    { name: 'Restate', role: 'peer', ...offlinePeer('restate', restatePackage, restateSdkPackage) },
  ],
  workloads: peerWorkloads.map(({ name, label, goal, isKeyed }) => ({
    name,
    // Stored keys grow the heap, so some rounds have a full garbage collection. The interval of seven rounds
    // is their whole range, which one such round would decide.
    repeats: isKeyed === true ? 3 : 1,
    measures: [
      ...callerWorkload(name, label, { rate: { toFloor: goal } }).measures,
      ...costMeasures(label).filter(({ key }) => key === 'processorMs'),
    ],
  })),
  comparisons: ['ours, LMDB', 'ours, PostgreSQL'].map((of) => ({ of, to: 'floor' })),
};
