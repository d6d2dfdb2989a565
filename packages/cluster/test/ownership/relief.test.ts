import { describe, expect, test } from 'vitest';
import { RandomStream } from '@actor/core/testkit';
import type { ShardLoad } from '../../src/load/load-report.ts';
import { type Carrier, relieve, reliefsMax } from '../../src/ownership/relief.ts';
import { Slowness } from '../../src/ownership/slowness.ts';

const sum = (loads: readonly number[]): number => loads.reduce((all, load) => all + load, 0);
const times = (count: number, load: number): number[] => Array.from({ length: count }, () => load);

/** The loads of the shards of each host after one plan, as they would be at the usual speed. */
function planned(
  hosts: readonly (readonly number[])[],
  slowness: readonly number[] = [],
  closed = -1,
): number[][] {
  const slow = (id: number): number => slowness[id] ?? 1;
  const takers = new Set([...hosts.keys()].filter((id) => id !== closed));
  const carriers = hosts.map((loads, id): Carrier => {
    const shards = loads.map((load, number) => ({ kind: `${id}`, number, load: load * slow(id), takers }));
    const load = sum(loads) * slow(id);
    return { id, low: load, high: load, shards: shards.toSorted((one, other) => other.load - one.load) };
  });
  const reliefs = relieve(carriers, { minLoad: 0.25, factor: (from, to) => slow(to) / slow(from) });
  const after = hosts.map((): number[] => []);
  for (const [id, loads] of hosts.entries())
    for (const [number, load] of loads.entries()) {
      const relief = reliefs.find(({ shard, from }) => from === id && shard.number === number);
      after[relief?.to ?? id]?.push(load);
    }
  return after;
}

describe('a plan', () => {
  test.each([
    ['a light load', [[0.1, 0.1], []]],
    ['a small difference', [times(55, 0.01), times(50, 0.01)]],
    ['one shard that is all the load', [[0.9], [0.1]]],
    ['a gain that is not worth a move', [[0.9, 0.01], [0.1]]],
  ])('moves nothing for %s', (_, hosts) => {
    expect(planned(hosts)).toEqual(hosts);
  });

  test('moves the heaviest shard that fits', () => {
    expect(planned([[0.4, 0.3, 0.05, 0.05], []])).toEqual([[0.3, 0.05, 0.05], [0.4]]);
  });

  test('trades a heavy shard for light ones where nothing fits', () => {
    const [one = [], other = []] = planned([[0.3, 0.3], times(8, 0.04)]);
    expect(Math.max(sum(one), sum(other))).toBeLessThan(0.53);
  });

  test('puts no heavy shard on a slow host, and none on a host that may not own it', () => {
    expect(planned([[0.3, 0.3], []], [1, 3])).toEqual([[0.3, 0.3], []]);
    expect(planned([[0.3, 0.3], [], [0.1]], [], 1)).toEqual([[0.3], [], [0.3, 0.1]]);
  });

  test('has a budget', () => {
    expect(planned([times(900, 0.001), []])[1]).toHaveLength(reliefsMax);
  });

  test('never raises the highest load, and plans come to an end', () => {
    for (let seed = 1; seed <= 200; seed += 1) {
      const random = new RandomStream(seed);
      const slowness = times(2 + random.below(4), 1).map(() => random.pick([0.5, 1, 1, 3]));
      let hosts = slowness.map(() => times(random.below(20), 1).map(() => random.next() ** 6 * 0.3));
      const highest = (): number => Math.max(...hosts.map((loads, id) => sum(loads) * (slowness[id] ?? 1)));
      for (let plan = 0; plan < 10; plan += 1) {
        const before = highest();
        hosts = planned(hosts, slowness);
        expect(highest()).toBeLessThanOrEqual(before + 1e-9);
      }
      expect(planned(hosts, slowness)).toEqual(hosts);
    }
  });
});

describe('the slowness of a host', () => {
  const shards = (...msEach: number[]): ShardLoad[] => msEach.map((ms, shard) => ['cart', shard, 0.01, ms]);
  const learn = (slowness: Slowness, ...reports: ShardLoad[][]): void =>
    slowness.learn(new Map(reports.entries()));

  test('is that of its median shard, and stays when the host has too few shards', () => {
    const slowness = new Slowness();
    learn(slowness, shards(1, 1, 1, 50, 90), shards(3, 3, 3, 3, 3), shards(1.1, 1.1, 1.1, 1.1, 1.1));
    learn(slowness, shards(1, 1, 1, 50, 90), shards(200), shards(1.1, 1.1, 1.1, 1.1, 1.1));
    expect([slowness.factor(0, 1), slowness.factor(0, 2)]).toEqual([expect.closeTo(3), 1]);
  });
});
