import { beforeEach, describe, expect, test } from 'vitest';

import type { NodeAddress } from '../../src/index.ts';
import type { PeerIdentity, Transport } from '../../src/plugin/index.ts';
import {
  FaultNetwork,
  faultNetwork,
  type FaultNetworkOptions,
  Simulation,
  type SimulatedRuntime,
  transportContext,
} from '../../src/testkit/index.ts';
import { FakeNetwork, type FakeTransport } from '../plugin/fake-transport.ts';

interface Node {
  readonly nodeId: string;
  readonly transport: Transport;
  readonly inner: FakeTransport;
  readonly runtime: SimulatedRuntime;
  readonly address: NodeAddress;
  readonly identity: PeerIdentity;
  readonly log: string[];
}

let simulation: Simulation;
let wire: FakeNetwork;
let network: FaultNetwork;
let nodes: Node[];

/** Creates nodes whose inner transports are all linked with each other. */
async function setUp(
  options: Partial<FaultNetworkOptions> = {},
  names: readonly string[] = ['a', 'b', 'c'],
): Promise<void> {
  network = new FaultNetwork({ seed: 1, ...options });
  nodes = [];
  for (const nodeId of names) {
    const runtime = simulation.runtime(nodeId);
    const listen = { host: 'wire', port: nodeId.charCodeAt(0) };
    const made: { inner?: FakeTransport } = {};
    const factory = network.wrap((context) => {
      made.inner = wire.factory(context) as FakeTransport;
      return made.inner;
    });
    const transport = factory(transportContext({ nodeId, runtime, listen }));
    await transport.start();
    const log: string[] = [];
    transport.onLink((peer, up) => log.push(`${up ? '+' : '-'}${peer.nodeId}`));
    transport.receive((from, frame) => log.push(`${from.nodeId}:${String(frame)}`));
    transport.onDialFailed?.((to, error) => log.push(`!${to.port} ${error.code}`));
    const inner = made.inner as FakeTransport;
    nodes.push({ nodeId, transport, inner, runtime, log, address: listen, identity: inner.identity });
  }
  for (const one of nodes) for (const other of nodes) if (one !== other) one.inner.link(other.identity, true);
  await simulation.advance(1);
  for (const { log } of nodes) log.length = 0;
}
const node = (nodeId: string): Node => nodes.find((candidate) => candidate.nodeId === nodeId) as Node;
const sendBytes = (from: string, to: string, ...bytes: number[]): boolean =>
  node(from).transport.send(node(to).address, Uint8Array.from(bytes), 'user');
const logs = (): Record<string, string[]> =>
  Object.fromEntries(nodes.map(({ nodeId, log }) => [nodeId, log]));

beforeEach(() => {
  simulation = new Simulation({ seed: 1 });
  wire = new FakeNetwork();
});

describe('a network without faults', () => {
  test('a fault network without faults behaves like the wrapped transport', async () => {
    await setUp();
    sendBytes('a', 'b', 1);
    sendBytes('a', 'b', 2);
    await simulation.advance(1);
    expect(logs()).toEqual({ a: [], b: ['a:1', 'a:2'], c: [] });
    expect(node('a').transport.supports).toMatchObject(node('a').inner.supports);
    expect(node('a').transport.kind).toBe('wire');
    await node('a').transport[Symbol.asyncDispose]();
    expect(sendBytes('a', 'b', 3)).toBe(false);
  });

  test('faultNetwork exposes the network on the factory that it returns', () => {
    const factory = faultNetwork(wire.factory, { seed: 1 });
    expect(factory.network).toBeInstanceOf(FaultNetwork);
  });
});

describe('a partition', () => {
  test('a partition takes down the links between its sides, and healing brings them up again', async () => {
    await setUp();
    const endPartition = network.partition(['a'], ['b', 'c']);
    sendBytes('a', 'b', 1);
    await simulation.advance(5);
    expect(logs()).toEqual({ a: ['-b', '-c'], b: ['-a'], c: ['-a'] });
    sendBytes('b', 'c', 2);
    sendBytes('b', 'a', 3);
    await simulation.advance(5);
    expect(node('c').log).toEqual(['-a', 'b:2']);
    endPartition();
    sendBytes('a', 'b', 4);
    await simulation.advance(5);
    expect(node('b').log).toEqual(['-a', '!97 ACTOR_NO_ROUTE', '+a', 'a:4']);
    expect(node('a').log).toEqual(['-b', '-c', '+b', '+c']);
  });

  test('several frames sent to one address across a partition cause a single failed dial', async () => {
    await setUp({ dialFailMs: 10 });
    network.isolate('a');
    await simulation.advance(5);
    node('a').log.length = 0;
    expect(sendBytes('a', 'b', 1)).toBe(true);
    expect(sendBytes('a', 'b', 2)).toBe(true);
    await simulation.advance(9);
    expect(node('a').log).toEqual([]);
    await simulation.advance(2);
    expect(node('a').log).toEqual(['!98 ACTOR_NO_ROUTE']);
  });

  test('a link that comes up during a partition is reported only after healing', async () => {
    await setUp();
    network.isolate('a');
    node('b').inner.link(node('a').identity, false);
    await simulation.advance(5);
    node('b').inner.link(node('a').identity, true);
    node('b').inner.deliver(node('a').identity, Uint8Array.of(1));
    await simulation.advance(5);
    expect(node('b').log).toEqual(['-a']);
    network.heal();
    await simulation.advance(5);
    expect(node('b').log).toEqual(['-a', '+a']);
  });

  test('with noticeMs, frames are lost before the link is reported down', async () => {
    await setUp({ noticeMs: 100 });
    network.partition(['a'], ['b']);
    sendBytes('a', 'b', 1);
    await simulation.advance(99);
    expect(node('b').log).toEqual([]);
    await simulation.advance(5);
    expect(node('b').log).toEqual(['-a']);
  });

  test('healing an undetected partition resets the link between the nodes', async () => {
    await setUp({ noticeMs: Infinity });
    network.partition(['a'], ['b']);
    sendBytes('a', 'b', 1);
    await simulation.advance(10_000);
    expect(node('b').log).toEqual([]);
    network.heal();
    sendBytes('a', 'b', 2);
    await simulation.advance(5);
    expect(node('b').log).toEqual(['-a', '+a', 'a:2']);
    expect(node('a').log).toEqual(['-b', '+b']);
  });

  test('a one-way partition drops frames in one direction and resets the link when it ends', async () => {
    await setUp();
    const endPartition = network.oneWay(['a'], ['b']);
    sendBytes('a', 'b', 1);
    sendBytes('b', 'a', 2);
    await simulation.advance(50);
    expect(logs()).toEqual({ a: ['b:2'], b: [], c: [] });
    endPartition();
    await simulation.advance(5);
    expect(logs()).toEqual({ a: ['b:2', '-b', '+b'], b: ['-a', '+a'], c: [] });
  });

  test('halves() splits the nodes into two sides, and bridge() leaves one node connected to both', async () => {
    await setUp({}, ['a', 'b', 'c', 'd', 'e']);
    const ids = nodes.map(({ nodeId }) => nodeId);
    const { bridge, sides, mend: endPartition } = network.bridge(ids);
    const [left = [], right = []] = sides;
    expect([bridge, ...left, ...right].toSorted()).toEqual(ids);
    expect(network.model.isCut(left[0] as string, right[0] as string)).toBe(true);
    expect(network.model.isCut(left[0] as string, bridge)).toBe(false);
    expect(network.model.isCut(bridge, right[0] as string)).toBe(false);
    endPartition();
    const halves = network.halves(ids);
    expect(halves.sides.map((side) => side.length)).toEqual([3, 2]);
    halves.mend();
    expect(network.model.hasCuts).toBe(false);
  });

  test('flipFlop turns a partition on and off periodically', async () => {
    await setUp();
    const endPartition = network.flipFlop([['a'], ['b']], { periodMs: 100, clock: simulation });
    await simulation.advance(450);
    expect(node('a').log).toEqual(['-b', '+b', '-b', '+b', '-b']);
    endPartition();
    await simulation.advance(1_000);
    expect(node('a').log).toEqual(['-b', '+b', '-b', '+b', '-b', '+b']);
  });

  test('a paused process is notified of link changes only after it resumes', async () => {
    await setUp();
    simulation.pause('b', 1_000);
    network.reset('b', 'c');
    network.isolate('a');
    await simulation.advance(500);
    expect(node('a').log).toEqual(['-b', '-c']);
    expect(node('b').log).toEqual([]);
    await simulation.advance(600);
    expect(node('b').log).toEqual(['-c', '+c', '-a']);
  });

  test('a healed partition does not affect a later partition between other nodes', async () => {
    await setUp();
    network.partition(['a'], ['b'])();
    await simulation.advance(5);
    nodes.forEach(({ log }) => (log.length = 0));
    const endPartition = network.partition(['a'], ['c']);
    await simulation.advance(5);
    endPartition();
    await simulation.advance(5);
    expect(logs()).toEqual({ a: ['-c', '+c'], b: [], c: ['-a', '+a'] });
  });

  test('a stopped transport is not notified of a partition', async () => {
    await setUp();
    await node('b').transport.stop();
    network.isolate('a');
    await simulation.advance(5);
    expect(node('b').log).toEqual([]);
  });
});

describe('conditions within the transport contract', () => {
  test('delayed frames and link events keep their order', async () => {
    await setUp({ conditions: { delayMinMs: 5, delayMeanMs: 20 } });
    await simulation.advance(100);
    node('b').log.length = 0;
    for (let i = 0; i < 50; i += 1) sendBytes('a', 'b', i);
    await simulation.advance(5);
    expect(node('b').log.length).toBeLessThan(50);
    node('b').inner.link(node('a').identity, false);
    await simulation.advance(1_000);
    expect(node('b').log).toEqual([...Array.from({ length: 50 }, (_, i) => `a:${i}`), '-a']);
  });

  test('frames queue behind each other at low bandwidth', async () => {
    await setUp({ conditions: { bandwidthBytesPerMs: 1 } });
    for (let i = 0; i < 5; i += 1) node('a').transport.send(node('b').address, new Uint8Array(100), 'user');
    await simulation.advance(250);
    expect(node('b').log).toHaveLength(2);
    await simulation.advance(300);
    expect(node('b').log).toHaveLength(5);
  });

  test('frames to a node are held back while clog() is in effect for it', async () => {
    await setUp();
    sendBytes('a', 'b', 1);
    await simulation.advance(1);
    network.clog(['b'], 100);
    sendBytes('a', 'b', 2);
    await simulation.advance(50);
    expect(node('b').log).toEqual(['a:1']);
    await simulation.advance(60);
    expect(node('b').log).toEqual(['a:1', 'a:2']);
  });

  test('a reset affects both ends of a link and drops the frames in flight', async () => {
    await setUp({ conditions: { delayMinMs: 10 } });
    await simulation.advance(50);
    nodes.forEach(({ log }) => (log.length = 0));
    sendBytes('a', 'b', 1);
    await simulation.advance(5);
    network.reset('a', 'b');
    await simulation.advance(50);
    expect(logs()).toEqual({ a: ['-b', '+b'], b: ['-a', '+a'], c: [] });
    network.set({ resetRate: 1, delayMinMs: 0 });
    sendBytes('a', 'b', 2);
    await simulation.advance(50);
    expect(logs()).toEqual({ a: ['-b', '+b', '-b', '+b'], b: ['-a', '+a', '-a', '+a'], c: [] });
  });

  test('a delay can be limited to some links', async () => {
    await setUp();
    network.setDelay({ delayMinMs: 100 }, { to: 'c' });
    sendBytes('a', 'b', 1);
    sendBytes('a', 'c', 2);
    await simulation.advance(50);
    expect([node('b').log, node('c').log]).toEqual([['a:1'], []]);
    await simulation.advance(60);
    expect(node('c').log).toEqual(['a:2']);
  });
});

describe('conditions that violate the transport contract', () => {
  const count = 1_000;
  const received = async (): Promise<number[]> => {
    for (let i = 0; i < count; i += 1) sendBytes('a', 'b', i >> 8, i & 255);
    await simulation.advance(60_000);
    return node('b').log.map((entry) => {
      const [high = 0, low = 0] = entry.slice(2).split(',').map(Number);
      return high * 256 + low;
    });
  };

  test('the fraction of lost frames matches lossRate', async () => {
    await setUp();
    network.setLoss(0.2);
    const got = await received();
    expect(got.length).toBeGreaterThan(count * 0.75);
    expect(got.length).toBeLessThan(count * 0.85);
    expect(got).toEqual(got.toSorted((x, y) => x - y));
  });

  test('duplication, replay and reordering lose no frames', async () => {
    await setUp({ hostile: { duplicationRate: 0.1, replayRate: 0.1, reorderRate: 0.1 } });
    const got = await received();
    expect(got.length).toBeGreaterThan(count * 1.15);
    expect(new Set(got).size).toBe(count);
    expect(got).not.toEqual(got.toSorted((x, y) => x - y));
  });

  test('a replayed frame is not delivered after its link is down', async () => {
    await setUp({ hostile: { replayRate: 1 } });
    sendBytes('a', 'b', 1);
    await simulation.advance(0.5);
    node('b').inner.link(node('a').identity, false);
    await simulation.advance(11_000);
    expect(node('b').log).toEqual(['a:1', '-a']);
  });

  test('corruption flips exactly one bit of a copy of the frame', async () => {
    await setUp({ hostile: { corruptionRate: 1 } });
    const sent = Uint8Array.of(0, 0, 0, 0);
    node('a').transport.send(node('b').address, sent, 'user');
    await simulation.advance(10);
    const got = (node('b').log[0] ?? '').slice(2).split(',').map(Number);
    const bits = got.map((byte) => byte.toString(2).replaceAll('0', '').length);
    expect(bits.reduce((a, b) => a + b, 0)).toBe(1);
    expect(String(sent)).toBe('0,0,0,0');
  });

  test('a delayed frame arrives intact after the wrapped transport has reused its Buffer', async () => {
    await setUp();
    network.set({ delayMinMs: 5 });
    const frame = Buffer.of(1, 2);
    node('b').inner.deliver(node('a').identity, frame);
    frame.fill(0);
    await simulation.advance(100);
    expect(node('b').log).toEqual(['a:1,2']);
  });

  test('a fault network with the same seed loses the same frames', async () => {
    const run = async (seed: number): Promise<number[]> => {
      simulation = new Simulation({ seed: 1 });
      wire = new FakeNetwork();
      await setUp({ seed, hostile: { lossRate: 0.5 } });
      return received();
    };
    expect(await run(5)).toEqual(await run(5));
    expect(await run(5)).not.toEqual(await run(6));
  });
});
