import { createServer, Server } from 'node:net';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { Simulation } from '@actor/core/testkit';
import { describe, expect, test, vi } from 'vitest';
import { encodeHello, type Hello, helloMaxBytes } from '../src/hello.ts';
import {
  dialFailure,
  receivedTexts,
  linkEvents,
  RawSocket,
  rawHello,
  rawLink,
  sendText,
  secret,
  start,
  until,
} from './nodes.ts';

const encodeFrame = (text: string, length = text.length, kind = 0): Buffer => {
  const header = Buffer.alloc(5);
  header.writeUInt32LE(length);
  header[4] = kind;
  return Buffer.concat([header, Buffer.from(text)]);
};

function retainedBufferBytes(): number {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as () => void;
  // Buffers are freed in the background, and the second collection waits for that.
  collect();
  collect();
  return process.memoryUsage().arrayBuffers;
}

describe('before the hello', () => {
  test.each([
    ['another protocol', 'GET / HTTP/1.1\r\nHost: x\r\n\r\n'],
    ['zeros', Buffer.alloc(100_000)],
    ['the magic followed by garbage', Buffer.concat([Buffer.from('ACTR'), Buffer.alloc(100_000, 0xff)])],
    ['a TLS hello', Buffer.from('16030100a5010000a1', 'hex')],
  ])('a connection that sends %s is refused without affecting other peers', async (_, bytes) => {
    const [a, b] = [await start({}, { nodeId: 'a' }), await start({}, { nodeId: 'b' })];
    const raw = new RawSocket(a.address);
    raw.write(bytes);
    expect(await raw.readReply()).toMatchObject({ kind: 'refusal', reason: 'malformed' });
    await raw.closed();
    sendText(b, a, 'fine');
    await until(() => receivedTexts(a).includes('fine'), 'a frame from a valid peer');
    expect(a.refusals).toEqual(['malformed']);
  });

  test('repeated accept errors are logged once, and the listener keeps working', async () => {
    const listen = vi.spyOn(Server.prototype, 'listen');
    const a = await start({}, { nodeId: 'a' });
    const server = listen.mock.contexts[0] as Server;
    listen.mockRestore();
    // Node emits this error when the process runs out of file descriptors.
    for (let times = 0; times < 3; times += 1) server.emit('error', new Error('accept ENFILE'));
    expect(a.refusals).toEqual(['not-accepted']);
    const b = await start({}, { nodeId: 'b' });
    sendText(b, a, 'fine');
    await until(() => receivedTexts(a).includes('fine'), 'a frame from a valid peer');
  });

  test('a connection that closes during its handshake stops counting towards the limit on pending connections', async () => {
    const a = await start({ pendingMax: 1 }, { nodeId: 'a' });
    const raw = new RawSocket(a.address);
    raw.socket.end(encodeHello(rawHello('x')).subarray(0, 20));
    await raw.closed();
    const b = await start({}, { nodeId: 'b' });
    sendText(b, a, 'fine');
    await until(() => receivedTexts(a).includes('fine'), 'a frame from a valid peer');
  });

  test.each([
    ['without authentication', {}],
    ['with a secret', { secret }],
  ])('a slow or silent peer is disconnected at the handshake timeout, %s', async (_, options) => {
    const a = await start({ ...options, handshakeTimeoutMs: 100 }, { nodeId: 'a' });
    const [silent, slow] = [new RawSocket(a.address), new RawSocket(a.address)];
    slow.write('secret' in options ? '\x16' : 'A');
    await Promise.all([silent.closed(), slow.closed()]);
    expect(a.refusals).toContain('too-slow');
    expect(a.log).toEqual([]);
  });

  test('connections beyond pendingMax are closed immediately', async () => {
    const options = { pendingMax: 3, handshakeTimeoutMs: 30_000 };
    const a = await start(options, { nodeId: 'a' });
    const sockets = Array.from({ length: 20 }, () => new RawSocket(a.address));
    await until(() => sockets.filter((socket) => socket.isClosed).length === 17, 'the others to be closed');
    expect(a.refusals).toEqual(['too-many-pending']);
    for (const { socket } of sockets) socket.destroy();
    const b = await start({}, { nodeId: 'b' });
    sendText(b, a, 'fine');
    await until(() => receivedTexts(a).includes('fine'), 'a valid peer to be accepted');
  });

  test('connections from one address beyond 64 are closed', async () => {
    const a = await start({ handshakeTimeoutMs: 30_000 }, { nodeId: 'a' });
    const sockets = Array.from({ length: 72 }, () => new RawSocket(a.address));
    await until(() => sockets.filter((socket) => socket.isClosed).length === 8, 'the others to be closed');
    expect(a.refusals).toEqual(['too-many-pending-of-address']);
  });

  test('a refused peer that stays connected is disconnected at the handshake timeout', async () => {
    const clock = new Simulation();
    const a = await start({ handshakeTimeoutMs: 100 }, { nodeId: 'a' }, clock);
    const raw = new RawSocket(a.address);
    raw.socket.allowHalfOpen = true;
    raw.write('garbage');
    await raw.readReply();
    await clock.advance(100);
    // The socket is half-open, so only a write reveals that the peer has closed it.
    await until(() => {
      raw.write('more');
      return raw.isClosed;
    }, 'the other side to close');
  });
});

describe('a hello', () => {
  const refused: readonly (readonly [string, Partial<Hello>])[] = [
    ['version', { versionMin: 8, versionMax: 9 }],
    ['foreign-cluster', { clusterName: 'bank' }],
    ['malformed', { kind: 'welcome' }],
    ['no-such-link', { lane: 'user' }],
    ['self', { identity: { nodeId: 'a', incarnation: 1, address: { host: 'x', port: 1 } } }],
    ['node-id-taken', { identity: { nodeId: 'a', incarnation: 2, address: { host: 'x', port: 1 } } }],
  ];
  test.each(refused)(
    'an invalid handshake is refused with "%s", and the dialer receives the reason',
    async (reason, part) => {
      const a = await start({}, { nodeId: 'a' });
      const raw = new RawSocket(a.address);
      raw.write(encodeHello(rawHello('x', part)));
      expect(await raw.readReply()).toMatchObject({ kind: 'refusal', reason });
      await raw.closed();
      expect(a.refusals).toEqual([reason]);
      expect(a.log).toEqual([]);
    },
  );

  test('a handshake from a newer peer is answered with the protocol version and features that both sides support', async () => {
    const a = await start({}, { nodeId: 'a' });
    const raw = new RawSocket(a.address);
    raw.write(encodeHello(rawHello('x', { versionMax: 9, features: 0xffff_ffff })));
    expect(await raw.readReply()).toMatchObject({
      kind: 'welcome',
      versionMin: 1,
      versionMax: 1,
      features: 0,
    });
  });

  test('a handshake from a new node is refused once linksMax is reached', async () => {
    const a = await start({ linksMax: 1 }, { nodeId: 'a' });
    await rawLink(a.address, 'x');
    await expect(rawLink(a.address, 'y')).rejects.toThrow('too-many-links');
  });

  test("a peer that opens only the first of a link's three connections gets no link, and the connection is closed", async () => {
    const clock = new Simulation();
    const a = await start({ handshakeTimeoutMs: 100 }, { nodeId: 'a' }, clock);
    const raw = new RawSocket(a.address);
    raw.write(encodeHello(rawHello('x')));
    expect(await raw.readReply()).toMatchObject({ kind: 'welcome' });
    await clock.advance(100);
    await raw.closed();
    expect(a.log).toEqual([]);
  });
});

describe('an invalid or refusing reply', () => {
  const startServerReplying = async (
    bytes: Uint8Array,
  ): Promise<{ readonly host: string; readonly port: number }> => {
    const server = createServer((socket) => {
      socket.on('error', () => {});
      socket.end(bytes);
    });
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    return { host: '127.0.0.1', port: (server.address() as { port: number }).port };
  };

  test.each([
    ['ACTOR_PROTOCOL_MISMATCH', Buffer.from('220 smtp ready\r\n')],
    ['ACTOR_PROTOCOL_MISMATCH', Buffer.alloc(helloMaxBytes * 4, 0x41)],
    [
      'ACTOR_PROTOCOL_MISMATCH',
      encodeHello(rawHello('x', { kind: 'refusal', reason: 'version', versionMin: 8, versionMax: 9 })),
    ],
    ['ACTOR_UNAUTHENTICATED', encodeHello(rawHello('x', { kind: 'refusal', reason: 'identity' }))],
    ['ACTOR_NO_ROUTE', encodeHello(rawHello('x', { kind: 'refusal', reason: 'too-many-links' }))],
    ['ACTOR_NO_ROUTE', encodeHello(rawHello('x')).subarray(0, 10)],
  ])('an invalid or refusing reply fails the dial with %s', async (code, bytes) => {
    const a = await start({}, { nodeId: 'a' });
    a.transport.send(await startServerReplying(bytes), Buffer.from('hi'), 'user');
    expect(await dialFailure(a)).toMatchObject({ code });
  });
});

describe('after the hello', () => {
  test.each([
    ['a frame over the limit', encodeFrame('', 2_000_000_000)],
    ['a frame of an unknown kind', encodeFrame('', 0, 77)],
  ])('%s closes only the link on which it arrived', async (_, bytes) => {
    const [a, b] = [await start({}, { nodeId: 'a' }), await start({}, { nodeId: 'b' })];
    sendText(b, a, 'before');
    const [, user] = await rawLink(a.address, 'x');
    user?.write(Buffer.concat([encodeFrame('good'), bytes]));
    await until(() => linkEvents(a).includes('-x#1'), 'link-down');
    sendText(b, a, 'after');
    await until(() => receivedTexts(a).includes('after'), 'a frame from a valid peer');
    expect(receivedTexts(a)).toEqual(expect.arrayContaining(['before', 'good', 'after']));
    expect(linkEvents(a)).not.toContain('-b#1');
  });

  test('a truncated frame is dropped when its link closes', async () => {
    const a = await start({}, { nodeId: 'a' });
    const [control, user, bulk] = await rawLink(a.address, 'x');
    user?.write(encodeFrame('half of it', 1_000));
    for (const socket of [control, user, bulk]) socket?.socket.end();
    await until(() => linkEvents(a).includes('-x#1'), 'link-down');
    expect(receivedTexts(a)).toEqual([]);
  });

  test('an unresponsive peer is disconnected after three intervals', async () => {
    const a = await start({ keepAliveMs: 20 }, { nodeId: 'a' });
    const [control] = await rawLink(a.address, 'x');
    await until(() => linkEvents(a).includes('-x#1'), 'link-down');
    expect(control?.received.subarray(0, 5)).toEqual(encodeFrame('', 0, 1));
  });

  test('a peer that responds to pings stays linked', async () => {
    // Both nodes share one event loop, so a pong takes two turns. On a busy machine, each turn can take a
    // whole interval.
    const [a, b] = [await start({ keepAliveMs: 10 }, { nodeId: 'a' }), await start({}, { nodeId: 'b' })];
    sendText(a, b, 'hi');
    await until(() => linkEvents(a).length > 0, 'a link');
    const sinceMs = performance.now();
    await until(() => performance.now() - sinceMs > 300, 'thirty intervals');
    expect(linkEvents(a)).toEqual(['+b#1']);
  });

  test('a peer that stops reading fills its queue, and memory stays bounded', async () => {
    const a = await start({ queueMaxBytes: 100_000 }, { nodeId: 'a' });
    const sockets = await rawLink(a.address, 'x', { frameMaxBytes: 1_000_000 });
    for (const { socket } of sockets) socket.pause();
    const to = { host: '127.0.0.1', port: 1 };
    const frame = Buffer.alloc(10_000);
    const before = retainedBufferBytes();
    let taken = 0;
    const isFull = (): boolean => {
      let refusals = 0;
      for (let times = 0; times < 100; times += 1) {
        if (a.transport.send(to, Buffer.from(frame), 'user')) taken += 1;
        else refusals += 1;
      }
      return refusals === 100;
    };
    await until(isFull, 'the queue to stay full');
    expect(taken).toBeGreaterThan(10);
    expect(retainedBufferBytes() - before).toBeLessThan(5_000_000);
    expect(a.transport.send(to, Buffer.from('urgent'), 'control')).toBe(true);
  });
});
