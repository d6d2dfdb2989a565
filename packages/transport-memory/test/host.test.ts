// Tests plugin hosts over a complete transport. Core's own tests can use only a minimal one.
import { pluginHost, type PeerIdentity, type PluginHost } from '@actor/core/plugin';
import { faultNetwork, type FaultyTransportFactory, Simulation } from '@actor/core/testkit';
import { beforeEach, describe, expect, test } from 'vitest';
import { memory, memoryFabric, type MemoryFabric } from '../src/index.ts';

let simulation: Simulation;
let fabric: MemoryFabric;
let transport: FaultyTransportFactory;

beforeEach(() => {
  simulation = new Simulation({ seed: 1 });
  fabric = memoryFabric();
  transport = faultNetwork(memory({ fabric }), { seed: 1 });
});

async function start(
  nodeId: string,
  options: { readonly incarnation?: number; readonly clusterName?: string; readonly port?: number } = {},
): Promise<PluginHost> {
  const { incarnation = 1, clusterName = 'test', port = 0 } = options;
  simulation.kill(nodeId);
  const runtime = simulation.runtime(nodeId);
  const host = pluginHost({
    nodeId,
    incarnation,
    clusterName,
    transport,
    runtime,
    listen: { host: 'host', port },
    timing: { maxRetries: 4, retryDelayMs: 100 },
  });
  await simulation.settle(host.start());
  return host;
}
const connect = (from: PluginHost, to: PluginHost): Promise<PeerIdentity> =>
  simulation.settle(from.addresses.connect(to.address()));

/**
 * Records the events of the host's channel `x` in order: `+b#1` for link-up,
 * `-b#1` for link-down, and `b:1,2` for a message.
 */
function recordEvents(host: PluginHost): string[] {
  const events: string[] = [];
  const channel = host.context.channel('x', 'user');
  channel.onLink((peer, up) => events.push(`${up ? '+' : '-'}${peer.nodeId}#${peer.incarnation}`));
  channel.receive((from, bytes) => events.push(`${from.nodeId}:${String(bytes)}`));
  return events;
}
const sendBytes = (from: PluginHost, to: string, ...bytes: number[]): boolean =>
  from.context.channel('x', 'user').send(to, Uint8Array.from(bytes));

describe('hosts over a transport', () => {
  test('hosts connect by address and then exchange messages by node id in both directions', async () => {
    const [a, b] = [await start('a'), await start('b', { incarnation: 3 })];
    const [atA, atB] = [recordEvents(a), recordEvents(b)];
    expect(sendBytes(a, 'b', 1)).toBe(false);
    expect(await connect(a, b)).toEqual({ nodeId: 'b', incarnation: 3, address: b.address() });
    expect(sendBytes(a, 'b', 1)).toBe(true);
    expect(sendBytes(b, 'a', 2)).toBe(true);
    await simulation.advance(10);
    expect(atA).toEqual(['+b#3', 'b:2']);
    expect(atB).toEqual(['+a#1', 'a:1']);
  });

  test('two hosts that connect to each other simultaneously share one link', async () => {
    const [a, b] = [await start('a'), await start('b')];
    const atA = recordEvents(a);
    const [toB, toA] = [a.addresses.connect(b.address()), b.addresses.connect(a.address())];
    expect((await simulation.settle(toB)).nodeId).toBe('b');
    expect((await simulation.settle(toA)).nodeId).toBe('a');
    await simulation.advance(100);
    expect(atA).toEqual(['+b#1']);
  });

  test('connecting to a host of another cluster fails immediately with ACTOR_PROTOCOL_MISMATCH', async () => {
    const [a, foreign] = [await start('a'), await start('f', { clusterName: 'another' })];
    await expect(connect(a, foreign)).rejects.toMatchObject({ code: 'ACTOR_PROTOCOL_MISMATCH' });
    expect(simulation.nowMs).toBeLessThan(10);
  });

  test('connect retries through a short partition, and fails if the partition persists', async () => {
    const [a, b] = [await start('a'), await start('b')];
    const heal = transport.network.isolate('b');
    const short = a.addresses.connect(b.address());
    await simulation.advance(150);
    heal();
    expect((await simulation.settle(short)).nodeId).toBe('b');
    transport.network.isolate('b');
    await simulation.advance(10);
    await expect(connect(a, b)).rejects.toMatchObject({ code: 'ACTOR_NO_ROUTE' });
  });

  test('a restarted node is reachable at its new address once it has connected from there', async () => {
    const [a, b] = [await start('a'), await start('b')];
    await connect(a, b);
    fabric.crash(b.address());
    await simulation.advance(10);
    const again = await start('b', { incarnation: 2 });
    const events = recordEvents(again);
    await connect(again, a);
    expect(sendBytes(a, 'b', 5)).toBe(true);
    await simulation.advance(10);
    expect(events).toEqual(['+a#1', 'a:5']);
  });

  test('a channel rejects a payload that does not fit in a frame with its header', async () => {
    const [a, b] = [await start('a'), await start('b')];
    await connect(a, b);
    const { frameMaxBytes } = a.transport.supports;
    const channel = a.context.channel('x', 'bulk');
    expect(() => channel.send('b', new Uint8Array(frameMaxBytes))).toThrow(
      expect.objectContaining({ code: 'ACTOR_FRAME_TOO_LARGE' }),
    );
    expect(channel.send('b', new Uint8Array(frameMaxBytes - 2))).toBe(true);
  });
});
