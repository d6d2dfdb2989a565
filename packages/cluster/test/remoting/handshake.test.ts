import { actor, ask, isActorError, protocol, reliable, tell } from '@actor/core';
import type { Serializer } from '@actor/core/plugin';
import { ServedAsk } from '@actor/core/internal';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { msgpack } from '../../src/index.ts';
import { writeHandshake, readHandshake } from '../../src/clustering/remoting/handshake.ts';
import { Handshakes } from '../../src/clustering/remoting/handshakes.ts';
import { backlogMaxBytes, defaultRemotingLimits } from '../../src/codec/limits.ts';
import { frameHeaderBytes, envelopeKind, writeHeader } from '../../src/codec/wire.ts';
import { failureOf, type TestNode, World } from './remoting-world.ts';
import { LogRecorder, World as ClusterWorld } from '../world.ts';

const Box = protocol('box', { put: tell<unknown>(), echo: ask<unknown, unknown>() });

const plainHandshake = {
  serializer: 'msgpack',
  frameMaxBytes: 4_000,
  peerNumberMin: 1,
  states: [],
  version: 9,
};

const json: Serializer = {
  name: 'json',
  encode: (value) => new TextEncoder().encode(JSON.stringify(value)),
  decode: (bytes) => JSON.parse(new TextDecoder().decode(bytes)) as unknown,
};

const boxTo = (got: unknown[]) =>
  actor(Box, { on: { put: (_ctx, value) => void got.push(value), echo: (_ctx, value) => value } });

function boxOn(node: TestNode): unknown[] {
  const got: unknown[] = [];
  node.system.spawn(boxTo(got), { name: 'box' });
  return got;
}

describe('a custom serializer', () => {
  test('a custom serializer encodes only payloads and replies', async () => {
    const seen: string[] = [];
    const serializer: Serializer = {
      ...json,
      encode: (value) => (seen.push(JSON.stringify(value)), json.encode(value)),
    };
    const world = new ClusterWorld();
    await world.of('ab', { serializer });
    const got: unknown[] = [];
    world.node('b').registerActor(boxTo(got), { name: 'box' });
    const ref = world.node('a').ref(Box, 'memory://b.test:1/box');
    // The date arrives as a string, which shows that the JSON serializer was used.
    ref.tell.put({ at: new Date(0) });
    expect(await world.simulation.settle(ref.ask.echo({ list: [1, 'two', null] }))).toEqual({
      list: [1, 'two', null],
    });
    expect(await world.simulation.settle(ref.ask.echo(undefined))).toBe(undefined);
    expect(got).toEqual([{ at: '1970-01-01T00:00:00.000Z' }]);
    expect(seen).toHaveLength(3);
    await world.stop();
  });

  test('nodes with different serializers reject every message in both directions, and the error names both', async () => {
    const world = new ClusterWorld();
    const log = new LogRecorder();
    const a = await world.start('a', { logger: log.logger });
    const b = await world.start('b', { serializer: json });
    await world.agree('ab');
    const letters: string[] = [];
    void (async () => {
      for await (const letter of a.system.deadLetters()) letters.push(letter.reason);
    })();
    b.registerActor(boxTo([]), { name: 'box' });
    a.registerActor(boxTo([]), { name: 'box' });
    await world.simulation.advance(1_000);
    const there = a.ref(Box, 'memory://b.test:1/box');
    const error = await world.simulation.settle(failureOf(there.ask.echo(1)));
    expect(error).toMatchObject({
      code: 'ACTOR_PROTOCOL_MISMATCH',
      outcome: 'none',
      retryable: false,
      details: { node: 'b', own: 'msgpack', theirs: 'json' },
    });
    expect(there.tell.put(1)).toBe('dropped');
    const back = await world.simulation.settle(failureOf(b.ref(Box, 'memory://a.test:1/box').ask.echo(1)));
    expect(back).toMatchObject({ details: { node: 'a', own: 'json', theirs: 'msgpack' } });
    await world.simulation.advance(10);
    expect(letters).toEqual(['incompatible', 'incompatible']);
    expect(log.at('error').filter((line) => line.includes('uses the serializer "json"'))).toHaveLength(1);
    expect(world.view('a')).toBe('ab');
    await world.stop();
  });

  test('a serializer mismatch also fails the messages that were sent before the handshake', async () => {
    const world = new World();
    const a = await world.start('a');
    const b = await world.start('b', 1, undefined, { serializer: json });
    world.meet(a, b);
    const ref = a.system.ref(Box, b.at('box'));
    const watched: string[] = [];
    const Watch = protocol('watch', { on: tell<void>() });
    const watcher = actor(Watch, {
      on: { on: (ctx) => ctx.watch(ref) },
      onTerminated: (_ctx, gone) => void watched.push(gone.address),
    });
    a.system.spawn(watcher).tell.on();
    const failure = failureOf(ref.ask.echo(1));
    expect(ref.tell.put(2)).toBe('accepted');
    expect(await world.sim.settle(failure)).toMatchObject({ code: 'ACTOR_PROTOCOL_MISMATCH' });
    await world.sim.advance(10);
    expect(a.letters.map((letter) => letter.reason)).toEqual(['incompatible', 'incompatible']);
    expect(watched).toEqual([b.at('box')]);
    expect(world.unaccounted()).toBe(0);
  });

  test('a serializer that throws or returns invalid output loses only that message', async () => {
    const world = new World();
    const odd: Serializer = {
      name: 'odd',
      encode: (value) => {
        if (value === 'nothing') return new Uint8Array(0);
        if (value === 'text') return 'text' as never;
        if (value === 'throw') throw new Error('no');
        return json.encode(value);
      },
      decode: (bytes) => {
        const value = json.decode(bytes);
        if (value === 'undecodable') throw new TypeError('never');
        return value;
      },
    };
    const [a, b] = [
      await world.start('a', 1, undefined, { serializer: odd }),
      await world.start('b', 1, undefined, { serializer: odd }),
    ];
    world.meet(a, b);
    const got = boxOn(b);
    const ref = a.system.ref(Box, b.at('box'));
    for (const value of ['nothing', 'text', 'throw', 'undecodable', { fine: true }]) ref.tell.put(value);
    await world.sim.advance(50);
    expect(got).toEqual([{ fine: true }]);
    expect(a.letters.map((letter) => letter.reason)).toEqual(Array(3).fill('not-serializable'));
    expect(b.letters.map((letter) => letter.reason)).toEqual(['undecodable']);
    const failure = await world.sim.settle(failureOf(ref.ask.echo('undecodable')));
    expect(isActorError(failure, 'ACTOR_BAD_FRAME')).toBe(true);
    expect(world.unaccounted()).toBe(0);
  });

  test('msgpack() round-trips values when it is used as a standalone serializer', () => {
    const inner = msgpack();
    for (const value of [
      null,
      1,
      'text',
      { a: [1, new Map([[1, new Uint8Array(5_000)]])] },
      Buffer.alloc(9_000),
    ]) {
      expect(inner.decode(inner.encode(value))).toEqual(value);
    }
  });
});

test('before the handshake, a payload with too many values is rejected without reading the rest', async () => {
  const world = new World();
  const [a, b] = [await world.start('a'), await world.start('b')];
  world.meet(a, b);
  let reads = 0;
  const last = {
    get value() {
      return (reads += 1);
    },
  };
  const half = new Array<number>(600_000).fill(0);
  expect(a.system.ref(Box, b.at('box')).tell.put([half, half, last])).toBe('dropped');
  expect(reads).toBe(0);
});

describe('a peer with a smaller frame limit', () => {
  test('a message that is encoded again after the handshake has the payload with which it was sent', async () => {
    const world = new World();
    const a = await world.start('a');
    const b = await world.start('b', 1, undefined, {
      limits: { frameMaxBytes: 20_000, batchMaxBytes: 1_000 },
    });
    world.meet(a, b);
    const got = boxOn(b);
    const payload = { items: [1] };
    a.system.ref(Box, b.at('box')).tell.put(payload);
    payload.items.push(2);
    await world.sim.advance(50);
    expect(got).toEqual([{ items: [1] }]);
  });

  test('only messages above the peer’s frame limit fail, including those sent before the handshake', async () => {
    const world = new World();
    const a = await world.start('a');
    const b = await world.start('b', 1, undefined, {
      limits: { frameMaxBytes: 20_000, batchMaxBytes: 1_000 },
    });
    world.meet(a, b);
    const got = boxOn(b);
    const ref = a.system.ref(Box, b.at('box'));
    for (const length of [1, 30_000, 2]) ref.tell.put('x'.repeat(length));
    const early = failureOf(ref.ask.echo('x'.repeat(50_000)));
    expect(await world.sim.settle(early)).toMatchObject({ code: 'ACTOR_FRAME_TOO_LARGE', outcome: 'none' });
    await world.sim.advance(50);
    expect(ref.tell.put('x'.repeat(30_000))).toBe('dropped');
    for (let i = 0; i < 100; i += 1) ref.tell.put('y'.repeat(200));
    expect(await world.sim.settle(ref.ask.echo('x'.repeat(2_000)))).toHaveLength(2_000);
    expect(got.map((text) => String(text).length)).toEqual([1, 2, ...Array<number>(100).fill(200)]);
    expect(a.letters.map((letter) => letter.reason)).toEqual(['too-large', 'too-large', 'too-large']);
    expect(world.unaccounted()).toBe(0);
  });
});

test('a call before the handshake describes its key', async () => {
  const resolve = vi.spyOn(ServedAsk.prototype, 'resolve');
  onTestFinished(() => resolve.mockRestore());
  const world = new World();
  const [a, b] = [await world.start('a'), await world.start('b')];
  world.meet(a, b);
  boxOn(b);
  await world.sim.settle(reliable(a.system.ref(Box, b.at('box'))).tell.put(1, { timeoutMs: 5_000 }));
  expect(resolve.mock.contexts).toMatchObject([{ generatedKey: { timeoutMs: 5_000 } }]);
});

describe('the version', () => {
  const read = (bytes: Uint8Array) => readHandshake(Buffer.concat([Buffer.alloc(frameHeaderBytes), bytes]));

  test('a handshake carries the version and the states, and the fields of a later release are ignored', () => {
    const sent = { ...plainHandshake, states: ['paused'], version: 10 };
    expect(read(Buffer.concat([writeHandshake(sent), Buffer.of(1, 2)]))).toEqual(sent);
  });

  test('a handshake without a version is that of the previous release only if it has that release’s features', () => {
    const unversioned = writeHandshake(plainHandshake).subarray(0, -1);
    const earlier = Buffer.from(unversioned.toString('latin1').replace('chat-items', 'chat-other'), 'latin1');
    const earliest = unversioned.subarray(0, unversioned.indexOf('msgpack') + 'msgpack'.length);
    expect([unversioned, earlier, earliest].map((bytes) => read(bytes).version)).toEqual([8, 0, 0]);
  });

  test('a link has the lower version of its ends, and before the handshake the lowest that a member may have', () => {
    let clusterVersion = 0;
    const handshakes = new Handshakes(() => clusterVersion);
    handshakes.introduced('previous', { version: 8, states: [] });
    handshakes.introduced('next', { version: 10, states: [] });
    expect(['previous', 'next', 'silent'].map((nodeId) => handshakes.linkVersion(nodeId))).toEqual([8, 9, 8]);
    expect(handshakes.isRefused('previous')).toBe(false);
    clusterVersion = 9;
    expect([handshakes.linkVersion('silent'), handshakes.isRefused('previous')]).toEqual([9, true]);
  });
});

describe('a peer that acknowledges nothing', () => {
  const limits = { windowMaxBytes: 2_000, batchMaxBytes: 500, frameMaxBytes: 4_000 };

  /**
   * Sends raw frames from `a`: a handshake, then watches of a missing actor, each of which makes the peer
   * queue a reply.
   */
  function floodWithWatches(a: TestNode, frames: number): void {
    const channel = a.host.context.channel('actors', 'user');
    const handshake = writeHandshake(plainHandshake);
    const header = { type: 'actor', session: 1, from: 1, to: 1, ack: 0, greeting: false } as const;
    const first = Buffer.alloc(frameHeaderBytes + handshake.length);
    writeHeader(first, 0, { ...header, sequence: 0 });
    first.set(handshake, frameHeaderBytes);
    channel.send('b', first);
    for (let sequence = 1; sequence <= frames; sequence += 1) {
      const watches = Array.from({ length: 100 }, () => [envelopeKind.watch, sequence, 0, 1, 110, 0]).flat();
      const frame = Buffer.from([...new Uint8Array(frameHeaderBytes), ...watches]);
      writeHeader(frame, 0, { ...header, sequence });
      channel.send('b', frame);
    }
  }

  test('a session is reset when its backlog overflows, its messages are reported lost, and a new session delivers later messages', async () => {
    const world = new World({ limits });
    const [a, b] = [await world.start('a'), await world.start('b')];
    a.remoting.stop();
    boxOn(a);
    b.host.addresses.learn('a', a.self.address);
    b.remoting.peerUp(a.self);
    floodWithWatches(a, 10);
    await world.sim.advance(10);
    const ref = b.system.ref(Box, a.at('box'));
    expect(ref.tell.put(1)).toBe('accepted');
    const failure = failureOf(ref.ask.echo(1, { timeoutMs: 60_000 }));
    await world.sim.advance(10);
    expect(b.warnings).toEqual([]);
    floodWithWatches(a, 100);
    const error = await world.sim.settle(failure);
    expect(error).toMatchObject({
      code: 'ACTOR_LINK_LOST',
      outcome: 'unknown',
      details: { reason: 'stalled' },
    });
    expect(b.warnings).toEqual([expect.stringContaining('stopped acknowledging messages')]);
    await world.sim.advance(10);
    expect(b.letters.map((letter) => letter.reason)).toEqual(['link-lost', 'link-lost']);
    a.remoting.start();
    a.remoting.peerUp(b.self);
    expect(await world.sim.settle(ref.ask.echo('back'))).toBe('back');
    boxOn(b);
    expect(await world.sim.settle(a.system.ref(Box, b.at('box')).ask.echo('too'))).toBe('too');
  });

  test('the backlog limit for a peer leaves room for a maximum-size reply even when the send window is full', () => {
    const { windowMaxBytes, frameMaxBytes } = defaultRemotingLimits;
    expect(backlogMaxBytes(defaultRemotingLimits)).toBeGreaterThan(2 * windowMaxBytes + frameMaxBytes);
  });
});
