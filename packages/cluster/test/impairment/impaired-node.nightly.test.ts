// Tests which node gives up its work under a lasting fault, and that none does if no other node can do better.

import { actor, ask, protocol } from '@actor/core';
import { pause } from '@actor/core/plugin';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { replicatedState } from '../../src/index.ts';
import { counter, failuresOfCalls, startCounters } from '../replicated-store/counters.ts';
import { ImpairmentWorld, refuse, sharedDatabase } from './impairment-world.ts';

let world: ImpairmentWorld;
beforeEach(() => (world = new ImpairmentWorld()));
afterEach(() => world.stop());

const groupsSeenBy = (name: string) => world.node(name).inspect().groups;
const without = (names: string, ...others: readonly (string | undefined)[]): string =>
  [...names].filter((name) => !others.includes(name)).join('');
const followersOf = (names: string): string =>
  without(names, ...groupsSeenBy('a').map(({ leader }) => leader));

function delay(name: string, delayMinMs: number): void {
  for (const side of ['to', 'from']) world.network.setDelay({ delayMinMs, delayMeanMs: 1 }, { [side]: name });
}

const printer = actor(protocol('printer', { ping: ask<void, string>() }), { on: { ping: () => 'pong' } });

test('of two followers that can’t reach each other, one gives up, names the other, and returns afterwards', async () => {
  await startCounters(world, 'abcde');
  const [one = '', other = ''] = followersOf('abcde');
  const heal = world.network.partition([one], [other]);
  const away = await world.unreadyUnderLoad('abcde', 12);
  expect(away).toBeOneOf([one, other]);
  expect(world.node(away).health().reasons).toEqual([
    expect.stringContaining(`its messages to the node ${without(one + other, away)} are lost or late`),
  ]);
  expect([...'abcde'].filter((name) => world.node(name).inspect().ownership?.isWithdrawn)).toEqual([away]);
  expect(await failuresOfCalls(world, without('abcde', away), 4_000)).toEqual([]);
  heal();
  await world.simulation.advance(40_000);
  expect([world.unready(), world.node(away).inspect().shards[0]?.owned]).toEqual(['', 1]);
  expect(await failuresOfCalls(world, 'abcde', 2_000)).toEqual([]);
});

test('a node that has given up stays away while its link still loses a few frames', async () => {
  await startCounters(world, 'abcd');
  const [one = '', other = ''] = followersOf('abcd');
  const lose = (lossRate: number): void => world.network.set({ lossRate }, { from: one, to: other });
  lose(0.7);
  await world.simulation.runUntil(() => world.unready() !== '');
  const away = world.unready();
  lose(0.04);
  for (let second = 0; second < 40; second += 1) {
    await world.simulation.advance(1_000);
    expect(world.unready()).toBe(away);
  }
});

test('an idle broken link is also found by nodes whose event loops are busy', async () => {
  await startCounters(world, 'abcd');
  const [one = '', other = ''] = followersOf('abcd');
  const stop = world.keepBusy(one + other, 20);
  world.network.partition([one], [other]);
  await world.simulation.advance(14_000);
  stop();
  expect(world.unready()).toBeOneOf([one, other]);
});

test('a broken link is found before any call needs it', async () => {
  await startCounters(world, 'abcd');
  const [one = '', other = ''] = followersOf('abcd');
  world.network.partition([one], [other]);
  await world.simulation.advance(12_000);
  expect(world.unready()).toBeOneOf([one, other]);
});

test('the node that is the end of two broken links gives up alone, although it is the oldest host', async () => {
  await startCounters(world, 'abcde');
  const hosts =
    world
      .node('a')
      .inspect()
      .ownership?.hosts.map(({ nodeId }) => nodeId) ?? [];
  const [oldest = '', ...others] = hosts.filter((name) => followersOf('abcde').includes(name));
  world.network.partition([oldest], others.slice(0, 2));
  expect(await world.unreadyUnderLoad('abcde', 12)).toBe(oldest);
});

test.each([0, 1])(
  'if end %i of a broken link is the only host of a type, the other end gives up',
  async (end) => {
    await startCounters(world, 'abcde');
    const ends = [...followersOf('abcde')].slice(0, 2);
    const [needed = '', other = ''] = end === 0 ? ends : ends.toReversed();
    world.node(needed).entities(printer, { shards: 1 });
    await world.simulation.advance(500);
    world.network.partition([needed], [other]);
    expect(await world.unreadyUnderLoad('abcde', 12)).toBe(other);
  },
);

test('of the only two hosts, one gives up if both reach the leader but not each other', async () => {
  const nodes = [...'abc'].map((name) => world.make(name, world.withRaft(name)));
  await world.simulation.settle(Promise.all(nodes.map((node) => node.start())));
  const [one = '', other = ''] = followersOf('abc');
  for (const name of [one, other])
    world.node(name).entities(counter, { store: replicatedState(), shards: 6 });
  await world.simulation.advance(3_000);
  world.network.partition([one], [other]);
  const away = await world.unreadyUnderLoad(one + other, 10);
  expect(away).toBeOneOf([one, other]);
  expect(await failuresOfCalls(world, without(one + other, away), 2_000)).toEqual([]);
});

test('a leader whose links are all slow gives up its leadership and its vote, and no other node gives up', async () => {
  await startCounters(world, 'abcd');
  const slow = groupsSeenBy('a')[0]?.leader ?? '';
  const others = without('abcd', slow);
  delay(slow, 750);
  expect(await world.unreadyUnderLoad(others, 15)).toBe(slow);
  expect(groupsSeenBy(others.charAt(0)).map(({ voters }) => voters.join(''))).toEqual([others, others]);
  expect(await failuresOfCalls(world, others, 2_000)).toEqual([]);
});

test('no follower gives up because the links of the store’s leader lose a few frames', async () => {
  await startCounters(world, 'abcd');
  const leader = groupsSeenBy('a').at(-1)?.leader ?? '';
  for (const side of ['to', 'from']) world.network.set({ lossRate: 0.01 }, { [side]: leader });
  expect(without(await world.unreadyUnderLoad('abcd', 40), leader)).toBe('');
});

test('a voter whose disk is slow leaves its vote to an observer, so that the cluster survives a crash', async () => {
  await startCounters(world, 'abcd');
  const { leader = '', voters = [] } = groupsSeenBy('a')[0] ?? {};
  const [slow = '', crashed = ''] = without(voters.join(''), leader);
  world.disks.get(slow)?.faults.slow(3_000);
  await failuresOfCalls(world, leader, 8_000);
  world.simulation.kill(crashed);
  await world.simulation.advance(8_000);
  expect(await failuresOfCalls(world, leader, 2_000)).toEqual([]);
});

test('a far node keeps its entities if its probeTimeoutMs allows for the distance', async () => {
  await startCounters(world, 'abc');
  const far = followersOf('abc').charAt(0);
  world.node(far).reconfigure({ probeTimeoutMs: 2_000 });
  delay(far, 300);
  expect(await world.unreadyUnderLoad('abc', 15)).toBe('');
  world.node(far).reconfigure({ probeTimeoutMs: 500 });
  expect(await world.unreadyUnderLoad('abc', 15)).toBe(far);
});

test('a node that alone can’t reach the database gives up, and names the store', async () => {
  let cutOff = '';
  await world.startWithDatabase((name) => (name === cutOff ? refuse() : undefined));
  cutOff = 'b';
  expect(await world.unreadyUnderLoad('abc', 8)).toBe('b');
  expect(world.node('b').health().reasons).toEqual([
    expect.stringContaining('its calls to the store of "counter" fail or are late'),
  ]);
  expect(await failuresOfCalls(world, 'ac', 2_000)).toEqual([]);
});

test('a node that alone can’t reach the database gives up although all Raft logs are slow', async () => {
  let cutOff = '';
  await world.startWithDatabase((name) => (name === cutOff ? refuse() : undefined));
  for (const disk of world.disks.values()) disk.faults.slow(400);
  cutOff = 'b';
  const keepWriting = async (): Promise<void> => {
    while (cutOff !== '') await (await world.node('a').lock('busy')).release();
  };
  keepWriting().catch(() => {});
  expect(await world.unreadyUnderLoad('abc', 12)).toBe('b');
  cutOff = '';
});

test('a node gives up if every twelfth of its store calls is late, although the others are quick', async () => {
  let [lossy, calls] = ['', 0];
  await world.startWithDatabase(async (name) => {
    const runtime = world.seats.get(name)?.runtime;
    if (name === lossy && runtime !== undefined && (calls += 1) % 12 === 0) await pause(runtime, 900);
  });
  lossy = 'b';
  expect(await world.unreadyUnderLoad('abc', 10)).toBe('b');
});

test('a node compares its store with that of a host of the same type, however many other hosts there are', async () => {
  let cutOff = '';
  const storeOf = sharedDatabase((name) => (name === cutOff ? refuse() : undefined));
  const nodes = [...'abcdef'].map((name) => world.make(name, world.withRaft(name)));
  for (const node of nodes) node.entities(printer, { shards: 1 });
  await world.simulation.settle(Promise.all(nodes.map((node) => node.start())));
  await world.simulation.runUntil(() => nodes.every((node) => node.inspect().ownership?.hosts.length === 6));
  // Otherwise, a node would first ask the hosts that registered just before it.
  const [oldest = '', , , , , newest = ''] =
    nodes[0]?.inspect().ownership?.hosts.map(({ nodeId }) => nodeId) ?? [];
  for (const name of [oldest, newest])
    world.node(name).entities(counter, { store: storeOf(name), shards: 6 });
  await world.simulation.advance(1_000);
  cutOff = newest;
  expect(await world.unreadyUnderLoad(oldest, 5)).toBe(newest);
});

test('a probe that was lost in an outage for all nodes doesn’t count once the database is back', async () => {
  let outage: Promise<void> | undefined;
  // The failover resets the connections of the other nodes, but those of `b` only time out.
  await world.startWithDatabase((name) =>
    outage?.then((): Promise<void> => (name === 'b' ? new Promise<void>(() => {}) : refuse())),
  );
  outage = new Promise((resolve) =>
    world.simulation.after(3_000, () => {
      outage = undefined;
      resolve();
    }),
  );
  expect(await world.unreadyUnderLoad('abc', 12)).toBe('');
});

test('a node that has given up returns for a new entity type that no other node hosts', async () => {
  let cutOff = '';
  await world.startWithDatabase((name) => (name === cutOff ? refuse() : undefined));
  cutOff = 'b';
  expect(await world.unreadyUnderLoad('abc', 6)).toBe('b');
  const printers = world.node('b').entities(printer, { shards: 1 });
  expect(await world.simulation.settle(printers.get('1').ask.ping())).toBe('pong');
});

test('a node whose store calls were lost for two seconds is back within half a minute', async () => {
  let cutOff = '';
  await world.startWithDatabase((name) => (name === cutOff ? new Promise(() => {}) : undefined));
  cutOff = 'b';
  world.simulation.after(2_000, () => (cutOff = ''));
  await failuresOfCalls(world, 'abc', 8_000);
  await world.simulation.advance(20_000);
  expect(world.unready()).toBe('');
});

test('an impaired node that must keep its entities stays ready, and warns of what fails', async () => {
  let cutOff = '';
  await world.startWithDatabase((name) => (name === cutOff ? refuse() : undefined));
  world.node('b').entities(printer, { shards: 1 });
  cutOff = 'b';
  expect(await world.unreadyUnderLoad('abc', 8)).toBe('');
  expect(world.node('b').health().warnings).toContainEqual(
    expect.stringContaining('impaired, because its calls to the store of "counter"'),
  );
});

test.each([
  ['is down', (): number => refuse()],
  ['fails a third of all calls', (random: number): number => (random < 1 / 3 ? refuse() : 0)],
  ['delays a twelfth of all calls', (random: number): number => (random < 1 / 12 ? 900 : 0)],
  ['takes seconds for one call in a hundred', (random: number): number => (random < 0.01 ? 2_000 : 0)],
  ['takes about as long as a probe may', (random: number) => 400 + 200 * random],
] as const)('no node gives up if the database %s for all of them', async (_, drawMs) => {
  let isFaulty = false;
  const random = world.simulation.random('database');
  await world.startWithDatabase(async (name) => {
    const runtime = world.seats.get(name)?.runtime;
    if (isFaulty && runtime !== undefined) await pause(runtime, drawMs(random.next()));
  });
  isFaulty = true;
  expect(await world.unreadyUnderLoad('abc', 40)).toBe('');
  isFaulty = false;
});

test('a node whose event loop is busy keeps its entities, because they would overwhelm the next owner too', async () => {
  let busy = '';
  await world.startWithDatabase(async (name) => {
    const runtime = world.seats.get(name)?.runtime;
    // A statement takes several turns of the event loop.
    if (name === busy && runtime !== undefined) for (const _ of 'abcd') await pause(runtime, 1);
  });
  busy = followersOf('abc').charAt(0);
  const block = (): void => {
    if (busy === '') return;
    world.simulation.pause(busy, 180);
    world.simulation.after(180.5, block);
  };
  block();
  expect(await world.unreadyUnderLoad('abc', 15)).toBe('');
  busy = '';
});

test('healthy nodes send no probes to their store', async () => {
  let calls = 0;
  await world.startWithDatabase(() => void (calls += 1));
  await failuresOfCalls(world, 'abc', 2_000);
  await world.simulation.advance(5_000);
  calls = 0;
  await world.simulation.advance(20_000);
  expect(calls).toBe(0);
});
