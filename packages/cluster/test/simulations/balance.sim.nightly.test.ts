// Tests of load-based shard balancing, on simulated nodes whose entities use CPU time.
import { afterEach, beforeEach, expect, test } from 'vitest';
import { BusyWorld, ids } from './busy-world.ts';

let world: BusyWorld;
beforeEach(() => (world = new BusyWorld()));
afterEach(() => world.stop());

const spread = (counts: readonly number[]): number => Math.max(...counts) - Math.min(...counts);
const moves = (): number => world.moves('load') + world.moves('count');

test('shards move off a slow node, and do not return after an idle period or a leader change', async () => {
  await world.join({ a: 1, b: 1, c: 0.33 });
  const stopLoad = world.keepBusy('job', ids, 0.025);
  expect(await world.skew()).toBeGreaterThan(1.6);
  await world.advanceIntervals(6);
  expect(await world.skew()).toBeLessThan(1.2);
  expect(world.logs.at('info')).toContain('moving shards to balance the load');
  const [counts, moved] = [world.shardCounts(), moves()];
  stopLoad();
  await world.advanceIntervals(14);
  const leader = world.node('a').leader() ?? '';
  world.simulation.pause(leader, 1_900);
  await world.simulation.runUntil(
    () => ![leader, undefined].includes(world.node(leader === 'a' ? 'b' : 'a').leader()),
  );
  await world.advanceIntervals(3);
  expect([world.shardCounts(), moves(), world.movedBack]).toEqual([counts, moved, []]);
  expect(world.handled).toBe(world.sent);
});

test('entities without a store stay on a busy node unless balanceBy is set', async () => {
  world.balanceBy = undefined;
  await world.join({ a: 1, b: 1, c: 0.33 });
  world.keepBusy('job', ids, 0.025);
  const moved = moves();
  await world.advanceIntervals(8);
  expect(await world.skew()).toBeGreaterThan(1.6);
  expect(moves()).toBe(moved);
});

test('the load stays balanced as hot entities appear, a node joins, and that node leaves again', async () => {
  await world.join({ a: 1, b: 1, c: 1 });
  world.keepBusy('job', ids, 0.012, 600);
  world.keepBusy('task', (await world.idsOwnedBy('b', 'task')).slice(0, 3), 0.22, 150);
  expect(await world.skew()).toBeGreaterThan(2);
  await world.advanceIntervals(3);
  expect(await world.skew()).toBeLessThan(1.2);
  await world.join({ d: 1 });
  await world.advanceIntervals(10);
  expect(await world.skew()).toBeLessThan(1.2);
  expect(world.movedBack).toEqual([]);
  await world.leave('d');
  expect(await world.skew()).toBeLessThan(1.2);
});

test('an entity that would overload any node stays in place, and the other shards move off its node', async () => {
  await world.join({ a: 1, b: 1, c: 1 });
  const [hot = ''] = await world.idsOwnedBy('b', 'task');
  world.keepBusy('job', ids, 0.012, 900);
  world.keepBusy('task', [hot], 0.7, 150);
  await world.advanceIntervals(8);
  const moved = moves();
  await world.advanceIntervals(16);
  expect([world.hostHistory.get(`task/${hot}`), await world.idsOwnedBy('b'), moves()]).toEqual([
    ['b'],
    [],
    moved,
  ]);
  const { load, shards } = world.node('b').inspect();
  expect(load).toBeCloseTo(0.7, 0.8);
  expect(shards.find(({ kind }) => kind === 'task')?.busiest).toEqual([
    { shard: ids.indexOf(hot), load: expect.closeTo(0.7, 0.5) },
  ]);
});

test('a light load or a short spike moves no shards, and a new node still gets an equal share of the shards', async () => {
  await world.join({ a: 1, b: 0.5 });
  world.keepBusy('job', ids, 0.003, 900);
  const stopLoad = world.keepBusy('task', (await world.idsOwnedBy('a', 'task')).slice(0, 4), 0.2);
  await world.advanceIntervals(1);
  stopLoad();
  await world.advanceIntervals(10);
  await world.join({ c: 1 });
  await world.advanceIntervals(5);
  expect([world.moves('load'), spread(world.shardCounts()), spread(world.shardCounts('task'))]).toEqual([
    0, 1, 1,
  ]);
});

test('shard counts even out again long after the load has ended', async () => {
  await world.join({ a: 1, b: 0.25 }, { rebalanceIntervalMs: 200 });
  const stopLoad = world.keepBusy('job', ids, 0.012, 50);
  await world.simulation.runUntil(() => world.moves('load') > 0);
  await world.advanceIntervals(0.2);
  stopLoad();
  expect(spread(world.shardCounts())).toBeGreaterThan(1);
  await world.advanceIntervals(14);
  expect(world.shardCounts()).toEqual([16, 16]);
});

test.each(['disabled', 'unreported'])(
  'balancing falls back to shard counts if load balancing is off or a node reports no load (%s)',
  async (scenario) => {
    await world.join({ a: 1, b: 0.33 }, scenario === 'disabled' ? { rebalanceMinLoad: Infinity } : {});
    // Unless balancing is disabled, `c` reports no load, like a node of an earlier release.
    await world.join(
      { c: 1 },
      scenario === 'disabled' ? { rebalanceMinLoad: Infinity } : {},
      scenario === 'disabled',
    );
    world.keepBusy('job', ids, 0.02, 900);
    await world.advanceIntervals(8);
    expect([world.moves('load'), spread(world.shardCounts())]).toEqual([0, 1]);
  },
);
