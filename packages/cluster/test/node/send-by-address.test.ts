// Tests the steps from a default config to a message on another node: a config that is changed field by field,
// an actor without a name, a parsed address, and a send to a node that was not joined.

import { actor, ask, message, parseActorAddress, parseAddress, protocol, tell } from '@actor/core';
import type { BasicDiscovery, DiscoveryFactory } from '@actor/core/plugin';
import { afterEach, beforeEach, describe, expect, expectTypeOf, test } from 'vitest';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import { type ClusterConfig, ClusterManager, type DefaultConfig, defaultConfig } from '../../src/index.ts';
import { World } from '../world.ts';

const Greeter = protocol('my-actor', { greeting: tell<string>(), who: ask<void, string>() });
const alone = { joinAddresses: [] };

let world: World;
let received: string[];
beforeEach(() => {
  world = new World();
  received = [];
});
afterEach(() => world.stop());

const greeter = (label: string) =>
  actor(Greeter, {
    on: { greeting: (_, text) => void received.push(`${label}: ${text}`), who: () => label },
  });
const { settle } = simulatedTime(() => world.simulation);
const whoIsAt = (from: ClusterManager, address: string): Promise<unknown> =>
  settle(from.ref(Greeter, address).ask.who()).catch((error: { code: string }) => error.code);

describe('a config that is changed field by field', () => {
  function configOf(name: string): ReturnType<typeof defaultConfig> {
    const { transport, runtime, logger } = world.config(name);
    const config = defaultConfig();
    config.nodeName = name;
    config.host = name;
    config.port = 8080;
    config.transport = transport;
    return Object.assign(config, { runtime, logger });
  }

  test('starts a node that sends to an unnamed actor on a node that it has not joined', async () => {
    const [other, node] = [
      new ClusterManager(configOf('other-node')),
      new ClusterManager(configOf('node-1')),
    ];
    await settle(Promise.all([other.start(), node.start()]));
    other.registerActor(greeter('other'));
    node.registerActor(greeter('own'));
    const address = parseActorAddress('memory://other-node:8080/my-actor');
    expect(await settle(node.send(address, message('greeting', 'Hello'), { join: true }))).toBe('accepted');
    expect(await settle(node.ref(Greeter, address).ask.who())).toBe('other');
    expect(received).toEqual(['other: Hello']);
    await settle(Promise.all([other.stop(), node.stop()]));
  });

  test('takes a discovery with five methods', async () => {
    const listed = new Map<unknown, Parameters<BasicDiscovery['register']>[0]>();
    const nodes = ['a', 'b'].map((name) => {
      const config = defaultConfig();
      Object.assign(config, configOf(name));
      config.discovery = () => ({
        start: async () => {},
        stop: async () => {},
        discover: async () => [...listed.values()],
        register: async (node) => void listed.set(node.nodeId, node),
        deregister: async (nodeId) => void listed.delete(nodeId),
      });
      return new ClusterManager(config);
    });
    for (const node of nodes) await settle(node.start());
    expect(nodes[1]?.members()).toHaveLength(2);
    for (const node of nodes) await settle(node.stop());
    expect(listed.size).toBe(0);
  });

  test('has the type of an ordinary config', () => {
    const config = defaultConfig();
    expectTypeOf(config.discovery).toEqualTypeOf<DiscoveryFactory | undefined>();
    expectTypeOf(config).toExtend<DefaultConfig>();
    expectTypeOf<ReturnType<typeof defaultConfig>>().toEqualTypeOf<DefaultConfig>();
    expectTypeOf({ discovery: undefined, ...config, ...world.config('a') }).toExtend<ClusterConfig>();
    // @ts-expect-error: a discovery needs its five methods
    config.discovery = () => ({});
    delete config.discovery;
    expect(config).not.toHaveProperty('discovery');
  });
});

describe("the name of an unnamed actor's protocol", () => {
  const address = 'memory://a.test:1/my-actor';

  test('leads to the oldest such actor that is running, unless an actor has that name', async () => {
    await world.of('ab');
    const [a, b] = [world.node('a'), world.node('b')];
    a.system.spawn(greeter('spawned'));
    a.registerActor(greeter('other name'), { name: 'other' });
    const [first, second] = [a.registerActor(greeter('first')), a.registerActor(greeter('second'))];
    const named = a.registerActor(greeter('named'), { name: 'my-actor' });
    expect(first.path).toMatch(/^\$\d+$/);
    expect(await whoIsAt(b, second.address)).toBe('second');
    for (const [ref, label] of [
      [named, 'named'],
      [first, 'first'],
      [second, 'second'],
    ] as const) {
      expect([await whoIsAt(a, 'my-actor'), await whoIsAt(b, address)]).toEqual([label, label]);
      await settle(a.system.stopActor(ref));
    }
    expect(await whoIsAt(b, address)).toBe('ACTOR_NO_ROUTE');
  });

  test('leads to the replacement of an actor whose onStop is still running', async () => {
    await world.of('ab');
    const [a, b] = [world.node('a'), world.node('b')];
    const old = a.registerActor(
      actor(Greeter, {
        onStop: () => new Promise<void>((resolve) => world.simulation.after(500, resolve)),
        on: { greeting() {}, who: () => 'old' },
      }),
    );
    a.registerActor(greeter('replacement'));
    expect(await whoIsAt(b, address)).toBe('old');
    const stopped = a.system.stopActor(old);
    expect(await whoIsAt(b, address)).toBe('replacement');
    await settle(stopped);
  });

  test('leads on to its children', async () => {
    await world.of('ab');
    const parent = actor(protocol('actor', {}), {
      onStart: (ctx) => void ctx.spawn(greeter('child'), { name: 'path' }),
      on: {},
    });
    world.node('a').registerActor(parent);
    expect(await whoIsAt(world.node('b'), 'memory://a.test:1/actor/path')).toBe('child');
  });

  test('can be watched from any node', async () => {
    const nodes = await world.of('ab');
    const ref = world.node('a').registerActor(greeter('watched'));
    for (const node of nodes)
      node.system.spawn(
        actor(protocol('watcher', {}), {
          onStart: (ctx) => ctx.watch(node.ref(Greeter, address)),
          onTerminated: () => void received.push(node.self().nodeId),
          on: {},
        }),
      );
    await world.simulation.advance(100);
    expect(received).toEqual([]);
    await settle(world.node('a').system.stopActor(ref));
    await world.simulation.advance(100);
    expect(received).toEqual(['a', 'b']);
  });
});

describe('a parsed address', () => {
  test('has a normalized host, and the whole path', () => {
    const address = { scheme: 'tcp', host: 'other-node', port: 8080, path: 'Actor/path' };
    expect(parseActorAddress('TCP://Other-Node:8080/Actor/path')).toEqual(address);
    expect(parseActorAddress('tcp://[0::1]:1/a')).toMatchObject({ host: '::1', path: 'a' });
  });

  test.each([
    'a:1/x',
    'tcp://a:1',
    'tcp://a:1/',
    'tcp://a/x',
    'tcp://a:65536/x',
    'entity://cart/1',
    undefined,
  ])('is not made from %s', (text) =>
    expect(() => parseActorAddress(text as string)).toThrow(/^address: .+ is not (an|the) address/),
  );

  test('is suggested where the address of a node is used instead', async () => {
    const a = await world.start('a', alone);
    expect(() => parseAddress('tcp://a:1/my-actor')).toThrow('parseActorAddress()');
    const sent = a.send(parseAddress('a:1') as never, message('greeting', ''));
    await expect(sent).rejects.toThrow('parseActorAddress()');
  });

  test('can be joined', async () => {
    const [a] = [await world.start('a', alone), await world.start('b', alone)];
    await settle(a.join(parseActorAddress('memory://b.test:1/my-actor')));
    await world.agree('ab');
  });
});

describe('a send to a node that is not a member', () => {
  const send = (address: string, text = 'Hello') =>
    world.node('a').send(address, message('greeting', text), { join: true });

  test('joins only if it is asked to', async () => {
    const [a] = [await world.start('a', alone), await world.start('b', alone)];
    for (const options of [undefined, {}, { join: false }])
      expect(await a.send('memory://b.test:1/my-actor', message('greeting', ''), options)).toBe('no-route');
    const sent = a.send('memory://b.test:1/my-actor', message('greeting', ''), { join: 'yes' as never });
    await expect(sent).rejects.toThrow('join must be true or false');
    await world.simulation.advance(10_000);
    expect(world.view('a')).toBe('a');
  });

  test('keeps the order of the messages that are sent before, during and after the join', async () => {
    await world.start('a', alone);
    (await world.start('b', alone)).registerActor(greeter('b'));
    const numbers = Array.from({ length: 200 }, (_, number) => number);
    for (const number of numbers) {
      void send('memory://b.test:1/my-actor', `${number}`);
      await world.simulation.advance(0.1);
    }
    await world.simulation.advance(1_000);
    expect(received).toEqual(numbers.map((number) => `b: ${number}`));
  });

  test('resolves with no-route while that node is down, and succeeds once it runs', async () => {
    await world.start('a', alone);
    expect(await settle(send('memory://b.test:1/my-actor'))).toBe('no-route');
    (await world.start('b', alone)).registerActor(greeter('b'));
    expect(await settle(send('memory://b.test:1/my-actor'))).toBe('accepted');
  });

  test('rejects with the reason if that node belongs to another cluster', async () => {
    await world.start('a', alone);
    await world.start('b', { ...alone, clusterName: 'other' });
    await expect(settle(send('memory://b.test:1/my-actor'))).rejects.toThrow(/cluster/);
  });

  test('joins no node for a local address or another scheme, or before the start', async () => {
    const a = world.make('a', alone);
    await world.start('b', alone);
    expect(await send('memory://b.test:1/my-actor')).toBe('no-route');
    await settle(a.start());
    a.registerActor(greeter('a'));
    const results = ['my-actor', `${a.address}/my-actor`, 'tcp://b.test:1/my-actor'].map((to) => send(to));
    expect(await Promise.all(results)).toEqual(['accepted', 'accepted', 'no-route']);
    await world.simulation.advance(10_000);
    expect(world.view('a')).toBe('a');
  });
});
