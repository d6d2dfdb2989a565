// Tests that Raft nodes form one cluster, and what they do after one of them has formed a second.

import { ask, durable, memoryStateStore, protocol } from '@actor/core';
import { noMetrics } from '@actor/core/plugin';
import { Chronicle } from '@actor/core/testkit';
import { staticDiscovery } from '@actor/discovery-static';
import { memoryStorage, raft, RaftConsensus } from '@actor/raft';
import { simulatedReplica } from '@actor/storage-lmdb';
import { memory } from '@actor/transport-memory';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import { type ClusterConfig, replicatedState } from '../../src/index.ts';
import { LogRecorder, Registry, World } from '../world.ts';

const counterProtocol = protocol('counter', { add: ask<number, number>(), total: ask<void, number>() });
const counter = durable(counterProtocol, {
  state: () => ({ total: 0 }),
  on: { add: (ctx, amount) => (ctx.state.total += amount), total: (ctx) => ctx.state.total },
});

const storages = ['memory', 'a log on disk', 'replicas on disk'] as const;
let world: World;
let storage: (typeof storages)[number];
beforeEach(() => {
  world = new World();
  storage = 'a log on disk';
});
afterEach(() => world.stop());

const { settle, advance } = simulatedTime(() => world.simulation);
const at = (names: string) => [...names].map((name) => `${name}.test:1`);
const counterOn = (name: string) => world.node(name).entities(counterProtocol).get('visits').ask;
const warningsOf = (name: string) => (world.node(name).health().warnings ?? []).join('\n');
const clusterIdOf = (name: string) => world.node(name).plugin(RaftConsensus).clusterId;

async function untilOneCluster(names: string) {
  const states = () => [...names].map((name) => world.node(name).health().reasons[0] ?? world.view(name));
  for (let ms = 0; ms < 30_000 && states().some((state) => state !== names); ms += 100) await advance(100);
  expect(states()).toEqual([...names].map(() => names));
}

async function start(name: string, seeds: string, changes: Partial<ClusterConfig> = {}) {
  const log = storage === 'memory' ? { consensus: raft({ storage: memoryStorage() }) } : world.withRaft(name);
  const node = world.make(name, { ...log, joinAddresses: at(seeds), ...changes });
  const replica = storage === 'replicas on disk' ? simulatedReplica({ dir: 'states' }) : undefined;
  node.entities(counter, { store: replicatedState({ storage: replica }), shards: 2 });
  await settle(node.start());
}

describe('nodes without data', () => {
  test.for([
    ['each lists those before it', ['a', 'ab', 'abc']],
    ['each lists the one before it', ['a', 'b', 'c']],
    ['each lists only that node', ['a', 'a', 'a']],
  ] as const)('wait for a late first node if %s, and name its address', async ([, lists]) => {
    const log = new LogRecorder();
    for (const [index, list] of lists.entries())
      await start('bcd'.charAt(index), list, { logger: log.logger });
    await advance(7_000);
    expect([...'bcd'].map(clusterIdOf)).toEqual([undefined, undefined, undefined]);
    expect(warningsOf('d')).toContain('waits for an answer from a.test:1,');
    expect(log.at('info').join()).toContain('waits for an answer from a.test:1,');
    await start('a', '', { logger: log.logger });
    await untilOneCluster('abcd');
    expect(warningsOf('d')).toBe('');
    expect(log.at('info').filter((line) => line === 'created a new, empty cluster')).toHaveLength(1);
  });

  test('bootstrap as two of three that each list only the others', async () => {
    await start('a', 'bc');
    await start('b', 'ac');
    await untilOneCluster('ab');
  });

  test('wait for the third of three that each list only the others, with bootstrapWithAll', async () => {
    const config = () => ({
      bootstrapExpect: 2,
      consensus: raft({ storage: memoryStorage(), bootstrapWithAll: true }),
    });
    await start('a', 'bc', config());
    await start('b', 'ac', config());
    await advance(30_000);
    expect([...'ab'].map(clusterIdOf)).toEqual([undefined, undefined]);
    expect(warningsOf('a')).toContain('waits for an answer from c.test:1,');
    await start('c', 'ab', config());
    await untilOneCluster('abc');
  });

  test('wait for an address that was passed to join()', async () => {
    await start('b', '');
    await expect(settle(world.node('b').join(at('a')))).rejects.toMatchObject({ code: 'ACTOR_NO_ROUTE' });
    await advance(5_000);
    expect(clusterIdOf('b')).toBeUndefined();
  });

  test.for([undefined, 1])(
    'wait for a single seed with bootstrapExpect %s, unless forced',
    async (bootstrapExpect) => {
      const config = { discovery: staticDiscovery(at('a')), bootstrapExpect };
      await start('b', '', config);
      await advance(10_000);
      expect(clusterIdOf('b')).toBeUndefined();
      world.crash('b');
      await start('b', '', {
        ...config,
        consensus: raft({ storage: memoryStorage(), forceBootstrap: true }),
      });
      await untilOneCluster('b');
      expect(warningsOf('b')).toContain('has forceBootstrap');
    },
  );

  test.for(['def', 'defg'])('wait for the members that a registry lists, as %s', async (added) => {
    const config = { discovery: new Registry().factory, bootstrapExpect: 3 };
    for (const name of 'abc') await start(name, '', config);
    await untilOneCluster('abc');
    const heal = world.network.partition([...'abc'], [...added]);
    for (const name of added) await start(name, '', config);
    await advance(5_000);
    expect(clusterIdOf('d')).toBeUndefined();
    heal();
    await untilOneCluster(`abc${added}`);
  });

  test('join one of them that is forced, although a listed node is absent', async () => {
    await start('b', 'abc', { bootstrapExpect: 3 });
    await start('a', 'abc', { consensus: raft({ storage: memoryStorage(), forceBootstrap: true }) });
    await untilOneCluster('ab');
  });

  test('count their list again once its names resolve', async () => {
    const config = { discovery: staticDiscovery(['a.shop:1', 'b.shop:1', 'c.shop:1']) };
    for (const name of 'ab') await start(name, '', config);
    await advance(3_000);
    const find = world.fabric.find.bind(world.fabric);
    world.fabric.find = ({ host, port }) => find({ host: host.replace('.shop', '.test'), port });
    await untilOneCluster('ab');
  });
});

describe('a first node without addresses that restarts without its data', () => {
  /** Resolves with the disk that the node has lost, if it had one. */
  async function loseFirstNode() {
    await start('a', '');
    for (const name of 'bc') await start(name, 'a');
    await untilOneCluster('abc');
    await settle(counterOn('a').add(100));
    await settle(world.node('a').stop());
    const disk = world.disks.get('a');
    world.disks.delete('a');
    return disk;
  }

  async function returnUnseen() {
    await loseFirstNode();
    const heal = world.network.isolate('a');
    await start('a', '');
    await untilOneCluster('a');
    return heal;
  }

  test.for([0, 1_500, 3_000, 20_000])('is dialed before it bootstraps, after %i ms', async (downMs) => {
    storage = 'memory';
    const log = new LogRecorder();
    await loseFirstNode();
    await advance(downMs);
    await start('a', '', { logger: log.logger });
    await untilOneCluster('abc');
    expect(log.at('info')).not.toContain('created a new, empty cluster');
  });

  test.for(storages)('gives up an empty cluster for the older one, with %s', async (kind) => {
    storage = kind;
    const heal = await returnUnseen();
    const consensus = world.node('a').plugin(RaftConsensus);
    expect(await settle(counterOn('a').total())).toBe(0);
    // A replica on disk then has a checkpoint of the new cluster.
    await advance(kind === 'replicas on disk' ? 15_000 : 0);
    heal();
    await untilOneCluster('abc');
    expect(await settle(counterOn('a').add(1))).toBe(101);
    await settle(consensus.propose(Uint8Array.of(7)));
    expect(await settle(world.node('b').plugin(RaftConsensus).read())).toEqual(Uint8Array.of(7));
    expect([...'abc'].map(warningsOf).join()).not.toContain('second cluster');

    await settle(world.node('a').stop());
    await start('a', '');
    await untilOneCluster('abc');
    await settle(world.node('b').stop());
    expect(await settle(counterOn('a').total())).toBe(101);
  });

  test.for<[string, () => Promise<unknown>]>([
    ["an entity's write", () => counterOn('a').add(1)],
    ['a proposal', () => world.node('a').plugin(RaftConsensus).propose(Uint8Array.of(7))],
    ['a group', () => world.node('a').replicate('notes', new Chronicle())],
    ['a lock that is free again', async () => (await world.node('a').lock('nightly')).release()],
    [
      'a write to another store',
      () => {
        const local = durable(protocol('local', { add: ask<number, number>() }), {
          state: () => ({ total: 0 }),
          on: { add: (ctx, amount) => (ctx.state.total += amount) },
        });
        return world
          .node('a')
          .entities(local, { store: memoryStateStore(), stateLoss: 'accepted' })
          .get('x')
          .ask.add(1);
      },
    ],
  ])('stops serving after it has acknowledged %s', async ([, write]) => {
    const heal = await returnUnseen();
    await settle(write());
    heal();
    await advance(3_000);
    expect(world.node('a').health()).toMatchObject({
      live: true,
      ready: false,
      reasons: [expect.stringContaining('restart this node with an empty data directory')],
    });
    await expect(settle(counterOn('a').total())).rejects.toMatchObject({ outcome: 'none' });
    expect(await settle(counterOn('b').total())).toBe(100);
    expect(warningsOf('b')).toContain('A second cluster with this name is running on a,');
  });

  test('serves the older cluster once it has its disk back, although a halted node has it as a member', async () => {
    const disk = (await loseFirstNode()) ?? expect.unreachable();
    const heal = world.network.partition([...'ad'], [...'bc']);
    await start('a', '');
    await start('d', 'a');
    await untilOneCluster('ad');
    await settle(counterOn('d').add(1));
    heal();
    await advance(10_000);
    world.crash('a');
    world.disks.set('a', disk);
    await start('a', '');
    await advance(30_000);
    expect([...'abcd'].filter((name) => world.node(name).health().ready)).toEqual([...'abc']);
    expect(await settle(counterOn('a').total())).toBe(100);
  });

  describe.for([-3_600_000, 3_600_000])('and with a clock that is off by %i ms', (skewMs) => {
    /** Starts a stray cluster of `a` and the new nodes `d` and `e`, which the older cluster doesn't know. */
    async function strayWithOthers() {
      await loseFirstNode();
      const heal = world.network.partition([...'ade'], [...'bc']);
      const starting = start('a', '');
      const { runtime } = world.seats.get('a') ?? expect.unreachable();
      runtime.jump(skewMs);
      await starting;
      await untilOneCluster('a');
      runtime.jump(-skewMs);
      for (const name of 'de') await start(name, 'a');
      await untilOneCluster('ade');
      return heal;
    }

    test('rejoins, with the nodes that have joined it', async () => {
      (await strayWithOthers())();
      await untilOneCluster('abcde');
      for (const name of 'abcde') expect(await settle(counterOn(name).total())).toBe(100);
    });

    test('rejoins, and brings back a node that has missed its notice', async () => {
      const heal = await strayWithOthers();
      const healOthers = world.network.partition([...'abc'], [...'de']);
      heal();
      await advance(10_000);
      expect(await settle(counterOn('a').total())).toBe(100);
      healOthers();
      await untilOneCluster('abcde');
      for (const name of 'abcde') expect(await settle(counterOn(name).total())).toBe(100);
    });

    test('stops serving after a write, with the nodes that have joined it', async () => {
      const heal = await strayWithOthers();
      await settle(counterOn('d').add(1));
      heal();
      await advance(10_000);
      const isReady = (name: string) => world.node(name).health().ready;
      expect([...'abcde'].filter(isReady)).toEqual([...'bc']);
    });

    test('ignores the claim of its stray cluster once it has been emptied and has rejoined', async () => {
      const heal = await strayWithOthers();
      await settle(counterOn('d').add(1));
      world.crash('a');
      world.disks.delete('a');
      const healOthers = world.network.partition([...'abc'], [...'de']);
      heal();
      await start('a', 'bc');
      await untilOneCluster('abc');
      healOthers();
      await advance(20_000);
      expect(warningsOf('a')).toContain('A second cluster');
      for (const name of 'abc') expect(await settle(counterOn(name).total())).toBe(100);
    });
  });

  test('is dialed in time when it is emptied after a halt', async () => {
    storage = 'memory';
    const heal = await returnUnseen();
    await start('d', 'b');
    await settle(counterOn('a').add(1));
    heal();
    await advance(8_000);
    await settle(world.node('a').stop());
    const log = new LogRecorder();
    await start('a', '', { logger: log.logger });
    await untilOneCluster('abcd');
    expect(log.at('info')).not.toContain('created a new, empty cluster');
  });

  test('keeps the writes on its disk when it restarts again', async () => {
    const heal = await returnUnseen();
    await settle(counterOn('a').add(1));
    await settle(world.node('a').stop());
    heal();
    await start('a', '');
    await advance(3_000);
    expect(world.node('a').health().ready).toBe(false);
    for (const name of 'abc') world.crash(name);
    await start('a', '');
    await untilOneCluster('a');
    expect(await settle(counterOn('a').total())).toBe(1);
  });

  test('rejoins the others if they start after it', async () => {
    const heal = await returnUnseen();
    for (const name of 'bc') world.crash(name);
    heal();
    for (const name of 'bc') await start(name, 'a');
    await untilOneCluster('abc');
    expect(await settle(counterOn('a').total())).toBe(100);
  });

  test('brings back a node that has restarted into its cluster', async () => {
    storage = 'memory';
    const healFirst = await returnUnseen();
    await settle(world.node('b').stop());
    const heal = world.network.isolate('c');
    healFirst();
    await start('b', 'a');
    await untilOneCluster('ab');
    heal();
    await untilOneCluster('abc');
    expect(await settle(counterOn('b').total())).toBe(100);
  });
});

test('two clusters that meet both keep serving, and report each other until one is gone', async () => {
  let foreignNodes = 0;
  const readers: (() => void)[] = [];
  const metrics: ClusterConfig['metrics'] = {
    ...noMetrics,
    gauge: (name) => ({ set: (value) => void (name === 'actor_foreign_nodes' && (foreignNodes = value)) }),
    beforeRead: (read) => (readers.push(read), () => {}),
  };
  await start('a', '');
  await start('b', '', { metrics });
  for (const name of 'ab') await untilOneCluster(name);
  await expect(settle(world.node('a').join(at('b')))).rejects.toMatchObject({
    code: 'ACTOR_PROTOCOL_MISMATCH',
  });
  await advance(70_000);
  expect(warningsOf('a')).toContain('A second cluster with this name is running on b,');
  expect(warningsOf('b')).toContain('A second cluster with this name is running on a,');
  for (const read of readers) read();
  expect(foreignNodes).toBe(1);
  for (const name of 'ab') expect(await settle(counterOn(name).add(1))).toBe(1);
  world.crash('a');
  await advance(70_000);
  expect(warningsOf('b')).toBe('');
});

test('an older cluster has no claim on a node that only has the name of a member', async () => {
  await start('s', '', { nodeName: 'a', transport: memory({ fabric: world.fabric }) });
  await advance(2_000);
  await start('a', '');
  await untilOneCluster('a');
  await settle(counterOn('a').add(1));
  await expect(settle(world.node('s').join(at('a')))).rejects.toThrow('bootstrapped separately');
  await advance(6_000);
  expect(warningsOf('a')).toContain('A second cluster');
  expect(await settle(counterOn('a').add(1))).toBe(2);
});
