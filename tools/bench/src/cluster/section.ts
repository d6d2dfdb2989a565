// Defines the cluster benchmark: failover times and the cost of entities. No other library is comparable, so
// the goals are absolute.
import type { Measure, Section, Workload } from '../section.ts';

const failover = (name: string, label: string, atMs: number, without: readonly string[] = []): Workload => {
  const measure = (what: string, quantile: number): Measure => ({
    key: 'lostMs',
    label: what,
    unit: 'ms',
    scale: 1,
    better: 'less',
    quantile,
  });
  return {
    name,
    repeats: 4,
    without,
    measures: [
      measure(`${label}, p50`, 0.5),
      { ...measure(`${label}, p99`, 0.99), goal: { at: atMs } },
      measure(`${label}, max`, 1),
    ],
  };
};

const leaderless = ['gossip', 'no plugin'];
const variants = ['Raft', ...leaderless];

export const cluster: Section = {
  title: 'Entities',
  process: new URL('main.js', import.meta.url),
  columns: [
    { name: 'ours', role: 'ours', contender: 'both', shapes: 'one' },
    { name: 'Raft', role: 'variant', contender: 'raft', shapes: 'one' },
    { name: 'gossip', role: 'variant', contender: 'gossip', shapes: 'one' },
    { name: 'no plugin', role: 'variant', contender: 'nothing', shapes: 'one' },
  ],
  workloads: [
    failover('failover', 'failover after kill -9 of the owner', 5_000),
    failover('failoverOfLeader', 'failover when the owner is the leader', 6_000, leaderless),
    failover('failoverFast', 'failover with the fast preset', 2_000),
    failover('failoverOfLeaderFast', 'failover of the leader with the fast preset', 2_000, leaderless),
    {
      name: 'leave',
      measures: [
        {
          key: 'slowestMs',
          label: 'slowest ask during a graceful leave',
          unit: 'ms',
          scale: 1,
          better: 'less',
          goal: { at: 300 },
        },
        {
          key: 'lost',
          label: 'asks lost during a graceful leave',
          unit: 'total',
          scale: 1,
          better: 'less',
          quantile: 1,
          goal: { at: 0 },
        },
      ],
    },
    {
      name: 'activate',
      without: variants,
      measures: [
        {
          key: 'perSecond',
          label: 'entity activations',
          unit: 'k/s',
          scale: 1e3,
          better: 'more',
          goal: { at: 50 },
        },
      ],
    },
    {
      name: 'idle',
      without: variants,
      measures: [
        {
          key: 'idleBytes',
          label: '100,000 idle entities',
          unit: 'MB',
          scale: 1e6,
          better: 'less',
          goal: { at: 200 },
        },
      ],
    },
    {
      name: 'compare',
      without: variants,
      measures: [
        {
          key: 'onePercent',
          label: 'latency overhead of entity routing',
          unit: '%',
          scale: 1,
          better: 'less',
          goal: { at: 10 },
        },
        {
          key: 'manyPercent',
          label: 'throughput overhead of entity routing, 100 in flight',
          unit: '%',
          scale: 1,
          better: 'less',
          goal: { at: 11 },
        },
      ],
    },
  ],
  comparisons: [],
};

const killed = (name: string, label: string, goal?: Measure['goal']): Workload => ({
  name,
  measures: [{ key: 'lostMs', label, unit: 'ms', scale: 1, better: 'less', ...(goal && { goal }) }],
});

export const failoverWithDefaults: Section = {
  title: 'From kill -9 until an entity replies, three nodes',
  process: cluster.process,
  columns: [
    { name: 'ours, Raft', role: 'ours', contender: 'raft', shapes: 'one' },
    { name: 'ours, PostgreSQL', role: 'ours', contender: 'postgres', shapes: 'one' },
  ],
  workloads: [killed('follower', 'the owner is a follower'), killed('leader', 'the owner is the leader')],
  comparisons: [],
};

export const fastFailover: Section = {
  title: 'From kill -9 until an entity replies, three nodes on PostgreSQL with fastFailover',
  process: cluster.process,
  columns: [{ name: 'ours', role: 'ours', contender: 'postgres-fast', shapes: 'one' }],
  workloads: [
    killed('fastFollower', 'the owner is a follower', { at: 1_500 }),
    killed('fastLeader', 'the owner is the leader', { at: 1_500 }),
  ],
  comparisons: [],
};
