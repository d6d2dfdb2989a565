// Tests that a node whose disk has stalled leaves its shards to the other nodes, but only if they can do better.

import { actor, ask, protocol } from '@actor/core';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { LogRecorder, World } from '../world.ts';
import { failuresOfCalls, startCounters } from './counters.ts';

const printer = actor(protocol('printer', { ping: ask<void, string>() }), { on: { ping: () => 'pong' } });

let world: World;
beforeEach(() => (world = new World()));
afterEach(() => world.stop());

function setSyncMs(names: string, ms: number): void {
  for (const name of names) world.disks.get(name)?.faults.slow(ms);
}
const hostsSeenBy = (name: string): string =>
  (world.node(name).inspect().ownership?.hosts ?? [])
    .map(({ nodeId }) => nodeId)
    .sort()
    .join('');

/** Starts three nodes. Returns the name of one with the role, and the names of the others. */
async function startWith(role: 'leader' | 'follower'): Promise<readonly [string, string]> {
  await startCounters(world, 'abc', () => ({ bootstrapExpect: 3 }));
  await failuresOfCalls(world, 'abc', 1_000);
  const leaders = world
    .node('a')
    .inspect()
    .groups.map(({ leader }) => leader);
  const name = (role === 'leader' ? leaders[0] : [...'abc'].find((one) => !leaders.includes(one))) ?? '';
  return [name, 'abc'.replace(name, '')];
}

test.each([
  ['follower', 1_500],
  ['follower', 3_000],
  ['follower', 20_000],
  ['leader', 1_500],
  ['leader', 3_000],
  ['leader', 20_000],
] as const)('no keyed call fails when the syncs of a %s take %i ms, or when it returns', async (role, ms) => {
  const [slow, others] = await startWith(role);
  setSyncMs(slow, ms);
  expect(await failuresOfCalls(world, others, 8_000)).toEqual([]);
  expect(world.node(slow).health().reasons).toEqual([expect.stringContaining('disk has stalled')]);
  setSyncMs(slow, 0);
  while (hostsSeenBy(others.charAt(0)) !== 'abc' && world.simulation.nowMs < 60_000)
    expect(await failuresOfCalls(world, others, 2_000)).toEqual([]);
  expect(await failuresOfCalls(world, 'abc', 2_000)).toEqual([]);
  expect(world.node(slow).health().ready).toBe(true);
  expect(world.node(slow).inspect().shards[0]?.owned).toBe(2);
});

test('a node whose disk is still slow takes no shards back when the cluster is idle', async () => {
  const [slow, others] = await startWith('follower');
  setSyncMs(slow, 3_000);
  await failuresOfCalls(world, others, 4_000);
  for (let second = 0; second < 30; second += 1) {
    expect(hostsSeenBy(others.charAt(0))).toBe(others);
    await world.simulation.advance(1_000);
  }
});

test('a hiccup costs a node the same short time, however often it recurs', async () => {
  const [slow, others] = await startWith('follower');
  for (let hiccup = 0; hiccup < 5; hiccup += 1) {
    world.disks.get(slow)?.faults.stall(2_500);
    expect(await failuresOfCalls(world, others, 3_000)).toEqual([]);
    await world.simulation.advance(17_000);
    expect(world.node(slow).health().ready).toBe(true);
  }
});

test.each([
  ['follower', 2_500],
  ['follower', 4_500],
  ['leader', 2_500],
] as const)('one hiccup of a %s for %i ms aborts no lock', async (role, ms) => {
  const [slow, others] = await startWith(role);
  const locks = await world.simulation.settle(
    Promise.all([...'abc'].map((name) => world.node(name).lock(name))),
  );
  world.disks.get(slow)?.faults.stall(ms);
  expect(await failuresOfCalls(world, others, 10_000)).toEqual([]);
  expect(locks.map(({ signal }) => signal.aborted)).toEqual([false, false, false]);
  await world.simulation.settle(Promise.all(locks.map((lock) => lock.release())));
});

test.each([
  ['abc', 900],
  ['abc', 3_000],
  ['a', 3_000],
])(
  'the nodes %s stay ready while all their syncs take %i ms, and serve soon afterwards',
  async (names, ms) => {
    await startCounters(world, names, () => ({
      joinAddresses: [...names].map((name) => `${name}.test:1`),
      bootstrapExpect: names.length,
    }));
    await failuresOfCalls(world, names, 1_000);
    setSyncMs(names, ms);
    await failuresOfCalls(world, names, 10_000);
    expect([...names].flatMap((name) => world.node(name).health().reasons)).toEqual([]);
    setSyncMs(names, 0);
    await world.simulation.advance(6_000);
    expect(await failuresOfCalls(world, names, 1_000)).toEqual([]);
    expect(hostsSeenBy('a')).toBe(names);
  },
);

test('a stalled node keeps serving an entity type that no other node hosts', async () => {
  const [slow, others] = await startWith('follower');
  const printers = world.node(slow).entities(printer, { shards: 1 });
  await world.simulation.advance(500);
  setSyncMs(slow, 3_000);
  await failuresOfCalls(world, others, 4_000);
  expect(await world.simulation.settle(printers.get('1').ask.ping())).toBe('pong');
});

test('the only two hosts of an entity type don’t keep leaving it to each other after both have stalled', async () => {
  const log = new LogRecorder();
  await startCounters(world, 'abcde', () => ({ logger: log.logger }));
  for (const name of 'de') world.node(name).entities(printer, { shards: 2 });
  await world.simulation.advance(1_000);
  setSyncMs('de', 1_500);
  await failuresOfCalls(world, 'a', 3_000);
  setSyncMs('de', 0);
  await world.simulation.advance(6_000);
  expect(log.at('warn').filter((line) => line.includes('disk has stalled'))).toHaveLength(2);
});

test.each([
  ['keeps its shards if its disk is fast again', 0, false],
  ['withdraws again if its disk is still slow', 1_500, true],
])('a stalled node that had to return for the restart of another %s', async (_, ms, isAway) => {
  const [slow, others] = await startWith('follower');
  setSyncMs(slow, 1_500);
  await failuresOfCalls(world, others, 3_000);
  setSyncMs(slow, 0);
  await world.simulation.advance(2_000);
  await world.simulation.settle(world.node(others.charAt(0)).stop());
  await startCounters(world, others.charAt(0));
  setSyncMs(slow, ms);
  await failuresOfCalls(world, others, isAway ? 8_000 : 1_000);
  expect(hostsSeenBy(others.charAt(0))).toBe(isAway ? others : 'abc');
});

test('a stalled node loses its lock before another gets it, and names its disk when it is asked for one', async () => {
  const [slow, others] = await startWith('follower');
  const { signal } = await world.simulation.settle(world.node(slow).lock('report'));
  const wasAborted = world
    .node(others.charAt(0))
    .lock('report', { timeoutMs: 8_000 })
    .then(() => signal.aborted);
  setSyncMs(slow, 3_000);
  await failuresOfCalls(world, others, 8_000);
  expect(await wasAborted).toBe(true);
  const locking = world.node(slow).lock('other', { timeoutMs: 100 });
  await expect(world.simulation.settle(locking)).rejects.toThrow('disk has stalled');
});
