// Tests of `propose` and `read` on the consensus that `cluster.plugin()` returns.
import type { ConsensusFactory } from '@actor/core/plugin';
import { fileStorage, memoryStorage, raft, RaftConsensus, type RaftOptions } from '@actor/raft';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import type { ClusterConfig } from '../../src/index.ts';
import { World } from '../world.ts';

let world: World;
/** The unwrapped plugins, which the cluster uses for its internal commands. */
let plugins: Map<string, RaftConsensus>;
beforeEach(() => {
  world = new World();
  plugins = new Map();
});
afterEach(() => {
  vi.restoreAllMocks();
  return world.stop();
});

const { settle } = simulatedTime(() => world.simulation);
const consensusOf = (name: string): RaftConsensus => world.node(name).plugin(RaftConsensus);
const propose = (name: string, text: string) => settle(consensusOf(name).propose(Buffer.from(text)));
const read = async (name: string): Promise<string> =>
  Buffer.from(await settle(consensusOf(name).read())).toString();

function nodeConfig(name: string, options: Partial<RaftOptions> = {}): Partial<ClusterConfig> {
  const make = raft({ storage: fileStorage({ dir: 'data', segmentBytes: 65_536 }), ...options });
  const consensus: ConsensusFactory = (context) => {
    const plugin = make(context);
    plugins.set(name, plugin);
    return plugin;
  };
  return { ...world.withRaft(name), consensus };
}

async function startCluster(names: string, options?: Partial<RaftOptions>): Promise<void> {
  await world.of(names, {}, Object.fromEntries([...names].map((name) => [name, nodeConfig(name, options)])));
  await world.simulation.runUntil(() => [...names].every((name) => world.node(name).health().ready));
}

test('every node reads the last committed value, which is empty before the first proposal', async () => {
  await startCluster('abc', { lease: true });
  expect(await settle(consensusOf('b').read())).toEqual(new Uint8Array());
  for (const name of 'abc') {
    expect(await propose(name, `from ${name}`)).toMatchObject({ kind: 'committed', result: { length: 0 } });
    for (const reader of 'abc') expect(await read(reader)).toBe(`from ${name}`);
  }
  for (const level of ['lease', 'stale'] as const)
    expect(
      Buffer.from(await settle(consensusOf('a').read({ level, query: Buffer.from('?') }))).toString(),
    ).toBe('from c');
  await propose('a', '');
  expect(await read('b')).toBe('');
});

test('a proposed value that looks like an internal command is not executed', async () => {
  await startCluster('abc');
  const values = [
    { member: 'ada', since: 2019 },
    { do: 'next', since: 6 },
    { do: 'upgrade', since: 4 },
  ];
  for (const value of values) await propose('a', JSON.stringify(value));
  const lock = await settle(world.node('a').lock('report'));
  const indexes = Array.from(
    { length: consensusOf('a').inspect()[0]?.committed ?? 0 },
    (_, index) => index + 1,
  );
  for (const host of indexes) await propose('b', JSON.stringify({ do: 'leave', host }));
  await world.simulation.advance(3_000);
  expect(lock.isHeld).toBe(true);
  expect(await read('c')).toBe(JSON.stringify({ do: 'leave', host: indexes.length }));
  await settle(lock.release());
});

test('a proposed value survives snapshots and a restart of all nodes, and reaches a node that joins later', async () => {
  const options = { snapshotAfterBytes: 4_096, keepEntries: 1 };
  await startCluster('abc', options);
  await propose('a', 'blue');
  for (let count = 0; count < 40; count += 1)
    await settle((await settle(world.node('b').lock('x'.repeat(500)))).release());
  for (const name of 'abc') world.crash(name);
  await startCluster('abc', options);
  await world.start('d', nodeConfig('d', options));
  for (const name of 'dabc') expect(await read(name)).toBe('blue');
});

test('proposed values are copied, and concurrent proposals commit in call order', async () => {
  await startCluster('abc');
  const buffer = new Uint8Array(1);
  const calls = [1, 2, 3, 4].map((byte) => consensusOf('b').propose(buffer.fill(byte)));
  buffer.fill(9);
  const indexes = (await settle(Promise.all(calls))).map(({ index }) => index);
  expect(indexes).toEqual(indexes.toSorted((x, y) => x - y));
  (await settle(consensusOf('b').read())).fill(9);
  expect(await settle(consensusOf('b').read())).toEqual(Uint8Array.of(4));
});

test('a proposal that a client session sends twice is applied once', async () => {
  await startCluster('abc');
  const session = { id: await settle(consensusOf('a').openSession()), serial: 1 };
  await settle(consensusOf('a').propose(Buffer.from('first'), { session }));
  await propose('b', 'second');
  await settle(consensusOf('c').propose(Buffer.from('first'), { session }));
  expect(await read('a')).toBe('second');
});

test('propose() rejects a value that is too large or is not a Uint8Array', async () => {
  await startCluster('abc', { proposalMaxBytes: 1_000 });
  await settle(consensusOf('a').propose(new Uint8Array(999)));
  await expect(settle(consensusOf('a').propose(new Uint8Array(1_000)))).rejects.toMatchObject({
    code: 'ACTOR_FRAME_TOO_LARGE',
    outcome: 'none',
    details: { bytes: 1_000, limitBytes: 999 },
  });
  await expect(consensusOf('a').propose('blue' as never)).rejects.toThrow(/Buffer\.from/);
  expect(await settle(consensusOf('b').read())).toHaveLength(999);
});

test('a burst of large proposed values does not block the cluster’s own consensus commands', async () => {
  await startCluster('abc');
  await propose('a', 'blue');
  expect(await read('a')).toBe('blue');
  const heal = world.network.isolate('a');
  const abort = new AbortController();
  const value = new Uint8Array(1_048_575);
  const calls = Array.from({ length: 70 }, () => consensusOf('a').propose(value, { signal: abort.signal }));
  const outcomes = Promise.allSettled(calls);
  await expect(calls.at(-1)).rejects.toMatchObject({ code: 'ACTOR_PROPOSAL_DROPPED' });
  expect(await plugins.get('a')?.read({ level: 'stale', query: value })).toHaveLength(4);
  abort.abort();
  await settle(outcomes);
  heal();
  await world.simulation.advance(3_000);
  expect(await propose('a', 'green')).toMatchObject({ kind: 'committed' });
});

test('propose() succeeds while a member is down', async () => {
  await startCluster('abc');
  world.crash('c');
  await world.agree('ab');
  await propose('a', 'blue');
  expect(await read('b')).toBe('blue');
});

test('a cluster restarts even if its log holds a proposed value in the format of an older release', async () => {
  await startCluster('abc');
  await settle(plugins.get('a')?.propose(Buffer.from('{"member":"ada","since":2019}')) ?? Promise.reject());
  for (const name of 'abc') world.crash(name);
  await startCluster('abc');
  expect(await read('b')).toBe('');
});

test('propose() and read() work with a subclass of the consensus plugin', async () => {
  class Custom extends RaftConsensus {}
  const consensus: ConsensusFactory = (context) =>
    Object.freeze(
      Object.setPrototypeOf(raft({ storage: memoryStorage() })(context), Custom.prototype),
    ) as Custom;
  const node = await world.start('a', { joinAddresses: [], consensus });
  const custom = node.plugin(Custom);
  await settle(custom.propose(Buffer.from('blue')));
  expect(await read('a')).toBe('blue');
  expect([custom.constructor, custom.leader(), custom.isSettled]).toEqual([Custom, 'a', true]);
});
