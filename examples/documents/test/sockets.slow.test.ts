// Tests the folder `sockets` on three simulated nodes, with a room that stores and broadcasts each frame.
import { defineApp } from '@actor/cluster';
import { ask, type ContextOf, durable, type Interceptor, protocol } from '@actor/core';
import { type TestCluster, testCluster } from '@actor/testkit';
import { expect, test, vi } from 'vitest';
import { socketHandlers, socketMessages, Sockets } from '../src/sockets/index.ts';
import type { EntityLimits, SocketLimits } from '../src/sockets/limits.ts';
import type { FakeSocket } from './fake-socket.ts';
import { bytesOf, simulatedNodes } from './simulated-nodes.ts';

const Room = protocol('room', { lines: ask<void, string[]>(), ...socketMessages });
type Context = ContextOf<typeof Room, { state: string[]; local: { sockets: Sockets } }>;

const chunks = [bytesOf(3), new Uint8Array(), bytesOf(100_000), bytesOf(5, 1)];

const defineRoom = (limits: EntityLimits, events: string[]) =>
  durable(Room, {
    state: (): string[] => [],
    local: () => ({ sockets: new Sockets(limits) }),
    on: {
      lines: (ctx) => ctx.state,
      ...socketHandlers<Context>({
        open(ctx, socket) {
          if (socket.subject === 'mal') ctx.local.sockets.close(ctx, socket, { code: 4403, reason: 'No.' });
        },
        frame(ctx, socket, frame) {
          const { sockets } = ctx.local;
          if (frame === 'download')
            return sockets.send(ctx, socket, () => (events.push('download'), [bytesOf(300_000)]));
          if (frame === 'chunks') return sockets.send(ctx, socket, chunks);
          sockets.broadcast(ctx, frame);
          if (frame === 'throw') throw new Error('a faulty handler');
          if (frame === 'bye') sockets.close(ctx, socket, { code: 1000, reason: 'Bye.' });
          if (typeof frame === 'string') ctx.state.push(frame === 'overflow' ? 'x'.repeat(2e6) : frame);
        },
        close: (_, { subject }, code) => void events.push(`${subject} ${code}`),
      }),
    },
  });

interface Setup {
  readonly limits?: SocketLimits;
  readonly entityLimits?: EntityLimits;
  readonly interceptors?: Interceptor[];
  readonly expectedErrors?: RegExp[];
}

interface World extends Pick<TestCluster<unknown>, 'sleep' | 'crash' | 'now'> {
  readonly connect: (node: number, subject?: string, expiresAtMs?: number) => FakeSocket;
  readonly lines: () => Promise<string[]>;
  /** The arguments of each call of `close`, and each download that was built. */
  readonly events: string[];
  /** The numbers of the room's node, and of the other two. */
  readonly nodes: readonly [owner: number, second: number, third: number];
}

function withRoom(setup: Setup, body: (world: World) => Promise<void>): Promise<void> {
  const { limits, entityLimits = {}, interceptors = [], expectedErrors } = setup;
  const events: string[] = [];
  const app = defineApp((cluster) => ({
    rooms: cluster.entities(defineRoom(entityLimits, events), { shards: 3 }),
  }));
  const { host, connect } = simulatedNodes(app, limits);
  return testCluster({ host, expectedErrors, config: { interceptors } }, async (cluster) => {
    const lines = () => cluster.app.rooms.get('a').ask.lines();
    await lines();
    const owner = Number((await cluster.app.cluster.locate(cluster.app.rooms.get('a')))?.at(-1));
    const { sleep, crash, now } = cluster;
    await body({
      ...{ sleep, crash, now, lines, events },
      nodes: [owner, (owner % 3) + 1, ((owner + 1) % 3) + 1],
      connect: (node, subject = 'ada', expiresAtMs) =>
        connect(node, ({ rooms }) => ({ entity: rooms.get('a'), subject, expiresAtMs })),
    });
  });
}

test('text and binary frames of any size reach the sockets of all nodes, in order and with their type', () =>
  withRoom({}, async ({ connect, sleep }) => {
    const sockets = [1, 2, 3].map((node) => connect(node));
    await sleep(100);
    const frames = ['\uFEFFone', new Uint8Array(), bytesOf(65_536), '', '€'.repeat(50_000), bytesOf(900_001)];
    sockets[0]?.write(...frames);
    await sleep(2_000);
    const describe = (frame: string | Uint8Array) => [typeof frame, Buffer.from(frame).toString('base64')];
    for (const { received } of sockets) expect(received.map(describe)).toEqual(frames.map(describe));
  }));

test('a list of chunks arrives as one binary frame', () =>
  withRoom({}, async ({ connect, sleep }) => {
    const ada = connect(1);
    ada.write('chunks');
    await sleep(500);
    expect(ada.received.map((frame) => Buffer.concat(chunks).equals(frame as Uint8Array))).toEqual([true]);
  }));

test('a node writes a large frame to a socket one piece in each turn of its event loop', () =>
  withRoom({}, async ({ connect, sleep }) => {
    for (const socket of [1, 2, 3].map((node) => connect(node))) {
      let [turnBytes, mostBytes] = [0, 0];
      const send = vi.spyOn(socket, 'send').mockImplementation(({ length }) => {
        if (turnBytes === 0) socket.runtime.macrotask(() => (turnBytes = 0));
        mostBytes = Math.max(mostBytes, (turnBytes += length));
      });
      socket.write(bytesOf(900_000));
      await sleep(2_000);
      send.mockRestore();
      expect(mostBytes).toBe(65_536);
    }
  }));

test('a node has one stream for all its sockets, and a broadcast is queued for it once', () => {
  let linkCount = 0;
  const countLinks: Interceptor = {
    handle: (call, next) => ((linkCount += Number(call.name === 'socketLink')), next()),
  };
  // The queue has room for one copy of the frame.
  return withRoom({ entityLimits: { queueMaxBytes: 250_000 }, interceptors: [countLinks] }, async (world) => {
    const sockets = Array.from({ length: 150 }, (_, at) => world.connect((at % 3) + 1));
    await world.sleep(100);
    sockets[0]?.write(bytesOf(200_000));
    await world.sleep(500);
    expect(sockets.map(({ received }) => received[0]?.length)).toEqual(sockets.map(() => 200_000));
    expect(linkCount).toBe(3);
  });
});

test('a handler that throws sends nothing, and the other sockets are told to reconnect', () =>
  withRoom({ expectedErrors: [/a faulty handler/] }, async ({ connect, sleep, lines, events }) => {
    const [ada, bob] = [connect(1), connect(2, 'bob')];
    await sleep(100);
    ada.write('before', 'throw', 'after');
    await sleep(500);
    expect([bob.received.includes('throw'), await lines()]).toEqual([false, ['before']]);
    // The error discards the instance, so the other clients reconnect.
    expect([ada.closeCode, bob.closeCode, events]).toEqual([1011, 1012, []]);
  }));

test('a frame whose write is rejected reaches no socket', () =>
  withRoom(
    { expectedErrors: [/ACTOR_STORAGE_FULL/, /raise valueMaxBytes/] },
    async ({ connect, sleep, lines }) => {
      const [ada, bob] = [connect(1), connect(2, 'bob')];
      await sleep(100);
      ada.write('overflow');
      await sleep(5_000);
      expect([bob.received, await lines(), bob.closeCode]).toEqual([[], [], 1012]);
    },
  ));

test('a closed socket gets the frames sent before the close, and its later frames are not handled', () =>
  withRoom({}, async ({ connect, sleep, lines, events }) => {
    const [ada, mal] = [connect(1), connect(2, 'mal')];
    mal.write('intrusion');
    ada.write('bye', 'late');
    await sleep(500);
    expect([ada.received, ada.closeCode, mal.received, mal.closeCode]).toEqual([['bye'], 1000, [], 4403]);
    expect([await lines(), events]).toEqual([['bye'], ['ada 1000']]);
  }));

test('the frames that a client sent before it left are handled, even if its socket had not opened yet', () =>
  withRoom({}, async ({ connect, sleep, lines, events }) => {
    const ada = connect(1);
    ada.write('one', 'two');
    ada.leave();
    await sleep(500);
    expect([await lines(), events]).toEqual([['one', 'two'], ['ada 1000']]);
  }));

test('a client that exceeds its rates is paused, loses no frame, and delays no other client', () =>
  withRoom(
    { limits: { framesPerSecond: 10, bytesPerSecond: 100_000 } },
    async ({ connect, sleep, lines }) => {
      const [ada, bob, eve] = [connect(1), connect(1, 'bob'), connect(1, 'eve')];
      const flood = Array.from({ length: 100 }, (_, at) => `${at}`);
      ada.write(...flood);
      eve.write(bytesOf(600_000));
      await sleep(2_000);
      bob.write('bob');
      await sleep(50);
      expect((await lines()).indexOf('bob')).toBeOneOf([30, 31, 32]);
      expect(ada.unreadCount).toBeGreaterThan(60);
      expect(bob.received.every((frame) => typeof frame === 'string')).toBe(true);
      await sleep(8_000);
      expect((await lines()).filter((line) => line !== 'bob')).toEqual(flood);
      expect(bob.received).toHaveLength(102);
    },
  ));

test("a node that holds too many unhandled bytes disconnects the client with the most, and frees a frame's share", () =>
  withRoom(
    { limits: { receivedMaxBytes: 1_000_000, bytesPerSecond: 100_000 } },
    async ({ connect, sleep }) => {
      const [ada, bob] = [connect(1), connect(1, 'bob')];
      ada.write(bytesOf(800_000));
      await sleep(5_000);
      bob.write(bytesOf(400_000));
      await sleep(5_000);
      bob.write(bytesOf(900_000));
      await sleep(10_000);
      expect([ada.closeCode, bob.closeCode]).toEqual([1006, undefined]);
      expect(bob.received.map(({ length }) => length)).toEqual([400_000, 900_000]);
    },
  ));

test('a client that does not read is disconnected at its limit, and delays no other client', () =>
  withRoom({ limits: { unsentMaxBytes: 250_000 } }, async ({ connect, sleep, events, nodes: [, node] }) => {
    const [ada, slow] = [connect(node), connect(node, 'slow')];
    slow.isReading = false;
    await sleep(100);
    ada.write(bytesOf(100_000), bytesOf(100_000));
    await sleep(100);
    expect([ada.received.length, slow.closeCode]).toEqual([2, undefined]);
    ada.write(bytesOf(100_000));
    await sleep(100);
    expect([ada.received.length, slow.bufferedAmount, events]).toEqual([3, 200_000, ['slow 1006']]);
  }));

test("replies that overflow a node's queue close only their own sockets, and leave room for broadcasts", () =>
  withRoom(
    { entityLimits: { queueMaxBytes: 700_000 } },
    async ({ connect, sleep, events, nodes: [, node] }) => {
      const [ada, bob] = [connect(node), connect(node, 'bob')];
      await sleep(100);
      ada.write('a write to wait for', ...Array<string>(10).fill('download'));
      bob.write(bytesOf(60_000));
      await sleep(500);
      expect([ada.closeCode, bob.closeCode, bob.received.length]).toEqual([1013, undefined, 2]);
      expect(events).toEqual(['download', 'download', 'ada 1013']);
    },
  ));

test('an entity rejects sockets beyond its limit, until one has left', () =>
  withRoom({ entityLimits: { socketsMax: 1 } }, async ({ connect, sleep }) => {
    const [first, second] = [connect(1), connect(1)];
    await sleep(100);
    first.leave();
    await sleep(100);
    const third = connect(2);
    await sleep(100);
    expect([second.closeCode, third.closeCode]).toEqual([1013, undefined]);
  }));

test('a socket ends when its credentials expire or its client stops answering pings, but not when it is idle', () =>
  withRoom({ limits: { pingMs: 1_000 } }, async ({ connect, sleep, now, events }) => {
    const [idle, expiring, gone] = [connect(1), connect(1, 'bob', now() + 3_500), connect(1, 'eve')];
    gone.isReading = false;
    await sleep(3_400);
    expect([expiring.closeCode, events]).toEqual([undefined, ['eve 1006']]);
    await sleep(200);
    expect([idle.closeCode, expiring.closeCode]).toEqual([undefined, 4501]);
    const late = connect(1, 'bob', now());
    late.write('late');
    await sleep(200);
    expect([late.closeCode, idle.received]).toEqual([4501, []]);
  }));

test("the entity closes the sockets of a node that crashes, and a crash of the entity's node closes all", () =>
  withRoom({}, async ({ connect, sleep, crash, events, lines, nodes: [owner, second, third] }) => {
    const [ada] = [connect(second), connect(third, 'bob')];
    ada.write('one');
    await sleep(100);
    await crash(`node-${third}`);
    await sleep(20_000);
    expect([ada.closeCode, events]).toEqual([undefined, ['bob 1006']]);
    await crash(`node-${owner}`);
    await sleep(20_000);
    expect(ada.closeCode).toBe(1012);
    connect(second).write('two');
    await sleep(1_000);
    expect(await lines()).toEqual(['one', 'two']);
  }));
