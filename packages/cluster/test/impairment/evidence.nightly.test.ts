// Tests on which evidence from its witnesses a node gives up, and on which it returns.

import { pause } from '@actor/core/plugin';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { failuresOfCalls, startCounters } from '../replicated-store/counters.ts';
import { ImpairmentWorld, refuse, sharedDatabase } from './impairment-world.ts';

let world: ImpairmentWorld;
beforeEach(() => (world = new ImpairmentWorld()));
afterEach(() => world.stop());

/** Starts the nodes `a` and `b`, which share a database. */
async function startTwo(travel: (name: string) => Promise<void> | void = () => {}): Promise<void> {
  const config = { joinAddresses: ['a.test:1', 'b.test:1'], bootstrapExpect: 2 };
  await startCounters(world, 'ab', () => config, sharedDatabase(travel));
}

test('the broken one of two nodes stays away until its own probes pass', async () => {
  let cutOff = '';
  await startTwo((name) => (name === cutOff ? refuse() : undefined));
  cutOff = 'b';
  expect(await world.unreadyUnderLoad('ab', 6)).toBe('b');
  for (let second = 0; second < 45; second += 1) {
    await world.simulation.advance(1_000);
    expect(world.unready()).toBe('b');
  }
  cutOff = '';
  await world.simulation.advance(31_000);
  expect(world.unready()).toBe('');
});

test('a node that has given up stays away while its witnesses have nothing to say', async () => {
  let cutOff = '';
  await world.startWithDatabase((name) => (name === cutOff ? refuse() : undefined));
  cutOff = 'b';
  expect(await world.unreadyUnderLoad('abc', 6)).toBe('b');
  await world.simulation.advance(12_000);
  // With such long rounds, the witnesses have no recent probes.
  for (const name of 'ac') world.node(name).reconfigure({ probeTimeoutMs: 600_000 });
  await world.simulation.advance(45_000);
  expect(world.unready()).toBe('b');
});

test('a node that has given up returns if the database fails for all nodes', async () => {
  let cutOff = '';
  await world.startWithDatabase((name) => (cutOff.includes(name) ? refuse() : undefined));
  cutOff = 'b';
  expect(await world.unreadyUnderLoad('abc', 6)).toBe('b');
  cutOff = 'abc';
  await world.simulation.advance(32_000);
  expect(world.unready()).toBe('');
  cutOff = '';
});

test('the follower of two nodes keeps its entities while the leader’s event loop is busy', async () => {
  const config = {
    joinAddresses: ['a.test:1', 'b.test:1'],
    bootstrapExpect: 2,
    leaseMs: 10_000,
    electionTimeoutMs: 2_000,
  };
  await startCounters(
    world,
    'ab',
    () => config,
    sharedDatabase(() => {}),
  );
  const stop = world.keepBusy(world.node('a').leader() ?? '', 700);
  expect(await world.unreadyUnderLoad('ab', 30)).toBe('');
  stop();
});

test('the broken one of two nodes stays away although the other’s store is late now and then', async () => {
  let cutOff = '';
  await startTwo(async (name) => {
    if (name === cutOff) refuse();
    if (world.unready() !== '' && world.simulation.nowMs % 8_000 < 500)
      await pause(world.seat(name).runtime, 600);
  });
  cutOff = 'b';
  expect(await world.unreadyUnderLoad('ab', 6)).toBe('b');
  await world.simulation.advance(45_000);
  expect(world.unready()).toBe('b');
  cutOff = '';
});

test('a node without its database gives up although one witness is only just on time', async () => {
  let isFaulty = false;
  await world.startWithDatabase(async (name) => {
    if (isFaulty && name === 'b') refuse();
    if (isFaulty && name === 'c') await pause(world.seat(name).runtime, 300);
  });
  isFaulty = true;
  expect(await world.unreadyUnderLoad('abc', 8)).toBe('b');
  isFaulty = false;
});

test('a node without its database doesn’t wait for a newer one that is late now and then', async () => {
  let [broken, late] = ['', ''];
  const storeOf = sharedDatabase(async (name) => {
    if (name === broken) refuse();
    if (name === late && world.simulation.nowMs % 3_000 < 500) await pause(world.seat(name).runtime, 600);
  });
  await startCounters(world, 'abcde', () => ({ leaseMs: 10_000 }), storeOf);
  const hosts =
    world
      .node('a')
      .inspect()
      .ownership?.hosts.map(({ nodeId }) => nodeId) ?? [];
  late = hosts.at(-1) ?? '';
  await failuresOfCalls(world, 'abcde', 6_000);
  broken = hosts[0] ?? '';
  expect(await world.unreadyUnderLoad('abcde', 12)).toBe(broken);
  [broken, late] = ['', ''];
});
