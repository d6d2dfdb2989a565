// Tests of stored state and Raft voters when nodes leave permanently, and when they stop in order to restart.
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { ask, durable, protocol } from '@actor/core';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import { type ClusterManager, replicatedState } from '../../src/index.ts';
import { World } from '../world.ts';

let world: World;
beforeEach(() => (world = new World()));
afterEach(() => world.stop());

const Account = protocol('account', { deposit: ask<number, number>() });
const account = durable(Account, {
  state: () => ({ balance: 0 }),
  apply: (state, sum: number) => void (state.balance += sum),
  on: {
    deposit(ctx, sum) {
      ctx.record(sum);
      return ctx.state.balance;
    },
  },
});

const { settle } = simulatedTime(() => world.simulation);

/** Concurrently starts nodes that host the accounts. */
async function startNodes(names: string): Promise<void> {
  const nodes = [...names].map((name) => {
    const joinAddresses = [...'abcdef'].map((other) => `${other}.test:1`);
    const node = world.make(name, { ...world.withRaft(name), joinAddresses, bootstrapExpect: 3 });
    node.entities(account, { shards: 8, store: replicatedState() });
    return node.start();
  });
  await settle(Promise.all(nodes));
}

const stopNodes = (names: string): Promise<unknown> =>
  settle(Promise.all([...names].map((name) => world.node(name).stop())));

/** Deposits 1 through the given node, and returns the new balance. */
const deposit = (name: string): Promise<number> =>
  settle(world.node(name).entities(Account).get('ada').ask.deposit(1, { timeoutMs: 20_000 }));

const voters = (names: string): string =>
  [...names].filter((name) => ['leader', 'follower'].includes(world.node(name).role())).join('');

const waitForVoters = (names: string, expected = names, withinMs = 20_000): Promise<void> =>
  world.simulation.runUntil(() => voters(names) === expected, {
    what: `the voters are ${expected}`,
    withinMs,
  });

async function leave(name: string): Promise<void> {
  const node: ClusterManager = world.node(name);
  await settle(node.leave());
  await settle(node.stop());
}

describe('a node that leaves permanently', () => {
  test('all nodes can be replaced one by one with differently named nodes, without losing data', async () => {
    await startNodes('abc');
    await waitForVoters('abc');
    let balance = await deposit('a');
    for (const [next = '', last = ''] of ['da', 'eb', 'fc']) {
      await startNodes(next);
      await world.simulation.runUntil(() => world.node(next).role() === 'observer');
      await leave(last);
      expect(await deposit(next)).toBe((balance += 1));
    }
    await waitForVoters('def');
  });

  test('a cluster keeps working as nodes leave, down to a single node', async () => {
    await startNodes('abc');
    await waitForVoters('abc');
    expect(await deposit('c')).toBe(1);
    await leave('a');
    expect(await deposit('c')).toBe(2);
    await settle(world.node('b').stop({ leave: true }));
    expect(await deposit('c')).toBe(3);
  });
});

describe('a node that stops', () => {
  test('a non-voting node is promptly promoted to replace a Raft voter that stops', async () => {
    await startNodes('abc');
    await waitForVoters('abc');
    await startNodes('d');
    await world.simulation.runUntil(() => world.node('d').role() === 'observer');
    await stopNodes('a');
    await waitForVoters('bcd', 'bcd', 5_000);
    await stopNodes('b');
    expect(await deposit('d')).toBe(1);
  });

  test('the last node to stop leaves no timers, even though no peer confirms its shutdown', async () => {
    await startNodes('abc');
    await deposit('a');
    await stopNodes('ab');
    const { runtime } = world.seat('c');
    const pendingTimers = new Set<number>();
    const after = runtime.after.bind(runtime);
    let count = 0;
    runtime.after = (ms, body) => {
      const number = (count += 1);
      const timer = after(ms, () => {
        pendingTimers.delete(number);
        body();
      });
      pendingTimers.add(number);
      return { cancel: () => (pendingTimers.delete(number), timer.cancel()) };
    };
    await stopNodes('c');
    await world.simulation.advance(100);
    expect(count).toBeGreaterThan(0);
    expect(pendingTimers.size).toBe(0);
  });

  test('a rolling restart loses no data', async () => {
    await startNodes('abc');
    await waitForVoters('abc');
    let balance = await deposit('a');
    for (const name of 'abc') {
      await stopNodes(name);
      expect(await deposit(name === 'a' ? 'b' : 'a')).toBe((balance += 1));
      await startNodes(name);
      expect(await deposit(name)).toBe((balance += 1));
    }
  });

  test.for([
    ['abc', 'one by one'],
    ['abc', 'concurrently'],
    ['abcde', 'one by one'],
    ['abcde', 'concurrently'],
  ] as const)('the nodes %s keep their data when they all stop %s and restart', async ([names, how]) => {
    await startNodes(names);
    await waitForVoters(names);
    expect(await deposit('a')).toBe(1);
    for (const some of how === 'concurrently' ? [names] : names) await stopNodes(some);
    await startNodes(names);
    expect(await deposit('b')).toBe(2);
  });
});
