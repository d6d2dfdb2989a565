// Tests a node whose consensus has only the eight basic methods: what it gets, what it rejects, and that it
// survives a plugin that misbehaves.

import { actor, ask, durable, protocol } from '@actor/core';
import { basicConsensus } from '@actor/core/plugin';
import { memoryStorage, raft } from '@actor/raft';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import { type ClusterManager, replicatedState } from '../../src/index.ts';
import { LogRecorder, World } from '../world.ts';
import { Table, TableConsensus } from './table-consensus.ts';

const alone = { joinAddresses: [] };
const counter = actor(protocol('counter', { add: ask<void, number>() }), {
  state: () => ({ count: 0 }),
  on: { add: (ctx) => (ctx.state.count += 1) },
});
const fail = (): never => {
  throw new Error('the table is down');
};
const hang = (): Promise<never> => new Promise(() => {});
const misbehaviors = [
  ['throws', fail, 'the table is down'],
  ['rejects', async () => fail(), 'the table is down'],
  ['hangs', hang, 'did not respond within'],
] as const;

let world: World;
let table: Table;
let log: LogRecorder;
beforeEach(() => {
  [world, table, log] = [new World(), new Table(), new LogRecorder()];
});
afterEach(() => world.stop());

const { settle, advance } = simulatedTime(() => world.simulation);
const pluginOf = (name: string): TableConsensus => world.node(name).plugin(TableConsensus);
const startA = (overrides: Parameters<Table['config']>[0]): Promise<ClusterManager> =>
  world.start('a', { ...alone, logger: log.logger, ...table.config(overrides) });
const startPeer = (name: string): Promise<ClusterManager> =>
  world.start(name, { joinAddresses: ['a.test:1'], ...table.config() });

describe('a node with a basic consensus', () => {
  test('reports its role and leader, and shares a value', async () => {
    const [a, b] = [await startA({}), await startPeer('b')];
    expect([a.role(), b.role(), b.leader()]).toEqual(['leader', 'follower', 'a']);
    expect(a.inspect()).toMatchObject({ role: 'leader', leader: 'a', health: { ready: true } });
    await pluginOf('a').propose(Uint8Array.of(7));
    expect(await pluginOf('b').read()).toEqual(Uint8Array.of(7));
    const first = pluginOf('a');
    await settle(a.stop());
    await advance(1_000);
    expect([a.role(), a.leader(), b.role()]).toEqual(['follower', undefined, 'leader']);
    expect(first.calls).toEqual(['start', 'add b b.test:1', 'stop']);
    expect(first.context.signal.aborted).toBe(true);
    expect(pluginOf('b').calls).toEqual(['start', 'add a a.test:1', 'remove a']);
    expect(world.seat('b').events.filter(({ kind }) => kind === 'leader-changed')).toEqual(
      ['a', 'b'].map((leader) => ({ kind: 'leader-changed', leader, term: 0 })),
    );
  });

  test('keeps its plugin, and the channels of that, when it rejoins', async () => {
    await world.of('abc', table.config());
    const [plugin, { incarnation }] = [pluginOf('c'), world.node('c').self()];
    const senders: string[] = [];
    plugin.context.channel('votes', 'control').receive(({ nodeId }) => void senders.push(nodeId));
    const mend = world.network.isolate('c');
    await world.waitForEvent('a', 'dead c');
    mend();
    await world.agree('abc');
    expect(world.node('c').self().incarnation).toBeGreaterThan(incarnation);
    pluginOf('a').context.channel('votes', 'control').send('c', Uint8Array.of(1));
    await advance(1_000);
    expect(senders).toEqual(['a']);
    expect(pluginOf('c')).toBe(plugin);
    expect(plugin.calls.filter((call) => !call.startsWith('add'))).toEqual(['start']);
  });

  test('runs entities and singletons that are not exclusive', async () => {
    const nodes = await world.of('ab', table.config());
    const refs = nodes.flatMap((node) => [
      node.entities(counter, { exclusive: false }).get('x'),
      node.singleton(counter, { name: 'one', exclusive: false }),
    ]);
    await advance(5_000);
    const counts: number[] = [];
    for (const ref of refs) counts.push(await settle(ref.ask.add()));
    expect(counts).toEqual([1, 1, 2, 2]);
  });

  test.each<[string, (node: ClusterManager) => unknown, string]>([
    ['an entity type', (node) => node.entities(counter), 'keep "counter" from running on two nodes'],
    ['an exclusive type', (node) => node.entities(counter, { exclusive: true as never }), 'exclusive: false'],
    ['a singleton', (node) => node.singleton(counter, { name: 'one' }), 'exclusive: false'],
    [
      'replicatedState()',
      (node) =>
        node.entities(durable(protocol('stored', {}), { on: {} }), {
          exclusive: false,
          store: replicatedState(),
        }),
      'total order',
    ],
    ['a lock', (node) => node.lock('nightly'), 'no ordered log, which is required to acquire a lock'],
    ['replicate()', (node) => node.replicate('group', {} as never), 'no ordered log'],
    ['cluster-wide settings', (node) => node.reconfigureCluster({ leaseMs: 900 }), 'no ordered log'],
    [
      'a change of its options',
      (node) => node.reconfigure({ consensus: {} }),
      'does not support reconfiguration',
    ],
  ])('rejects %s with the reason', async (_, call, reason) => {
    const node = await startA({});
    await expect((async () => call(node))()).rejects.toMatchObject({
      code: 'ACTOR_CONFIG_INVALID',
      message: expect.stringContaining(reason),
    });
    expect(node.health().ready).toBe(true);
  });

  test.each([
    ['raft()', { consensus: raft({ storage: memoryStorage() }) }],
    ['no consensus', {}],
  ])('refuses a node with %s', async (_, options) => {
    await startA({});
    const b = await world.start('b', { ...alone, ...options });
    await expect(settle(b.join('a.test:1'))).rejects.toMatchObject({
      code: 'ACTOR_PROTOCOL_MISMATCH',
      message: expect.stringContaining('basic consensus'),
    });
  });

  test('ignores it with enableConsensus: false', async () => {
    const a = await world.start('a', { ...alone, ...table.config({ start: fail }), enableConsensus: false });
    expect(await settle(a.entities(counter).get('x').ask.add())).toBe(1);
  });
});

describe('a mistake in the setup', () => {
  test.each([
    ['a missing method', () => table.config({ read: undefined }).consensus, 'consensus lacks read()'],
    ['an async factory', () => basicConsensus((async () => ({})) as never), 'must not be async'],
    ['a factory that throws', () => basicConsensus(fail), 'the table is down'],
    ['no wrapper', () => (context: never) => new TableConsensus(table, context), 'in basicConsensus()'],
  ])('fails the start with its cause: %s', async (_, consensus, cause) => {
    await expect(world.start('a', { ...alone, consensus: consensus() as never })).rejects.toThrow(cause);
  });

  test('a plugin is not taken for its factory', () => {
    expect(() => basicConsensus({} as never)).toThrow('must be a function that creates the consensus');
  });
});

describe.each(misbehaviors)('a method that %s', (_, method, cause) => {
  test('start() fails the start, and the node releases the plugin and its address', async () => {
    const stop = vi.fn();
    await expect(startA({ start: method, stop })).rejects.toThrow(cause);
    expect(world.node('a').status()).toBe('failed');
    await settle(world.node('a').stop());
    expect(stop).toHaveBeenCalledOnce();
    await startA({});
  });

  test('stop() is logged, and the node still leaves gracefully', async () => {
    const a = await startA({ stop: method });
    await startPeer('b');
    await settle(a.stop());
    await world.waitForEvent('b', 'left a');
    expect(log.at('warn')).toContain('stop() of the consensus failed');
  });

  test.each(['addNode', 'removeNode'])(
    '%s() is repeated with a warning, and delays no other member',
    async (name) => {
      let isDown = true;
      const done: string[] = [];
      const a = await startA({ [name]: (id: string) => (isDown && id === 'b' ? method() : done.push(id)) });
      for (const peer of [await startPeer('b'), await startPeer('c')])
        if (name === 'removeNode') await settle(peer.stop());
      await advance(100);
      expect(done).toEqual(['c']);
      await advance(40_000);
      const warning = expect.stringMatching(new RegExp(`retrying ${name}\\("b"\\).*${cause}`));
      expect(a.health()).toMatchObject({ ready: true, warnings: [warning] });
      isDown = false;
      await advance(40_000);
      expect([done, a.health().warnings]).toEqual([['c', 'b'], undefined]);
      expect(log.at('warn')).toEqual([`${name}() of the consensus failed; retrying`]);
    },
  );

  test('status() and leader() make the node a follower without a leader, with a warning', async () => {
    const a = await startA({});
    const plugin = Object.assign(pluginOf('a'), { status: method, leader: method });
    await advance(5_000);
    expect(a.inspect()).toMatchObject({ role: 'follower', leader: undefined, health: { ready: true } });
    const failures = ['status() of the consensus failed', 'leader() of the consensus failed'];
    expect(a.health().warnings).toEqual(failures.map((text) => expect.stringContaining(text)));
    expect(log.at('warn')).toEqual(failures);
    Object.assign(plugin, { status: () => 'candidate', leader: () => 'z' });
    await advance(1_000);
    expect([a.health().warnings, a.role(), a.leader()]).toEqual([undefined, 'candidate', 'z']);
  });
});

test('an unknown status is reported', async () => {
  const a = await startA({ status: () => 'Leader' });
  expect(a.health().warnings).toEqual(['status() of the consensus failed: it returned "Leader"']);
});

test("a node stops while its plugin's start() hangs", async () => {
  const stop = vi.fn();
  const a = world.make('a', { ...alone, ...table.config({ start: hang, stop }) });
  const started = a.start().catch((error: unknown) => error);
  await advance(100);
  await settle(a.stop());
  expect(world.simulation.nowMs).toBeLessThan(1_000);
  expect(await started).toMatchObject({ code: 'ACTOR_NODE_STOPPED' });
  expect(stop).toHaveBeenCalledOnce();
});

test('the retries of addNode() end when the member crashes, and when the node stops', async () => {
  const addNode = vi.fn(fail);
  const a = await startA({ addNode });
  await startPeer('b');
  world.crash('b');
  await world.waitForEvent('a', 'dead b');
  addNode.mockClear();
  await advance(10_000);
  expect([addNode.mock.calls, a.health().warnings]).toEqual([[], undefined]);
  await startPeer('c');
  await settle(a.stop());
  expect(addNode).toHaveBeenCalled();
  addNode.mockClear();
  await advance(10_000);
  expect(addNode).not.toHaveBeenCalled();
});

test('the node gives up a call after an hour, and logs an error', async () => {
  const removeNode = vi.fn(fail);
  const a = await startA({ removeNode });
  await settle((await startPeer('b')).stop());
  a.reconfigure({ heartbeatIntervalMs: 60_000 });
  await advance(3_590_000);
  expect([log.at('error'), a.health().warnings?.length]).toEqual([[], 1]);
  await advance(20_000);
  expect([log.at('error'), a.health().warnings]).toEqual([[expect.stringContaining('giving up')], undefined]);
  const attempts = removeNode.mock.calls.length;
  await advance(20_000);
  expect(removeNode).toHaveBeenCalledTimes(attempts);
  expect(attempts).toBeLessThan(1_500);
});
