// Tests of the gossip driver: message sizes, addresses, timers and input validation.
import { strict as assert } from 'node:assert';
import { silentLogger, type NodeAddress } from '@actor/core';
import { pluginHost, type DatagramNetwork, type PluginHost } from '@actor/core/plugin';
import { FaultNetwork, Simulation, SimulatedDatagrams } from '@actor/core/testkit';
import { memory, memoryFabric } from '@actor/transport-memory';
import { expect, test, vi } from 'vitest';
import { encodeMessage } from '../src/driver/wire.ts';
import { gossip, Keyring, type GossipConsensus, type GossipOptions } from '../src/index.ts';

// These tests use virtual time. The real timeout only catches hangs, and allows for a busy machine.
interface TestNode {
  readonly host: PluginHost;
  readonly address: NodeAddress;
  readonly node: GossipConsensus;
}

class World {
  readonly simulation = new Simulation();
  /** The sizes and versions of all datagrams sent. */
  readonly sizes: number[] = [];
  readonly versions: (number | undefined)[] = [];
  /** A function for each datagram that sends it again. */
  readonly datagrams: (() => void)[] = [];
  readonly #transport = memory({ fabric: memoryFabric() });
  readonly #datagrams = new SimulatedDatagrams({
    simulation: this.simulation,
    model: new FaultNetwork({ seed: 1 }).model,
  });

  async make(
    nodeId: string,
    options: GossipOptions = {},
    metadata = {},
    processName = nodeId,
  ): Promise<TestNode> {
    const runtime = this.simulation.runtime(processName);
    const identity = { nodeId, clusterName: 'drivers', logger: silentLogger };
    const datagrams = this.#recordDatagrams(this.#datagrams.of(runtime));
    const host = pluginHost({ ...identity, runtime, datagrams, transport: this.#transport });
    await this.simulation.settle(host.start());
    const node = gossip(options)({ ...host.context, metadata });
    return { host, node, address: host.address() };
  }

  async cluster(ids: readonly string[], options: GossipOptions = {}, metadata = {}): Promise<TestNode[]> {
    const testNodes: TestNode[] = [];
    for (const id of ids) {
      const started = await this.make(id, options, metadata);
      testNodes.push(started);
      await this.simulation.settle(started.node.start());
      const [first] = testNodes;
      if (first !== undefined && first !== started)
        await this.simulation.settle(started.node.join([first.host.address()]));
    }
    const isWhole = (): boolean => testNodes.every(({ node }) => node.members().length === ids.length);
    await this.simulation.runUntil(isWhole, { what: 'all members see each other', withinMs: 20_000 });
    return testNodes;
  }

  #recordDatagrams(network: DatagramNetwork): DatagramNetwork {
    return {
      bind: async (listen) => {
        const port = await network.bind(listen);
        return {
          address: () => port.address(),
          receive: (listener) => port.receive(listener),
          close: () => port.close(),
          send: (to, bytes) => {
            this.sizes.push(bytes.length);
            this.versions.push(bytes[0]);
            this.datagrams.push(() => port.send(to, bytes));
            port.send(to, bytes);
          },
        };
      },
    };
  }
}

const udp = new Keyring('a secret of all these nodes');

test('no datagram exceeds the packet size with large metadata, and larger messages use the transport', async () => {
  const world = new World();
  const ids = Array.from({ length: 12 }, (_, index) => `node-${index}`);
  const testNodes = await world.cluster(ids, { udp }, { about: 'x'.repeat(480) });
  for (const { node } of testNodes) node.setMetadata({ about: 'y'.repeat(480) });
  testNodes[0]?.node.map('notes').set('long', 'z'.repeat(5_000));
  await world.simulation.advance(20_000);
  for (const { node } of testNodes) {
    expect(node.members().map(({ metadata }) => metadata['about'])).toEqual(ids.map(() => 'y'.repeat(480)));
    expect(node.map('notes').get('long')).toHaveLength(5_000);
  }
  expect(world.sizes.length).toBeGreaterThan(500);
  expect(Math.max(...world.sizes)).toBeLessThanOrEqual(1_400);
});

test('nodes send only datagrams of version 2, also while they join', async () => {
  const world = new World();
  await world.cluster(['a', 'b', 'c', 'd', 'e', 'f'], { udp });
  await world.simulation.advance(10_000);
  expect(new Set(world.versions)).toEqual(new Set([2]));
});

test('oversized or unserializable metadata, values, keys and events are rejected by the call', async () => {
  const world = new World();
  const [a] = await world.cluster(['a', 'b']);
  assert(a !== undefined);
  const { node } = a;
  const expectRejected = (call: () => void, code = 'ACTOR_CONFIG_INVALID'): void =>
    expect(call).toThrow(expect.objectContaining({ code }));
  expectRejected(() => node.setMetadata({ about: 'x'.repeat(600) }));
  expectRejected(() => node.map('m').set('k', 'x'.repeat(70_000)));
  expectRejected(() => node.map('m').set('k'.repeat(256), 1));
  expectRejected(() => gossip({ grace: 5 } as GossipOptions));
  expectRejected(() => node.emit('é'.repeat(128), 1));
  expectRejected(() => node.emit('e', 'x'.repeat(700)));
  expectRejected(() => node.counter('c').add(0.5));
  expectRejected(() => node.counter('c').add(Number.MAX_SAFE_INTEGER));
  const nothing = undefined as unknown as string;
  expectRejected(() => node.map('m').set('k', nothing), 'ACTOR_NOT_SERIALIZABLE');
  expectRejected(() => node.emit('e', nothing), 'ACTOR_NOT_SERIALIZABLE');
  expectRejected(() => node.set('s').add(nothing), 'ACTOR_NOT_SERIALIZABLE');
  expectRejected(() => node.set('s').add(Number.NaN), 'ACTOR_NOT_SERIALIZABLE');
  expectRejected(() => node.set('s').add(1n as never), 'ACTOR_NOT_SERIALIZABLE');
  for (const wrong of [Number.NaN, 1n, new Map(), { at: [new Date(0), new Set()] }])
    expectRejected(() => node.map('m').set('k', wrong as never), 'ACTOR_NOT_SERIALIZABLE');
  await expect(world.make('c', {}, { about: 'x'.repeat(600) })).rejects.toThrow(/metadataMaxBytes/);
});

test('gossip rejects a transport whose frames are too small for shared values', async () => {
  const transport = memory({ fabric: memoryFabric(), frameMaxBytes: 65_536 });
  const host = pluginHost({ nodeId: 'a', clusterName: 'small', transport });
  await host.start();
  expect(() => gossip()(host.context)).toThrow(/raise its frameMaxBytes/);
  await host.stop();
});

test('other plugins can reach every member by id, regardless of the seed it joined through', async () => {
  const world = new World();
  const [, b, c] = await world.cluster(['a', 'b', 'c'], { udp });
  const heard: string[] = [];
  c?.host.context.channel('mine', 'user').receive(({ nodeId }) => heard.push(nodeId));
  b?.host.context.channel('mine', 'user').send('c', Uint8Array.of(1));
  await world.simulation.advance(100);
  expect(heard).toEqual(['b']);
});

test("a ping request with a member's old address does not redirect other messages to that address", async () => {
  const world = new World();
  const [a, b, c] = await world.cluster(['a', 'b', 'c']);
  assert(a !== undefined && b !== undefined && c !== undefined);
  const address: NodeAddress = { host: '127.0.0.1', port: 9 };
  const nothing = { hash: 0, isSettled: true };
  const request = encodeMessage({
    to: 'a',
    version: 0,
    members: nothing,
    state: nothing,
    events: nothing,
    eventTime: 0,
    rumours: [],
    body: { kind: 'ping-request', sequence: 1, target: 'b', incarnation: 1, address },
  });
  const heard: string[] = [];
  b.host.context.channel('mine', 'user').receive(({ nodeId }) => heard.push(nodeId));
  c.host.context.channel('gossip', 'control').send('a', request);
  await world.simulation.advance(2);
  a.host.context.channel('mine', 'user').send('b', Uint8Array.of(1));
  await world.simulation.advance(100);
  expect(heard).toEqual(['a']);
});

test('when two processes have the same node id, the older one is declared dead even without connections', async () => {
  const world = new World();
  const [a, old] = await world.cluster(['a', 'b']);
  assert(a !== undefined && old !== undefined);
  const events = old.node.watch();
  await world.simulation.advance(1_000);
  const next = await world.make('b', {}, {}, 'the second b');
  await world.simulation.settle(next.node.start());
  await world.simulation.settle(next.node.join([a.host.address()]));
  await world.simulation.runUntil(() => old.node.status() === 'stopped', {
    what: 'the older process has stopped',
    withinMs: 60_000,
  });
  const kinds: object[] = [];
  for await (const event of events) {
    kinds.push(event);
    if (event.kind === 'declared-dead') break;
  }
  expect(kinds.at(-1)).toMatchObject({ by: 'a', successor: 'somewhere' });
  expect(a.node.members().map(({ incarnation }) => incarnation)).toContain(next.node.self().incarnation);
});

test('replayed datagrams do not change the shared state', async () => {
  const world = new World();
  const [a, b] = await world.cluster(['a', 'b'], { udp, graceMs: 2_000 });
  assert(a !== undefined && b !== undefined);
  const grants = a.node.map<string>('grants');
  grants.set('mallory', 'admin');
  await world.simulation.advance(1_000);
  const recorded = [...world.datagrams];
  grants.delete('mallory');
  await world.simulation.advance(10_000);
  for (const again of recorded) again();
  await world.simulation.advance(2_000);
  expect(recorded.length).toBeGreaterThan(4);
  expect([a, b].map(({ node }) => [...node.map('grants').entries()])).toEqual([[], []]);
});

test('a dead member is redialled, but a member that left is not', async () => {
  const world = new World();
  const [a, b, c] = await world.cluster(['a', 'b', 'c']);
  assert(a !== undefined && b !== undefined && c !== undefined);
  await world.simulation.settle(b.node.leave());
  for (const { host, node } of [b, c]) {
    await world.simulation.settle(node.stop());
    await world.simulation.settle(host.stop());
  }
  const dialled = vi.spyOn(a.host.context.addresses, 'connect');
  await world.simulation.advance(60_000);
  const ports = new Set(dialled.mock.calls.map(([{ port }]) => port));
  expect([ports.has(b.address.port), ports.has(c.address.port)]).toEqual([false, true]);
});

test('a node sets no timers before it starts, and keeps the metadata and entries written until then', async () => {
  const world = new World();
  const { host, node } = await world.make('a');
  const after = vi.spyOn(host.context.runtime, 'after');
  node.setMetadata({ zone: 'b' });
  node.map('prices').set('pen', 3);
  expect(after).not.toHaveBeenCalled();
  await world.simulation.settle(node.start());
  expect([node.self().metadata, node.map('prices').get('pen')]).toEqual([{ zone: 'b' }, 3]);
});

test('emit rejects an excessive burst of events instead of losing any', async () => {
  const world = new World();
  const [a, b] = await world.cluster(['a', 'b']);
  assert(a !== undefined && b !== undefined);
  const feed = b.node.listen('tick', { bufferMax: 10_000 });
  let emitted = 0;
  for (let round = 0; round < 20; round += 1) {
    try {
      for (let count = 0; count < 1_000; count += 1) {
        a.node.emit('tick', emitted);
        emitted += 1;
      }
    } catch (error) {
      expect(error).toMatchObject({ code: 'ACTOR_SEND_QUEUE_FULL', retryable: true });
    }
    await world.simulation.advance(1_000);
  }
  await world.simulation.advance(5_000);
  expect(emitted).toBeGreaterThan(1_000);
  const heard = new Set<unknown>();
  for (let count = 0; count < emitted; count += 1) heard.add((await feed.next()).value?.payload);
  expect(heard.size).toBe(emitted);
});

test.each([undefined, null, 7, '', 'too short'])(
  'Keyring rejects %j as a secret with a clear error',
  (secret) => {
    expect(() => new Keyring(secret as string)).toThrow(
      expect.objectContaining({ code: 'ACTOR_CONFIG_INVALID', message: expect.stringContaining('a secret') }),
    );
  },
);
