import { type Fault, type FaultSchedule, RandomStream } from '@actor/core/testkit';
import { gossip } from '@actor/gossip';
import { checkMinorityStops, mixedWorkload, simulate, type SimulateOptions } from '@actor/testkit';
import { describe, expect, test } from 'vitest';

import { seeds } from '../../testkit/test/seeds.ts';
import { type DatabaseFaults, SimulatedDatabase } from './simulated-database.ts';

const shortLeaseMs = 2_000;
/** A workload without a store, because a store backed by the log would lose states along with the log. */
const withoutStore = { workload: mixedWorkload({}) };

const isDuring = (cut: Fault, other: Fault): boolean =>
  cut !== other && other.atMs < cut.atMs + cut.forMs && cut.atMs < other.atMs + other.forMs;

interface RunOptions extends Partial<SimulateOptions> {
  /** Whether about half of the processes don't use the table of leases, as during a deploy or a rollback. */
  readonly isMixed?: boolean;
}

/** Returns stalls around the length of a lease of 8 s, partly during a rolling restart. */
function stalls(seed: number): FaultSchedule {
  const random = new RandomStream(seed);
  const names = [1, 2, 3, 4, 5].map((number) => `node-${number}`);
  const faults: Fault[] = [];
  for (let atMs = 7_000; atMs < 32_000; atMs += 2_000 + random.below(5_000)) {
    const [node = '', ...others] = random.shuffle(names);
    const forMs = 4_000 + random.below(7_000);
    faults.push({ kind: 'pause', atMs, forMs, node, suspended: random.chance(0.3) });
    if (random.chance(0.5)) faults.push({ kind: 'partition', atMs, forMs, groups: [[node], others] });
    else faults.push({ kind: 'leave', atMs, forMs: 1_000, node: random.pick(others) });
  }
  return { faults };
}

async function run(
  seed: number,
  { config, isMixed = false, ...options }: RunOptions,
  faults: DatabaseFaults,
  leaseMs = shortLeaseMs,
) {
  const database = new SimulatedDatabase();
  const random = new RandomStream(seed);
  if (isMixed) database.hasLeaseTable = () => random.chance(0.5);
  const result = await simulate({
    seed,
    nodes: 5,
    config: { consensus: database.consensus, leaseMs, ...config },
    onViolation: 'return',
    outside: (simulation) => database.begin(simulation, faults),
    ...options,
  });
  const { violations, history, schedule } = result;
  const epochs = history.flatMap((seen) =>
    seen.kind === 'acted' && seen.epoch !== undefined ? seen.epoch : [],
  );
  // Every side of a partition can reach the database, so the leader needs time to notice that it is in the
  // minority. An overlapping fault can change which side that is.
  const alone = schedule.faults.filter((cut) => !schedule.faults.some((other) => isDuring(cut, other)));
  const lateStops = checkMinorityStops(history, { ...schedule, faults: alone }, { leaseMs: 2 * leaseMs });
  return {
    violations: [...violations.filter(({ promise }) => promise !== 'G9'), ...lateStops],
    epochs,
    hasLost: database.hasLost,
  };
}

describe('five nodes with consensus through a database', () => {
  test.each(seeds({ first: 301, count: 8, always: 1 }))(
    'all cluster invariants hold under random faults and database restarts, with seed %i',
    async (seed) => {
      const { violations, epochs } = await run(seed, { reconfigure: seed % 2 === 1 }, { restarts: true });
      expect(violations).toEqual([]);
      expect(epochs.length).toBeGreaterThan(0);
    },
  );

  test.each(seeds({ first: 401, count: 8, always: 0 }))(
    'all cluster invariants hold when the database loses recent writes, with seed %i',
    async (seed) => {
      const workload = mixedWorkload({ reconfigure: seed % 2 === 1 });
      const { violations, epochs, hasLost } = await run(seed, { workload }, { restarts: true, losses: true });
      expect(violations).toEqual([]);
      expect(Math.max(...epochs) > 1_000_000).toBe(hasLost);
    },
  );

  test.each(seeds({ first: 601, count: 8, always: 0 }))(
    'all cluster invariants hold when nodes lose the database, with seed %i',
    async (seed) => {
      const { violations, epochs } = await run(
        seed,
        { ...withoutStore, durationMs: 45_000 },
        { restarts: seed % 2 === 0, losses: seed % 4 === 1, disconnects: ['node-1', 'node-2', 'node-3'] },
        8_000,
      );
      expect(violations).toEqual([]);
      expect(epochs.length).toBeGreaterThan(0);
    },
  );

  test.each(seeds({ first: 701, count: 8, always: 0 }))(
    'all cluster invariants hold when nodes stall, with gossip membership or during a deploy, with seed %i',
    { timeout: 240_000 },
    async (seed) => {
      const isMixed = seed % 3 === 0;
      const config = seed % 4 < 2 ? {} : { gossip: gossip() };
      const { violations, epochs } = await run(
        seed,
        { durationMs: 80_000, faults: stalls(seed), config, isMixed, renewals: isMixed },
        { restarts: seed % 2 === 0, disconnects: ['node-1', 'node-2', 'node-3'] },
        8_000,
      );
      expect(violations).toEqual([]);
      expect(epochs.length).toBeGreaterThan(0);
    },
  );

  test.each(seeds({ first: 501, count: 1, always: 0 }))(
    'the simulation reports a lease violation if the write pause after database data loss is disabled, with seed %i',
    async (seed) => {
      const { violations } = await run(seed, withoutStore, { losses: true, skipsPause: true });
      expect(violations.map(({ text }) => text).join()).toMatch(/before its lease expired/);
    },
  );
});

test('all cluster invariants hold while shards are rebalanced by load', async () => {
  const database = new SimulatedDatabase();
  let moves = 0;
  await simulate({
    seed: 1,
    faults: [],
    workload: mixedWorkload({ hotEntities: true, clients: 1, everyMs: 500 }),
    config: {
      consensus: database.consensus,
      leaseMs: shortLeaseMs,
      rebalanceMinLoad: 0.005,
      rebalanceIntervalMs: 300,
    },
    outside: (simulation) => database.begin(simulation, {}),
    check: ({ processes }) => {
      for (const { cluster } of processes.values()) moves += cluster.inspect().ownership?.moves?.load ?? 0;
    },
  });
  expect(moves).toBeGreaterThan(0);
});
