// Tests the folder `sockets` over real WebSockets, on a node in this process. The client is the unmodified MQTT.js.
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { ClusterManager } from '@actor/cluster';
import { type Logger, memoryStateStore, silentLogger } from '@actor/core';
import { memory, memoryFabric } from '@actor/transport-memory';
import { connectAsync, type IClientOptions, type MqttClient } from 'mqtt';
import { generate } from 'mqtt-packet';
import { expect, onTestFinished, test } from 'vitest';
import { WebSocket } from 'ws';
import { Sockets, SocketServer } from '../src/sockets/index.ts';
import type { SocketLimits } from '../src/sockets/limits.ts';
import { broker } from './mqtt-broker.ts';
import { bytesOf } from './simulated-nodes.ts';
import { slowLink } from './slow-link.int.ts';

async function startNode(limits: SocketLimits = {}) {
  const transport = memory({ fabric: memoryFabric() });
  const warnings: unknown[] = [];
  const logger: Logger = {
    ...silentLogger,
    warn: (...args: unknown[]) => void warnings.push(args.at(-1)),
    child: () => logger,
  };
  const cluster = new ClusterManager({
    clusterName: 'test',
    nodeName: 'one',
    transport,
    logger,
  });
  const brokers = cluster.entities(broker, { store: memoryStateStore(), stateLoss: 'accepted' });
  const sockets = new SocketServer({
    path: '/mqtt',
    origins: ['https://friend.example'],
    limits,
    route: async ({ searchParams }, _, offered) => {
      if (searchParams.get('token') !== 'secret') return undefined;
      const protocol = offered.length > 0 ? 'mqtt' : undefined;
      return {
        entity: brokers.get('home'),
        subject: 'ada',
        protocol,
        heartbeat: generate({ cmd: 'pingresp' }),
      };
    },
  });
  const server = createServer().listen(0, '127.0.0.1');
  sockets.attach(server);
  await Promise.all([once(server, 'listening'), cluster.open(sockets), cluster.start()]);
  onTestFinished(() => cluster.stop().then(() => void server.close()));
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const url = `ws://${host}/mqtt?token=secret`;
  async function connect(options: IClientOptions = {}): Promise<MqttClient> {
    const client = await connectAsync(url, { reconnectPeriod: 0, ...options });
    onTestFinished(() => void client.end(true));
    return client;
  }
  return { cluster, host, url, connect, warnings };
}

const nextMessage = (client: MqttClient) =>
  new Promise<[string, Buffer]>((resolve) =>
    client.once('message', (topic, payload) => resolve([topic, payload])),
  );

/** Resolves with `open`, or with the error of the handshake. */
const handshake = (url: string, origin?: string): Promise<string> =>
  once(new WebSocket(url, origin === undefined ? {} : { origin }), 'open').then(
    () => 'open',
    ({ message }: Error) => message,
  );

test('MQTT.js publishes and subscribes, and gets retained messages and the will of a lost client', async () => {
  const { connect } = await startNode();
  const sensor = await connect({ will: { topic: 'status', payload: Buffer.from('offline') } });
  await sensor.publishAsync('temperature', '21', { qos: 1, retain: true });

  const display = await connect();
  const retained = nextMessage(display);
  await display.subscribeAsync(['temperature', 'photo', 'status']);
  expect(String(await retained)).toBe('temperature,21');

  const photo = nextMessage(display);
  await sensor.publishAsync('unwatched', 'x', { qos: 1 });
  await sensor.publishAsync('photo', Buffer.from(bytesOf(500_000)), { qos: 1 });
  expect((await photo)[1].equals(bytesOf(500_000))).toBe(true);

  const will = nextMessage(display);
  sensor.stream.destroy();
  expect(String(await will)).toBe('status,offline');
});

test("a page may connect only from the server's own host or a listed origin", async () => {
  const { url, host } = await startNode();
  for (const origin of [undefined, `http://${host}`, 'https://friend.example'])
    expect(await handshake(url, origin)).toBe('open');
  for (const origin of ['https://other.example', `http://${host}.other.example`, 'null'])
    expect(await handshake(url, origin)).toContain('403');
});

test('a socket is closed if its token is wrong, its frame is too large, or its node stops', async () => {
  const { url, host, cluster } = await startNode({ frameMaxBytes: 1_000 });
  const closeCodeOf = async (socket: WebSocket) => (await once(socket, 'close'))[0] as number;
  expect(await closeCodeOf(new WebSocket(`ws://${host}/mqtt?token=wrong`))).toBe(4401);
  const [greedy, idle] = [new WebSocket(url), new WebSocket(url)];
  await Promise.all([once(greedy, 'open'), once(idle, 'open')]);
  greedy.send(bytesOf(1_001));
  expect(await closeCodeOf(greedy)).toBe(1009);
  expect((await Promise.all([closeCodeOf(idle), cluster.stop()]))[0]).toBe(1012);
});

test('the route chooses the subprotocol, and a client that lacks it is refused', async () => {
  const { url, host } = await startNode();
  const [socket, stranger] = [
    new WebSocket(url, ['chat', 'mqtt']),
    new WebSocket(`ws://${host}/mqtt`, 'mqtt'),
  ];
  const [, [code]] = await Promise.all([once(socket, 'open'), once(stranger, 'close')]);
  expect([socket.protocol, code]).toEqual(['mqtt', 4401]);
  await expect(once(new WebSocket(url, 'chat'), 'open')).rejects.toThrow('400');
});

test('a limit that is undefined has its default, and a misspelled or invalid one is an error', async () => {
  const create = (limits: object) => () => new SocketServer({ path: '/', route: () => undefined, limits });
  expect(create({ frameBytesMax: 1 })).toThrow('frameBytesMax');
  expect(create({ pingMs: 0 })).toThrow('pingMs');
  expect(() => new Sockets({ queueMaxBytes: Number.NaN })).toThrow('queueMaxBytes');
  const socket = new WebSocket((await startNode({ frameMaxBytes: undefined })).url).on('error', () => {});
  await once(socket, 'open');
  socket.send(bytesOf(2 ** 20 + 1));
  expect((await once(socket, 'close'))[0]).toBe(1009);
});

test('a frame that takes many ping intervals to send or to receive arrives, and its sender gets heartbeats', async () => {
  const { host, connect } = await startNode({ pingMs: 600 });
  const link = await slowLink(`http://${host}`);
  onTestFinished(() => link.close());
  const url = `${link.origin.replace('http', 'ws')}/mqtt?token=secret`;
  const connectSlowly = () => connect({ createWebsocket: (_, protocols) => new WebSocket(url, protocols) });
  const [sensor, display, camera] = await Promise.all([connectSlowly(), connectSlowly(), connect()]);
  await display.subscribeAsync('photo');
  const received: string[] = [];
  sensor.on('packetreceive', ({ cmd }) => received.push(cmd));
  link.bytesPerSecond = 500_000;
  const photo = nextMessage(display);
  await camera.publishAsync('photo', Buffer.alloc(1e6));
  await Promise.all([photo, sensor.publishAsync('upload', Buffer.alloc(1e6), { qos: 1 })]);
  await display.publishAsync('thanks', '', { qos: 1 });
  expect(received.filter((cmd) => cmd === 'pingresp').length).toBeGreaterThan(3);
});

test('a node rejects an unknown path, and sockets beyond its limit', async () => {
  const { url, host } = await startNode({ socketsMax: 1 });
  expect(await handshake(`ws://${host}/other`)).toContain('404');
  expect(await handshake(url)).toBe('open');
  expect(await handshake(url)).toContain('503');
});

test.each(['secret', 'wrong'])(
  'partly received frames are limited for the whole node, and other clients go on (token: %s)',
  async (token) => {
    const { host, connect, warnings } = await startNode({ receivedMaxBytes: 1_000_000, bytesPerSecond: 1e9 });
    const sensor = await connect();
    const countWarnings = () => warnings.filter((text) => String(text).includes('receivedMaxBytes')).length;
    for (let count = 0; count < 3; count++) {
      const stalled = new WebSocket(`ws://${host}/mqtt?token=${token}`).on('error', () => {});
      onTestFinished(() => stalled.terminate());
      stalled.on('open', () => {
        // A paused client doesn't confirm a close.
        stalled.pause();
        stalled.send(bytesOf(600_000), { fin: false });
      });
    }
    await expect.poll(countWarnings, { timeout: 30_000 }).toBe(2);
    for (let count = 0; count < 10; count++)
      await sensor.publishAsync('photo', Buffer.alloc(200_000), { qos: 1 });
    expect([sensor.connected, countWarnings()]).toEqual([true, 2]);
  },
);

test('a subscriber that stops reading is disconnected, while another gets every message', async () => {
  const { connect, url } = await startNode({ bytesPerSecond: 1e9, framesPerSecond: 1e6 });
  const [sensor, display] = await Promise.all([connect(), connect()]);
  let stalled: WebSocket | undefined;
  const slow = await connect({
    will: { topic: 'status', payload: Buffer.from('offline') },
    createWebsocket: (_, protocols) => (stalled = new WebSocket(url, protocols)),
  });
  await Promise.all([display.subscribeAsync(['photo', 'status']), slow.subscribeAsync('photo')]);
  stalled?.pause();
  const topics: string[] = [];
  display.on('message', (topic) => topics.push(topic));
  let sentCount = 0;
  // The buffers of the operating system fill first.
  for (; !topics.includes('status') && sentCount < 200; sentCount++)
    await sensor.publishAsync('photo', Buffer.alloc(500_000), { qos: 1 });
  await expect
    .poll(() => topics.toSorted(), { timeout: 30_000 })
    .toEqual([...Array(sentCount).fill('photo'), 'status']);
});
