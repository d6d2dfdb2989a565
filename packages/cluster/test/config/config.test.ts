import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { actor, ask, protocol, tell, type Logger, type Metrics } from '@actor/core';
import { type DiscoveryFactory } from '@actor/core/plugin';
import { staticDiscovery } from '@actor/discovery-static';
import { memory, memoryFabric } from '@actor/transport-memory';
import {
  type ClusterConfig,
  ClusterManager,
  defaultConfig,
  defaultRemotingLimits,
  type Reconfiguration,
} from '../../src/index.ts';
import { completeConfig } from '../../src/config/config.ts';
import { LogRecorder, Registry, World } from '../world.ts';

const transport = memory({ fabric: memoryFabric() });
const Slow = protocol('sloth', { wait: ask<void, void>() });
const Faulty = protocol('faulty', { fail: tell<void>() });
const faulty = actor(Faulty, {
  on: {
    fail: () => {
      throw new Error('not today');
    },
  },
});
const slow = actor(Slow, { on: { wait: () => new Promise<void>(() => {}) } });

test('defaultConfig() returns the default of each option for both presets', () => {
  expect(defaultConfig()).toMatchObject({
    host: '127.0.0.1',
    port: 0,
    discoveryIntervalMs: 5_000,
    heartbeatIntervalMs: 500,
    suspectTimeoutMs: 1_500,
    stallTimeoutMs: 5_000,
    maxRetries: 10,
    retryDelayMs: 200,
    askTimeoutMs: 5_000,
    remoting: defaultRemotingLimits,
  });
  expect(defaultConfig('fast')).toMatchObject({ heartbeatIntervalMs: 100, suspectTimeoutMs: 1_000 });
});

test('defaultConfig() rejects an unknown preset', () => {
  expect(() => defaultConfig('slow' as 'fast')).toThrow(
    expect.objectContaining({
      code: 'ACTOR_CONFIG_INVALID',
      details: expect.objectContaining({
        faults: [{ path: 'preset', message: "must be 'default' or 'fast', not \"slow\"" }],
      }),
    }),
  );
});

test('a consensus can suggest a lease duration, which leaseMs and the `fast` preset override', () => {
  const consensus = Object.assign(() => Promise.reject() as never, { leaseMs: 7_000 });
  const leaseOf = (more: Partial<ClusterConfig>) =>
    completeConfig({ clusterName: 'c', nodeName: 'n', transport, consensus, ...more }).leaseMs;
  expect(leaseOf({})).toBe(7_000);
  expect(leaseOf({ leaseMs: 1_000 })).toBe(1_000);
  expect(leaseOf({ preset: 'fast' })).toBe(800);
  expect(leaseOf({ enableConsensus: false })).toBe(2_000);
});

test('a node can be created and stopped with the default logger and runtime', async () => {
  const cluster = new ClusterManager({ clusterName: 'c', nodeName: 'n', transport });
  expect(cluster.system.name).toBe('n');
  await cluster.stop();
});

describe('config options', () => {
  let world: World;
  beforeEach(() => (world = new World()));
  afterEach(() => world.stop());

  const withoutSeeds = { joinAddresses: [] };
  /** Returns the time in milliseconds until node `a` emits the given event. */
  async function msUntilEvent(event: string): Promise<number> {
    const startMs = world.simulation.nowMs;
    await world.waitForEvent('a', event);
    return world.simulation.nowMs - startMs;
  }

  test('nodeId overrides the id of a node, which defaults to nodeName', async () => {
    const a = await world.start('a', { ...withoutSeeds, nodeId: 'place-7' });
    expect(a.self().nodeId).toBe('place-7');
    expect(a.system.name).toBe('a');
    const b = await world.start('b', withoutSeeds);
    expect(b.self().nodeId).toBe('b');
  });

  test('host is trimmed, and port 0 binds any free port', async () => {
    const a = await world.start('a', { ...withoutSeeds, host: ' somewhere\n', port: 0 });
    expect(a.address).toMatch(/^memory:\/\/somewhere:[1-9]\d*$/);
  });

  test('metadata is copied when the node is created', async () => {
    const metadata = { zone: 'z' };
    const a = world.make('a', { ...withoutSeeds, metadata });
    metadata.zone = 'changed later';
    await world.simulation.settle(a.start());
    expect(a.self().metadata).toEqual({ zone: 'z' });
  });

  test('the metadata of a node is visible to the other members', async () => {
    await world.of('ab', { metadata: { zone: 'z', spot: true } });
    const seen = world
      .seat('b')
      .cluster.members()
      .find((member) => member.nodeId === 'a');
    expect(seen?.metadata).toEqual({ zone: 'z', spot: true });
  });

  test('discovery and joinAddresses can be used together', async () => {
    await world.start('a', withoutSeeds);
    await world.start('b', withoutSeeds);
    await world.start('c', { joinAddresses: ['a.test:1'], discovery: staticDiscovery(['b.test:1']) });
    await world.agree('abc');
  });

  test('a discovery outage does not prevent startup, and lookups and registration are retried', async () => {
    let isDown = true;
    const registered: unknown[] = [];
    const outage = () => Promise.reject(new Error('no registry'));
    const discovery: DiscoveryFactory = (context) => ({
      ...base(context),
      discover: () => (isDown ? outage() : Promise.resolve([{ address: { host: 'b.test', port: 1 } }])),
      register: (node) => (isDown ? outage() : Promise.resolve(void registered.push(node))),
    });
    const base = (context: Parameters<DiscoveryFactory>[0]) => {
      const list = staticDiscovery([])(context);
      return {
        complete: false,
        start: () => list.start(),
        stop: () => list.stop(),
        watch: () => list.watch(),
        deregister: (nodeId: string) => Promise.resolve(void registered.push(nodeId)),
        [Symbol.asyncDispose]: () => list.stop(),
      };
    };
    const a = await world.start('a', { ...withoutSeeds, discovery });
    await world.start('b', withoutSeeds);
    expect(world.view('a')).toBe('a');
    isDown = false;
    await world.agree('ab', 10_000);
    const { nodeId, address, incarnation, metadata } = a.self();
    expect(registered).toEqual([{ nodeId, address, incarnation, metadata }]);
    await world.simulation.settle(a.leave());
    expect(registered.at(-1)).toBe('a');
  });

  test('discoveryIntervalMs sets the time between searches for new nodes', async () => {
    await world.start('b', { discoveryIntervalMs: 50_000 });
    await world.start('a', withoutSeeds);
    await world.simulation.advance(30_000);
    expect(world.view('a')).toBe('a');
    await world.agree('ab', 35_000);
  });

  test('discoveryIntervalMs is also the timeout of a discovery lookup', async () => {
    const registry = new Registry();
    registry.faults = { discover: 'hangs' };
    await world.start('a', { ...withoutSeeds, discovery: registry.factory, discoveryIntervalMs: 700 });
    expect(world.simulation.nowMs).toBeGreaterThanOrEqual(700);
    expect(world.simulation.nowMs).toBeLessThan(1_000);
  });

  test('maxRetries and retryDelayMs determine how long a node waits for its seeds', async () => {
    await world.start('a', { maxRetries: 0 });
    expect(world.simulation.nowMs).toBeLessThan(50);
    await world.start('b', { joinAddresses: ['c.test:1'], maxRetries: 10, retryDelayMs: 1_000 });
    // The node waits for ten retry delays of 0.5 to 1.5 seconds each.
    expect(world.simulation.nowMs).toBeGreaterThan(5_000);
    expect(world.simulation.nowMs).toBeLessThan(15_200);
  });

  test('heartbeatIntervalMs determines how soon a crashed node is suspected', async () => {
    await world.of('ab', { heartbeatIntervalMs: 2_000 });
    await world.simulation.advance(20_000);
    world.crash('b');
    const suspectMs = await msUntilEvent('suspect b');
    expect(suspectMs).toBeGreaterThan(2_500);
    expect(suspectMs).toBeLessThan(7_000);
  });

  test('the fast preset declares a crashed node dead within two seconds', async () => {
    await world.of('ab', { preset: 'fast' });
    await world.simulation.advance(5_000);
    world.crash('b');
    expect(await msUntilEvent('suspect b')).toBeLessThan(500);
    expect(await msUntilEvent('dead b')).toBeLessThan(1_500);
  });

  test('suspectTimeoutMs sets the time until a suspect member is declared dead', async () => {
    await world.of('ab', { suspectTimeoutMs: 20_000 });
    world.crash('b');
    await msUntilEvent('suspect b');
    const deadMs = await msUntilEvent('dead b');
    expect(deadMs).toBeGreaterThan(19_900);
    expect(deadMs).toBeLessThan(21_000);
  });

  test('a suspected member that is still connected is declared dead only after stallTimeoutMs', async () => {
    await world.of('ab', { stallTimeoutMs: 12_000 });
    world.simulation.pause('b', 60_000);
    await msUntilEvent('suspect b');
    const deadMs = await msUntilEvent('dead b');
    expect(deadMs).toBeGreaterThan(11_900);
    expect(deadMs).toBeLessThan(13_000);
    await world.of('cd', { joinAddresses: ['c.test:1'], suspectTimeoutMs: 9_000 });
    world.simulation.pause('d', 8_000);
    await world.simulation.advance(20_000);
    expect(world.eventLog('c')).not.toContain('dead d');
  });

  test('askTimeoutMs applies to an ask that sets no timeout of its own', async () => {
    const a = await world.start('a', { ...withoutSeeds, askTimeoutMs: 700 });
    const startMs = world.simulation.nowMs;
    const answer = a.registerActor(slow, { name: 'sloth' }).ask.wait();
    await expect(world.simulation.settle(answer)).rejects.toMatchObject({ code: 'ACTOR_ASK_TIMEOUT' });
    expect(world.simulation.nowMs - startMs).toBeGreaterThanOrEqual(700);
    expect(world.simulation.nowMs - startMs).toBeLessThan(1_000);
  });

  test('remoting.windowMaxFrames limits the unacknowledged frames sent to another node', async () => {
    await world.of('ab', { remoting: { windowMaxFrames: 2 } });
    const a = world.node('a');
    world.network.isolate('b');
    const results: unknown[] = [];
    for (let round = 0; round < 5; round += 1) {
      results.push(a.system.send('memory://b.test:1/nobody', { name: 'x', payload: round }));
      await world.simulation.advance(5);
    }
    expect(results.slice(0, 2)).toEqual(['accepted', 'accepted']);
    expect(results.at(-1)).toBe('rejected');
  });

  test('a remoting limit set to undefined keeps its default', async () => {
    const remoting: object = { depthMax: undefined };
    const [a, b] = await world.of('ab', { remoting });
    b?.registerActor(slow, { name: 'sloth' });
    let payload: unknown = 'deep';
    for (let depth = 0; depth < defaultRemotingLimits.depthMax; depth += 1) payload = [payload];
    expect(a?.system.send('memory://b.test:1/sloth', { name: 'wait', payload })).toBe('accepted');
    expect(a?.system.send('memory://b.test:1/sloth', { name: 'wait', payload: [payload] })).toBe('dropped');
    await world.simulation.advance(100);
    expect(b?.system.stats()).toMatchObject({ deadLettered: 0 });
  });

  test('the logger receives membership events and status changes of the node', async () => {
    const logs = new LogRecorder();
    await world.of('ab', { logger: logs.logger });
    world.crash('b');
    await world.waitForEvent('a', 'dead b');
    expect(logs.at('info')).toEqual(expect.arrayContaining(['the node is running', 'member-up']));
    expect(logs.at('warn')).toEqual(
      expect.arrayContaining([
        expect.stringMatching(/^member-suspect: /),
        expect.stringMatching(/^member-dead: /),
      ]),
    );
  });

  test('the logger receives actor failures, and is bound to the node name and incarnation', async () => {
    const logs = new LogRecorder();
    const bindings: Record<string, unknown>[] = [];
    const logger: Logger = {
      ...logs.logger,
      child: (more) => {
        bindings.push(more);
        return logger;
      },
    };
    const a = await world.start('a', { ...withoutSeeds, logger });
    a.registerActor(faulty, { name: 'faulty' }).tell.fail();
    await world.simulation.advance(100);
    expect(logs.lines.filter(({ fields }) => JSON.stringify(fields).includes('faulty'))).not.toEqual([]);
    expect(bindings).toContainEqual({ node: 'a' });
    expect(bindings).toContainEqual({ incarnation: a.self().incarnation });
  });

  test('the metrics option receives membership and remoting metrics', async () => {
    const values = new Map<string, number>();
    const metrics: Metrics = {
      counter: (name) => {
        const add = (amount = 1): void => void values.set(name, (values.get(name) ?? 0) + amount);
        add(0);
        return { add };
      },
      gauge: (name) => ({ set: (value) => void values.set(name, value) }),
      histogram: () => ({ record: () => {} }),
    };
    await world.of('ab', { metrics });
    expect(values.get('actor_members_count')).toBe(2);
    expect(values.get('actor_membership_events_total')).toBeGreaterThanOrEqual(2);
    expect(values.has('actor_remoting_frames_refused_total')).toBe(true);
  });
});

describe('reconfigure', () => {
  let world: World;
  beforeEach(() => (world = new World()));
  afterEach(() => world.stop());

  test('a new discoveryIntervalMs takes effect immediately', async () => {
    const b = await world.start('b', { discoveryIntervalMs: 500_000 });
    await world.start('a', { joinAddresses: [] });
    b.reconfigure({ discoveryIntervalMs: 1_000 });
    await world.agree('ab', 2_000);
  });

  test('new values of maxRetries and retryDelayMs apply to the next join', async () => {
    const a = await world.start('a', { joinAddresses: [] });
    a.reconfigure({ maxRetries: 5, retryDelayMs: 2_000 });
    const startMs = world.simulation.nowMs;
    await expect(world.simulation.settle(a.join(['b.test:1']))).rejects.toMatchObject({
      code: 'ACTOR_NO_ROUTE',
    });
    expect(world.simulation.nowMs - startMs).toBeGreaterThan(5_000);
  });

  test('changed metadata reaches the other members, and survives a new incarnation', async () => {
    await world.of('ab');
    const a = world.node('a');
    const b = world.node('b');
    a.reconfigure({ metadata: { zone: 'new' } });
    await world.waitForEvent('b', 'updated a');
    const seen = () => b.members().find((member) => member.nodeId === 'a')?.metadata;
    expect(seen()).toEqual({ zone: 'new' });
    world.simulation.pause('a', 30_000);
    await world.waitForEvent('b', 'dead a');
    await world.agree('ab', 60_000);
    expect(seen()).toEqual({ zone: 'new' });
  });

  test('metadata can be changed while the node is starting', async () => {
    const node = world.make('a', { ...world.withRaft('a'), joinAddresses: [] });
    const started = node.start();
    await world.simulation.advance(3);
    expect(node.status()).toBe('initializing');
    node.reconfigure({ metadata: { zone: 'new' } });
    await world.simulation.settle(started);
    expect(node.self().metadata).toEqual({ zone: 'new' });
  });

  test('reconfigure() copies the metadata, so later mutations have no effect', async () => {
    await world.of('ab');
    const metadata = { zone: 'new' };
    world.node('a').reconfigure({ metadata });
    metadata.zone = 'changed later';
    world.simulation.pause('a', 30_000);
    await world.waitForEvent('b', 'dead a');
    await world.agree('ab', 60_000);
    const seen = world
      .node('b')
      .members()
      .find((member) => member.nodeId === 'a');
    expect(seen?.metadata).toEqual({ zone: 'new' });
  });

  test('reconfigure() rejects metadata that is too large to fit together with the node’s list of entity types', async () => {
    const a = await world.start('a', { joinAddresses: [], metadata: { zone: 'z' } });
    const slow = actor(Slow, { on: { wait: () => {} } });
    a.entities(slow);
    const before = a.self().metadata;
    expect(() => a.reconfigure({ metadata: { zone: 'z'.repeat(4_080) } })).toThrow(/metadata takes/);
    expect(a.self().metadata).toEqual(before);
    a.entities(faulty);
    expect(a.self().metadata).toMatchObject({ zone: 'z', entities: expect.stringContaining('faulty') });
  });

  test('reconfigure() ignores an empty change, and rejects a value that is not an object', async () => {
    const a = await world.start('a', { joinAddresses: [], metadata: { zone: 'z' } });
    const reconfigure = (changes: unknown): void => a.reconfigure(changes as Reconfiguration);
    reconfigure({});
    reconfigure({ metadata: undefined });
    expect(a.self().metadata).toEqual({ zone: 'z' });
    for (const invalid of [undefined, null, []]) {
      expect(() => reconfigure(invalid)).toThrow(expect.objectContaining({ code: 'ACTOR_CONFIG_INVALID' }));
    }
  });

  test('reconfigure() reports immutable, invalid and unknown options in one error', async () => {
    const a = await world.start('a', { joinAddresses: [] });
    const changes = { port: 100, maxRetries: -1, nonsense: 1 } as Reconfiguration;
    expect(() => a.reconfigure(changes)).toThrow(
      expect.objectContaining({
        code: 'ACTOR_CONFIG_INVALID',
        details: expect.objectContaining({
          faults: [
            { path: 'port', message: 'can’t change while the node runs' },
            { path: 'maxRetries', message: 'must be a whole number from 0 to 1000000, not -1' },
            { path: 'nonsense', message: 'is not an option' },
          ],
        }),
      }),
    );
  });
});
