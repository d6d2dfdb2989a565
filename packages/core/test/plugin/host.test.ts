import { beforeEach, describe, expect, test, vi } from 'vitest';

import { ActorError, type Logger, type Metrics, type Runtime, silentLogger } from '../../src/index.ts';
import {
  noMetrics,
  pluginHost,
  type PeerIdentity,
  type PluginHost,
  type PluginHostOptions,
} from '../../src/plugin/index.ts';
import { Simulation } from '../../src/testkit/index.ts';
import { FakeNetwork, type FakeTransport } from './fake-transport.ts';

const portOf = (nodeId: string): number => nodeId.charCodeAt(0);
const addressOf = (nodeId: string) => ({ host: 'wire', port: portOf(nodeId) });
const peer = (nodeId: string, incarnation = 1): PeerIdentity => ({
  nodeId,
  incarnation,
  address: addressOf(nodeId),
});
const bytes = (...values: number[]): Uint8Array => Uint8Array.from(values);

let simulation: Simulation;
let wire: FakeNetwork;
let warnings: { readonly text: string | undefined; readonly channel: unknown }[];
let errors: string[];
let counts: Map<string, number>;

beforeEach(() => {
  simulation = new Simulation({ seed: 1 });
  wire = new FakeNetwork();
  warnings = [];
  errors = [];
  counts = new Map();
});

const logger = (): Logger => ({
  ...silentLogger,
  warn: (fields: object | string, text?: string) => {
    warnings.push({ text, channel: typeof fields === 'object' && 'channel' in fields && fields.channel });
  },
  error: (_fields: object | string, message?: string) => void errors.push(message ?? ''),
});
const metrics = (): Metrics => ({
  ...noMetrics,
  counter: (name) => ({ add: (amount = 1) => void counts.set(name, (counts.get(name) ?? 0) + amount) }),
});

async function start(nodeId: string, options: Partial<PluginHostOptions> = {}): Promise<PluginHost> {
  const host = pluginHost({
    nodeId,
    clusterName: 'test',
    transport: wire.factory,
    listen: addressOf(nodeId),
    incarnation: 1,
    runtime: simulation.runtime(nodeId),
    logger: logger(),
    metrics: metrics(),
    ...options,
  });
  await host.start();
  return host;
}
const transportOf = (host: PluginHost): FakeTransport => host.transport as FakeTransport;

describe('a channel', () => {
  test('a channel delivers its messages only to the channel with the same name on the other node', async () => {
    const [a, b] = [await start('a'), await start('b')];
    const received: string[] = [];
    b.context
      .channel('one', 'user')
      .receive((from, payload) => void received.push(`one ${from.nodeId} ${String(payload)}`));
    b.context
      .channel('on', 'user')
      .receive((from, payload) => void received.push(`on ${from.nodeId} ${String(payload)}`));
    a.addresses.learn('b', b.address());
    expect(a.context.channel('one', 'user').send('b', bytes(1, 2))).toBe(true);
    expect(a.context.channel('on', 'user').send('b', bytes())).toBe(true);
    await simulation.advance(1);
    expect(received).toEqual(['one a 1,2', 'on a ']);
  });

  test("a channel's send returns false for a node whose address is unknown or was forgotten", async () => {
    const [a, b] = [await start('a'), await start('b')];
    const channel = a.context.channel('x', 'user');
    expect(channel.send('b', bytes(1))).toBe(false);
    a.addresses.learn('b', b.address());
    expect(channel.send('b', bytes(1))).toBe(true);
    a.addresses.forget('b');
    expect(channel.send('b', bytes(1))).toBe(false);
  });

  test('the address of one message does not replace the one in the address book', async () => {
    const [a, b, c] = [await start('a'), await start('b'), await start('c')];
    const received: string[] = [];
    for (const { context } of [b, c])
      context
        .channel('x', 'user')
        .receive((_, payload) => void received.push(`${context.nodeId} ${String(payload)}`));
    const channel = a.context.channel('x', 'user');
    a.addresses.learn('b', b.address());
    channel.send('b', bytes(1), c.address());
    channel.send('b', bytes(2));
    await simulation.advance(1);
    expect(received.toSorted()).toEqual(['b 2', 'c 1']);
  });

  test('one name always returns the same channel, which has one listener at a time', async () => {
    const a = await start('a');
    const channel = a.context.channel('x', 'user');
    expect(a.context.channel('x', 'user')).toBe(channel);
    const stop = channel.receive(() => {});
    expect(() => channel.receive(() => {})).toThrow(/already has a listener/);
    stop();
    const stopSecond = channel.receive(() => {});
    stop();
    expect(() => channel.receive(() => {})).toThrow(/already has a listener/);
    stopSecond();
  });

  test('a channel name must be 1 to 32 bytes long', async () => {
    const a = await start('a');
    expect(() => a.context.channel('', 'user')).toThrow(/1 to 32 bytes/);
    expect(() => a.context.channel('é'.repeat(17), 'user')).toThrow(/has 34/);
    a.context.channel('é'.repeat(16), 'user');
  });

  test('a new link listener gets the existing links immediately, and all listeners get later changes', async () => {
    const a = await start('a');
    const seen: string[] = [];
    const watch = (who: string) => (p: PeerIdentity, up: boolean) =>
      void seen.push(`${who} ${p.nodeId}${p.incarnation} ${up ? 'up' : 'down'}`);
    transportOf(a).link(peer('b', 1), true);
    a.context.channel('x', 'user').onLink(watch('x'));
    const leave = a.context.channel('y', 'user').onLink(watch('y'));
    transportOf(a).link(peer('b', 2), true);
    transportOf(a).link(peer('b', 1), false);
    leave();
    transportOf(a).link(peer('b', 2), false);
    a.context.channel('z', 'user').onLink(watch('z'));
    expect(seen).toEqual(['x b1 up', 'y b1 up', 'x b2 up', 'y b2 up', 'x b1 down', 'y b1 down', 'x b2 down']);
  });

  test('a channel logs an error from its listener and keeps delivering', async () => {
    const [a, b] = [await start('a'), await start('b')];
    const received: number[] = [];
    b.context.channel('x', 'user').receive((_from, payload) => {
      received.push(payload[0] ?? 0);
      throw new RangeError('a bug');
    });
    a.addresses.learn('b', b.address());
    a.context.channel('x', 'user').send('b', bytes(1));
    a.context.channel('x', 'user').send('b', bytes(2));
    await simulation.advance(1);
    expect(received).toEqual([1, 2]);
    expect(errors).toHaveLength(2);
  });
});

describe('undeliverable frames', () => {
  test('a frame for an unknown channel is counted every time, and logged once per channel name', async () => {
    const b = await start('b');
    b.context.channel('silent', 'user');
    for (const name of ['gone', 'silent', 'lost', 'gone']) {
      transportOf(b).deliver(peer('a'), bytes(name.length, ...new TextEncoder().encode(name), 1));
    }
    expect(counts.get('actor_frames_unheard_total')).toBe(4);
    expect(warnings.map(({ channel }) => channel)).toEqual(['gone', 'lost']);
    // The name that the peer chose must appear only in the fields, which a logger escapes.
    expect(warnings[0]?.text).toBe(warnings[1]?.text);
  });

  test('a frame with a malformed header is counted and dropped', async () => {
    const b = await start('b');
    const received: unknown[] = [];
    b.context.channel('x', 'user').receive((_from, payload) => received.push(payload));
    for (const frame of [bytes(), bytes(255, 1), bytes(33, ...new Uint8Array(40)), bytes(2, 120)]) {
      transportOf(b).deliver(peer('a'), frame);
    }
    transportOf(b).deliver(peer('a'), bytes(0));
    transportOf(b).deliver(peer('a'), bytes(0, 9, 0, 0, 0, 1));
    transportOf(b).deliver(peer('a'), bytes(1, 120, 7));
    expect(counts.get('actor_frames_broken_total')).toBe(4);
    expect(warnings).toHaveLength(1);
    expect(received).toEqual([bytes(7)]);
  });

  test('warnings about unknown channels are bounded, however many names a peer sends', async () => {
    const b = await start('b');
    for (let i = 0; i < 120; i += 1) transportOf(b).deliver(peer('a'), bytes(1, i));
    expect(warnings).toHaveLength(100);
    expect(counts.get('actor_frames_unheard_total')).toBe(120);
  });
});

describe('the address book', () => {
  test('the address book learns from links, but ignores a late link from an older incarnation', async () => {
    const [a, c] = [await start('a'), await start('c')];
    const at = (incarnation: number, address: PeerIdentity['address']): PeerIdentity => ({
      nodeId: 'n',
      incarnation,
      address,
    });
    transportOf(a).link(at(5, c.address()), true);
    transportOf(a).link(at(4, addressOf('x')), true);
    const received: unknown[] = [];
    c.context.channel('x', 'user').receive((_from, payload) => received.push(payload));
    a.context.channel('x', 'user').send('n', bytes(1));
    await simulation.advance(1);
    expect(received).toHaveLength(1);
  });

  test('a forgotten node stays reachable until its link goes down', async () => {
    const a = await start('a');
    const channel = a.context.channel('x', 'user');
    // The node has restarted with its clock set back.
    for (const isUp of [true, false]) transportOf(a).link(peer('n', 3), isUp);
    transportOf(a).link(peer('n', 2), true);
    a.addresses.forget('n');
    transportOf(a).link(peer('n', 1), false);
    expect(channel.send('n', bytes())).toBe(true);
    transportOf(a).link(peer('n', 2), false);
    expect(channel.send('n', bytes())).toBe(false);
  });

  test('a full address book evicts the least recently updated node', async () => {
    const a = await start('a');
    const others = Array.from({ length: 16_382 }, (_, index) => `n${index}`);
    for (const nodeId of ['x', 'y', ...others, 'x', 'z']) a.addresses.learn(nodeId, addressOf(nodeId));
    const channel = a.context.channel('c', 'user');
    expect(['x', 'y', 'z'].map((nodeId) => channel.send(nodeId, bytes()))).toEqual([true, false, true]);
  });

  test('connect resolves with the identity of the node at an address', async () => {
    const [a] = [await start('a'), await start('b', { incarnation: 7 })];
    const found = a.addresses.connect(addressOf('b'));
    await expect(simulation.settle(found)).resolves.toEqual(peer('b', 7));
  });

  test('the address book remembers which node replied at each address', async () => {
    const a = await start('a');
    for (const name of ['b', 'c', 'd']) {
      await start(name);
      await simulation.settle(a.addresses.connect(addressOf(name)));
    }
    const answered = ['b', 'c', 'd', 'e'].map((name) => a.addresses.nodeAt(addressOf(name)));
    expect(answered).toEqual(['b', 'c', 'd', undefined]);
  });

  test('connect retries with jitter until a node is listening', async () => {
    const a = await start('a');
    const found = a.addresses.connect(addressOf('b'));
    await simulation.advance(700);
    await start('b');
    await expect(simulation.settle(found)).resolves.toEqual(peer('b'));
    const tries = transportOf(a).sent.length;
    expect(tries).toBeGreaterThan(2);
    expect(tries).toBeLessThan(9);
  });

  test('connect gives up after maxRetries retries, with the address and the cause in the error', async () => {
    const a = await start('a', { timing: { maxRetries: 3, retryDelayMs: 100 } });
    const failed = a.addresses.connect(addressOf('b')).catch((error: unknown) => error);
    const error = (await simulation.settle(failed)) as ActorError;
    expect(error.code).toBe('ACTOR_NO_ROUTE');
    expect(error.message).toMatch(/wire:98.*4 tries/);
    expect((error.cause as ActorError).message).toBe('nobody there');
    expect(transportOf(a).sent).toHaveLength(4);
    expect(simulation.nowMs).toBeGreaterThan(150);
    expect(simulation.nowMs).toBeLessThan(451);
  });

  test('connect counts an attempt without a reply as failed after a second', async () => {
    const a = await start('a', { timing: { maxRetries: 1, retryDelayMs: 100 } });
    wire.silent.add('wire:98');
    const failed = a.addresses.connect(addressOf('b')).catch((error: unknown) => error);
    await expect(simulation.settle(failed)).resolves.toMatchObject({ code: 'ACTOR_NO_ROUTE' });
    expect(transportOf(a).sent).toHaveLength(2);
    expect(simulation.nowMs).toBeGreaterThan(2_050);
    expect(simulation.nowMs).toBeLessThan(2_151);
  });

  test.each(['ACTOR_UNAUTHENTICATED', 'ACTOR_PROTOCOL_MISMATCH'] as const)(
    'connect does not retry after the peer rejects it with %s',
    async (code) => {
      const a = await start('a');
      wire.failures.set('wire:98', new ActorError(code, 'refused'));
      const failed = a.addresses.connect(addressOf('b')).catch((error: unknown) => error);
      await expect(simulation.settle(failed)).resolves.toMatchObject({ code });
      expect(transportOf(a).sent).toHaveLength(1);
    },
  );

  test("connect rejects for the node's own address, before the start and after the stop", async () => {
    const early = pluginHost({ nodeId: 'a', clusterName: 'test', transport: wire.factory });
    await expect(early.addresses.connect(addressOf('b'))).rejects.toMatchObject({
      code: 'ACTOR_NODE_NOT_STARTED',
    });
    const a = await start('a');
    await expect(a.addresses.connect(addressOf('a'))).rejects.toMatchObject({ code: 'ACTOR_NO_ROUTE' });
    const pending = a.addresses.connect(addressOf('b'));
    await a.stop();
    await expect(pending).rejects.toMatchObject({ code: 'ACTOR_NODE_STOPPED' });
    await expect(a.addresses.connect(addressOf('b'))).rejects.toMatchObject({ code: 'ACTOR_NODE_STOPPED' });
  });

  test("an aborted connect rejects with the signal's reason and stops retrying", async () => {
    const a = await start('a');
    const reason = new RangeError('enough');
    await expect(a.addresses.connect(addressOf('b'), { signal: AbortSignal.abort(reason) })).rejects.toBe(
      reason,
    );
    const controller = new AbortController();
    const pending = a.addresses.connect(addressOf('b'), { signal: controller.signal });
    controller.abort(reason);
    await expect(pending).rejects.toBe(reason);
    const sent = transportOf(a).sent.length;
    await simulation.advance(10_000);
    expect(transportOf(a).sent).toHaveLength(sent);
  });

  test('a successful connect removes its abort listener', async () => {
    const [a, b] = [await start('a'), await start('b')];
    const { signal } = new AbortController();
    const forgotten = vi.spyOn(signal, 'removeEventListener');
    await simulation.settle(a.addresses.connect(b.address(), { signal }));
    expect(forgotten).toHaveBeenCalledWith('abort', expect.any(Function));
  });

  test('the address book ignores an unsolicited or truncated reply', async () => {
    const [a, b] = [await start('a'), await start('b')];
    transportOf(a).deliver(peer('b'), bytes(0, 2, 0, 0, 0, 99));
    transportOf(a).deliver(peer('b'), bytes(0, 2, 0));
    await simulation.settle(a.addresses.connect(b.address()));
  });
});

describe('a plugin host', () => {
  test('pluginHost reports all invalid options in one error', () => {
    const wrong = {
      nodeId: '',
      clusterName: '',
      transport: wire.factory,
      listen: { host: 'wire', port: 65_536 },
      incarnation: 0.5,
      timing: { maxRetries: -1, retryDelayMs: NaN, heartbeatIntervalMs: 0, discoveryIntervalMs: Infinity },
    };
    let thrown: unknown;
    try {
      pluginHost(wrong);
    } catch (error) {
      thrown = error;
    }
    expect(thrown).toMatchObject({ code: 'ACTOR_CONFIG_INVALID' });
    expect((thrown as ActorError).details['faults']).toHaveLength(8);
  });

  test('a plugin host defaults to the wall clock as its incarnation and to the default timing', async () => {
    const runtime: Runtime = simulation.runtime('a');
    runtime.wallMs = () => 1_234.5;
    const host = pluginHost({
      nodeId: 'a',
      clusterName: 'c',
      transport: wire.factory,
      runtime,
      timing: { maxRetries: 2, retryDelayMs: undefined },
    });
    expect(host.context).toMatchObject({ protocol: 1, incarnation: 1_234, listen: { port: 0 } });
    expect(host.context.timing).toEqual({
      heartbeatIntervalMs: 500,
      stallTimeoutMs: 5_000,
      discoveryIntervalMs: 5_000,
      electionTimeoutMs: 1_000,
      leaderTimeoutMs: 5_000,
      maxRetries: 2,
      retryDelayMs: 200,
    });
    await host.stop();
  });

  test('stopping a plugin host aborts its signal and stops its transport, and it cannot be restarted', async () => {
    const a = await start('a');
    expect(a.context.signal.aborted).toBe(false);
    await Promise.all([a.stop(), a.stop(), a[Symbol.asyncDispose]()]);
    expect(a.context.signal.aborted).toBe(true);
    expect(transportOf(a).isStopped).toBe(true);
    const never = pluginHost({ nodeId: 'z', clusterName: 'c', transport: wire.factory });
    await never.stop();
    await expect(never.start()).rejects.toMatchObject({ code: 'ACTOR_NODE_STOPPED' });
  });

  test('a plugin host stops if its transport fails to start', async () => {
    const refused = new ActorError('ACTOR_BIND_FAILED', 'taken');
    const host = pluginHost({
      nodeId: 'a',
      clusterName: 'c',
      transport: (context) => {
        const made = wire.factory(context);
        made.start = () => Promise.reject(refused);
        return made;
      },
    });
    await expect(host.start()).rejects.toBe(refused);
    expect(host.context.signal.aborted).toBe(true);
    expect(transportOf(host).isStopped).toBe(true);
  });
});
