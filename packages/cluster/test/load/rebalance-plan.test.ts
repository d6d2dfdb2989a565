import { describe, expect, test } from 'vitest';
import { RandomStream } from '@actor/core/testkit';
import type { ShardLoad } from '../../src/clustering/load/load-report.ts';
import {
  type MeasuredHost,
  planRebalance,
  rebalanceMovesMax,
} from '../../src/clustering/load/rebalance-plan.ts';
import { HostSpeeds } from '../../src/clustering/load/host-speeds.ts';

const sum = (loads: readonly number[]): number => loads.reduce((all, load) => all + load, 0);
const repeat = (count: number, load: number): number[] => Array.from({ length: count }, () => load);

/** Runs one plan and returns each host's shard loads afterwards, normalized to the standard speed. */
function loadsAfterPlan(
  hosts: readonly (readonly number[])[],
  slowness: readonly number[] = [],
  closed = -1,
): number[][] {
  const slow = (id: number): number => slowness[id] ?? 1;
  const targets = new Set([...hosts.keys()].filter((id) => id !== closed));
  const measuredHosts = hosts.map((loads, id): MeasuredHost => {
    const shards = loads.map((load, number) => ({ type: `${id}`, number, load: load * slow(id), targets }));
    const load = sum(loads) * slow(id);
    return { id, low: load, high: load, shards: shards.toSorted((one, other) => other.load - one.load) };
  });
  const moves = planRebalance(measuredHosts, { minLoad: 0.25, factor: (from, to) => slow(to) / slow(from) });
  const after = hosts.map((): number[] => []);
  for (const [id, loads] of hosts.entries())
    for (const [number, load] of loads.entries()) {
      const move = moves.find(({ shard, from }) => from === id && shard.number === number);
      after[move?.to ?? id]?.push(load);
    }
  return after;
}

describe('a rebalance plan', () => {
  test.each([
    ['a light load', [[0.1, 0.1], []]],
    ['a small difference', [repeat(55, 0.01), repeat(50, 0.01)]],
    ['a single shard that carries all the load', [[0.9], [0.1]]],
    ['a gain that is too small', [[0.9, 0.01], [0.1]]],
  ])('a rebalance plan moves no shards for %s', (_, hosts) => {
    expect(loadsAfterPlan(hosts)).toEqual(hosts);
  });

  test('a rebalance plan moves the heaviest shard that fits on another host', () => {
    expect(loadsAfterPlan([[0.4, 0.3, 0.05, 0.05], []])).toEqual([[0.3, 0.05, 0.05], [0.4]]);
  });

  test('a rebalance plan swaps a heavy shard for light ones when no single shard fits', () => {
    const [one = [], other = []] = loadsAfterPlan([[0.3, 0.3], repeat(8, 0.04)]);
    expect(Math.max(sum(one), sum(other))).toBeLessThan(0.53);
  });

  test('a rebalance plan moves no heavy shard to a slow host or to an ineligible one', () => {
    expect(loadsAfterPlan([[0.3, 0.3], []], [1, 3])).toEqual([[0.3, 0.3], []]);
    expect(loadsAfterPlan([[0.3, 0.3], [], [0.1]], [], 1)).toEqual([[0.3], [], [0.3, 0.1]]);
  });

  test('a rebalance plan has a limited number of moves', () => {
    expect(loadsAfterPlan([repeat(900, 0.001), []])[1]).toHaveLength(rebalanceMovesMax);
  });

  test('rebalance plans never raise the highest load, and converge', () => {
    for (let seed = 1; seed <= 200; seed += 1) {
      const random = new RandomStream(seed);
      const slowness = repeat(2 + random.below(4), 1).map(() => random.pick([0.5, 1, 1, 3]));
      let hosts = slowness.map(() => repeat(random.below(20), 1).map(() => random.next() ** 6 * 0.3));
      const highest = (): number => Math.max(...hosts.map((loads, id) => sum(loads) * (slowness[id] ?? 1)));
      for (let plan = 0; plan < 10; plan += 1) {
        const before = highest();
        hosts = loadsAfterPlan(hosts, slowness);
        expect(highest()).toBeLessThanOrEqual(before + 1e-9);
      }
      expect(loadsAfterPlan(hosts, slowness)).toEqual(hosts);
    }
  });
});

describe('host speed estimates', () => {
  const shards = (...msEach: number[]): ShardLoad[] => msEach.map((ms, shard) => ['cart', shard, 0.01, ms]);
  const learn = (slowness: HostSpeeds, ...reports: ShardLoad[][]): void =>
    slowness.update(new Map(reports.entries()));

  test('a host’s speed estimate ignores outlier shards, and is not updated from too few shards', () => {
    const slowness = new HostSpeeds();
    learn(slowness, shards(1, 1, 1, 50, 90), shards(3, 3, 3, 3, 3), shards(1.1, 1.1, 1.1, 1.1, 1.1));
    learn(slowness, shards(1, 1, 1, 50, 90), shards(200), shards(1.1, 1.1, 1.1, 1.1, 1.1));
    expect([slowness.slowdownFactor(0, 1), slowness.slowdownFactor(0, 2)]).toEqual([expect.closeTo(3), 1]);
  });
});
