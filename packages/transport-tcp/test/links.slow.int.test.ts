import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Lane } from '@actor/core/plugin';
import { Simulation } from '@actor/core/testkit';
import { describe, expect, test } from 'vitest';
import { concatFrames } from '../src/frame.ts';
import { encodeHello } from '../src/hello.ts';
import { Firewall } from './firewall.int.ts';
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
  type TestNode,
  until,
} from './nodes.ts';
import { rawServer } from './raw-server.int.ts';

const mebibyte = 1024 ** 2;

describe('starting the transport', () => {
  test('starting on a port in use rejects with the address and the cause', async () => {
    const a = await start({}, { nodeId: 'a' });
    await expect(start({}, { nodeId: 'b', listen: a.address })).rejects.toMatchObject({
      code: 'ACTOR_BIND_FAILED',
      details: a.address,
      cause: { code: 'EADDRINUSE' },
    });
  });

  test('starting on an address that is not local rejects with ACTOR_BIND_FAILED', async () => {
    await expect(
      start({ secret }, { nodeId: 'a', listen: { host: '192.0.2.1', port: 0 } }),
    ).rejects.toMatchObject({
      code: 'ACTOR_BIND_FAILED',
    });
  });

  test('starting on a name that resolves to a wildcard address requires authentication and advertise.host', async () => {
    const listen = { host: '0', port: 0 };
    await expect(start({ advertise: { host: 'localhost' } }, { nodeId: 'a', listen })).rejects.toMatchObject({
      code: 'ACTOR_CONFIG_INVALID',
      message: expect.stringContaining('0.0.0.0'),
    });
    await expect(start({ secret }, { nodeId: 'a', listen })).rejects.toMatchObject({
      code: 'ACTOR_CONFIG_INVALID',
      message: expect.stringContaining('transport.advertise.host'),
    });
  });

  test('a node on the wildcard address is reachable at its advertised host', async () => {
    const listen = { host: '0.0.0.0', port: 0 };
    const a = await start({ secret, advertise: { host: 'localhost' } }, { nodeId: 'a', listen });
    const b = await start({ secret }, { nodeId: 'b' });
    expect(a.address.host).toBe('localhost');
    sendText(b, a, 'hi');
    await until(() => receivedTexts(a).includes('hi'), 'the frame');
  });
});

describe('addresses', () => {
  test('several addresses of one node share one link', async () => {
    const [a, b] = [await start({}, { nodeId: 'a' }), await start({}, { nodeId: 'b' })];
    for (const host of ['127.0.0.1', 'localhost', '::ffff:127.0.0.1']) {
      a.transport.send({ host, port: b.address.port }, Buffer.from(host), 'user');
    }
    await until(() => receivedTexts(b).length === 3, 'all frames');
    a.transport.send({ host: 'localhost', port: b.address.port }, Buffer.from('again'), 'user');
    await until(() => receivedTexts(b).includes('again'), 'the frame');
    expect([linkEvents(a), linkEvents(b)]).toEqual([['+b#1'], ['+a#1']]);
  });

  test('a node is reachable by a name other than the one it advertises', async () => {
    const [a, b] = [await start({}, { nodeId: 'a' }), await start({}, { nodeId: 'b' })];
    a.transport.send({ host: 'localhost', port: b.address.port }, Buffer.from('by name'), 'user');
    await until(() => receivedTexts(b).includes('by name'), 'the frame');
  });

  test('dialing another name of the node itself is refused with the reason "self"', async () => {
    const a = await start({}, { nodeId: 'a' });
    a.transport.send({ host: 'localhost', port: a.address.port }, Buffer.from('me'), 'user');
    expect(await dialFailure(a)).toMatchObject({
      code: 'ACTOR_PROTOCOL_MISMATCH',
      details: { reason: 'self' },
    });
  });

  test.each([
    ['a name that does not exist', { host: 'no-such-host.invalid', port: 1 }],
    ['a port out of range', { host: '127.0.0.1', port: 70_000 }],
  ])('sending to %s reports a failed dial and does not throw', async (_, to) => {
    const a = await start({}, { nodeId: 'a' });
    expect(a.transport.send(to, Buffer.from('hi'), 'user')).toBe(true);
    expect(await dialFailure(a)).toMatchObject({ code: 'ACTOR_NO_ROUTE', cause: expect.anything() });
  });

  test('a dial to a port out of range leaves no handle behind', async () => {
    const listHandlesWithoutSocket = (): string[] => {
      const { libuv } = process.report.getReport() as {
        libuv: { type: string; fd?: number; address: string }[];
      };
      return libuv.filter(({ type, fd }) => type === 'tcp' && fd === undefined).map(({ address }) => address);
    };
    const a = await start({}, { nodeId: 'a' });
    const before = listHandlesWithoutSocket();
    a.transport.send({ host: '127.0.0.1', port: 70_000 }, Buffer.from('hi'), 'user');
    await dialFailure(a);
    await expect.poll(() => listHandlesWithoutSocket().filter((one) => !before.includes(one))).toEqual([]);
  });
});

describe('a link', () => {
  test('a half-open link is replaced when the same incarnation of the peer dials again', async () => {
    const a = await start({ keepAliveMs: 60_000 }, { nodeId: 'a' });
    await rawLink(a.address, 'x');
    // The same node dials again, because it has lost the link without the other side noticing.
    const again = new RawSocket(a.address);
    again.write(encodeHello(rawHello('x', { linkId: 'b'.repeat(16) })));
    expect(await again.readReply()).toMatchObject({
      kind: 'refusal',
      reason: 'duplicate',
      identity: { nodeId: 'a' },
    });
    await rawLink(a.address, 'x', { linkId: 'c'.repeat(16), isFresh: true });
    await until(() => linkEvents(a).length === 3, 'the new link');
    expect(linkEvents(a)).toEqual(['+x#1', '-x#1', '+x#1']);
  });

  test('a link that a firewall silently dropped is replaced, and stays up until its replacement is up', async () => {
    const firewalls = [await Firewall.open(), await Firewall.open()] as const;
    const behind = ({ outside, inside }: Firewall, nodeId: string): Promise<TestNode> =>
      start({ advertise: { port: outside } }, { nodeId, listen: { host: '127.0.0.1', port: inside } });
    const [a, b] = [await behind(firewalls[0], 'a'), await behind(firewalls[1], 'b')];
    sendText(a, b, 'before');
    await until(() => receivedTexts(b).length === 1, 'the first frame');
    for (const firewall of firewalls) firewall.forget();
    const isHeard = (node: TestNode): boolean => receivedTexts(node).includes('after');
    await until(() => {
      for (const lane of ['control', 'user'] as const) {
        sendText(a, b, 'after', lane);
        sendText(b, a, 'after', lane);
      }
      return isHeard(a) && isHeard(b);
    }, 'frames over a new link');
    for (const node of [a, b]) expect(linkEvents(node).map((entry) => entry[0])).toEqual(['+', '-', '+']);
  });

  test('a link stays up if its peer is too busy to respond and cannot be redialed', async () => {
    const a = await start({ keepAliveMs: 2_100 }, { nodeId: 'a' });
    await rawLink(a.address, 'x');
    await until(() => a.failures.length > 3, 'several redials');
    expect(linkEvents(a)).toEqual(['+x#1']);
  });

  test('a connection that tries to join a link is refused if its handshake has the wrong link id', async () => {
    const a = await start({}, { nodeId: 'a' });
    const control = new RawSocket(a.address);
    control.write(encodeHello(rawHello('x')));
    await control.readReply();
    const stolen = new RawSocket(a.address);
    stolen.write(encodeHello(rawHello('x', { lane: 'user', linkId: 'b'.repeat(16) })));
    expect(await stolen.readReply()).toMatchObject({ reason: 'no-such-link' });
  });

  test('frames sent while a link is down are delivered over the next link', async () => {
    const a = await start({}, { nodeId: 'a', timing: { maxRetries: 100, retryDelayMs: 10 } });
    const b = await start({}, { nodeId: 'b' });
    sendText(a, b, 'first');
    await until(() => receivedTexts(b).length === 1, 'the first frame');
    await b.transport.stop({ deadlineMs: 1_000 });
    await until(() => linkEvents(a).includes('-b#1'), 'link-down');
    for (const text of ['one', 'two', 'three']) sendText(a, b, text);
    const again = await start({}, { nodeId: 'b', incarnation: 2, listen: b.address });
    await until(() => receivedTexts(again).length === 3, 'the queued frames');
    expect(receivedTexts(again)).toEqual(['one', 'two', 'three']);
  });

  test('queued frames are sent before the frames that link-up listeners send', async () => {
    const [a, b] = [await start({}, { nodeId: 'a' }), await start({}, { nodeId: 'b' })];
    a.transport.onLink(() => sendText(a, b, 'second'));
    sendText(a, b, 'first');
    await until(() => receivedTexts(b).length === 2, 'both frames');
    expect(receivedTexts(b)).toEqual(['first', 'second']);
  });

  test('when the peer closes a link, the remaining data is read however slowly it arrives', async () => {
    const clock = new Simulation();
    const a = await start({}, { nodeId: 'a' }, clock);
    const [control, user, bulk] = await rawLink(a.address, 'x');
    await until(() => linkEvents(a).length === 1, 'the link');
    control?.socket.end();
    bulk?.socket.end();
    const text = 'a frame that takes longer than a second';
    const frame = Buffer.concat([concatFrames([Buffer.from(text)])]);
    for (let piece = 0; piece < 6; piece += 1) {
      // Node.js reads its sockets between two turns.
      await nextTurn();
      await nextTurn();
      await clock.advance(300);
      user?.write(frame.subarray(piece * 9, piece === 5 ? frame.length : piece * 9 + 9));
    }
    user?.socket.end();
    await until(() => linkEvents(a).includes('-x#1'), 'link-down');
    expect(receivedTexts(a)).toEqual([text]);
  });

  test('frames left unsent by a lost connection are delivered before frames sent after the disconnect', async () => {
    // Waiting frames are dropped after `maxRetries` failed dials. The long backoff keeps them until the peer is back.
    const a = await start(
      { queueMaxBytes: 64 * mebibyte },
      { nodeId: 'a', timing: { retryDelayMs: 120_000 } },
    );
    const to = await rawServer((socket) => socket.destroy());
    const identity = { nodeId: 'x', incarnation: 1, address: to };
    const [, stalled] = await rawLink(a.address, 'x', { identity, frameMaxBytes: 64 * mebibyte });
    await until(() => linkEvents(a).length === 1, 'the link');
    a.transport.onLink((_, up) => up || a.transport.send(to, Buffer.from('younger'), 'user'));
    stalled?.socket.pause();
    a.transport.send(to, Buffer.alloc(32 * mebibyte), 'user');
    a.transport.send(to, Buffer.from('older'), 'user');
    await until(() => (stalled?.socket.readableLength ?? 0) > 0, 'the large frame to be in flight');
    stalled?.socket.destroy();
    await until(() => linkEvents(a).includes('-x#1'), 'link-down');
    await dialFailure(a);
    // The peer reconnects with a fresh hello, as it would after being refused as a duplicate.
    const [, user] = await rawLink(a.address, 'x', { identity, linkId: 'b'.repeat(16), isFresh: true });
    await until(() => user?.received.includes('younger') === true, 'both frames');
    expect(user?.received).toEqual(concatFrames([Buffer.from('older'), Buffer.from('younger')]));
  });

  test('a link keeps delivering frames when a listener throws', async () => {
    const [a, b] = [await start({}, { nodeId: 'a' }), await start({}, { nodeId: 'b' })];
    for (const { transport } of [a, b]) {
      transport.onLink(() => {
        throw new RangeError('a bug of a link listener');
      });
    }
    b.transport.receive(() => {
      throw new RangeError('a bug of a receiver');
    });
    for (const text of ['one', 'two']) sendText(a, b, text);
    await until(() => receivedTexts(b).length === 2, 'both frames');
    expect([linkEvents(a), linkEvents(b)]).toEqual([['+b#1'], ['+a#1']]);
  });

  test("a link rejects frames that exceed the peer's frameMaxBytes", async () => {
    const [a, b] = [await start({}, { nodeId: 'a' }), await start({ frameMaxBytes: 2_000 }, { nodeId: 'b' })];
    expect(sendText(a, b, 'x'.repeat(3_000))).toBe(true);
    sendText(a, b, 'small');
    await until(() => receivedTexts(b).length === 1, 'the small frame');
    expect([sendText(a, b, 'x'.repeat(2_001)), sendText(a, b, 'x'.repeat(2_000))]).toEqual([false, true]);
    a.transport.broadcast(Buffer.alloc(2_001), 'user');
    sendText(a, b, 'the last');
    await until(() => receivedTexts(b).includes('the last'), 'the last frame');
    expect(receivedTexts(b).map((text) => text.length)).toEqual([5, 2_000, 8]);
    expect([linkEvents(a), linkEvents(b)]).toEqual([['+b#1'], ['+a#1']]);
  });

  test('two nodes that dial each other simultaneously always end up with one link', async () => {
    for (let round = 0; round < 20; round += 1) {
      const [a, b] = [await start({}, { nodeId: 'a' }), await start({}, { nodeId: 'b' })];
      sendText(a, b, 'a');
      sendText(b, a, 'b');
      await until(() => receivedTexts(a).length === 1 && receivedTexts(b).length === 1, 'both frames');
      expect([linkEvents(a), linkEvents(b)]).toEqual([['+b#1'], ['+a#1']]);
      await Promise.all([a.transport.stop(), b.transport.stop()]);
    }
  });
});

describe('lanes', () => {
  test.each([
    ['without authentication', {}],
    ['with a secret', { secret }],
  ])('a 64 MiB user frame does not block the control lane, %s', async (_, options) => {
    const [a, b] = [await start(options, { nodeId: 'a' }), await start(options, { nodeId: 'b' })];
    sendText(a, b, 'hi');
    await until(() => receivedTexts(b).length === 1, 'a link');
    const order: Lane[] = [];
    b.transport.receive((_from, _frame, lane) => order.push(lane));
    expect(a.transport.send(b.address, new Uint8Array(64 * mebibyte), 'user')).toBe(true);
    // Send the next heartbeat as soon as the previous one has arrived.
    let beats = 0;
    while (!order.includes('user')) {
      beats += a.transport.send(b.address, Buffer.from('beat'), 'control') ? 1 : 0;
      await until(() => order.filter((lane) => lane === 'control').length === beats, 'the heartbeat');
    }
    expect(order.indexOf('user')).toBeGreaterThan(2);
  });

  test('a large bulk frame does not block the user lane', async () => {
    const [a, b] = [await start({}, { nodeId: 'a' }), await start({}, { nodeId: 'b' })];
    sendText(a, b, 'hi');
    await until(() => receivedTexts(b).length === 1, 'a link');
    const order: Lane[] = [];
    b.transport.receive((_from, _frame, lane) => order.push(lane));
    a.transport.send(b.address, new Uint8Array(64 * mebibyte), 'bulk');
    sendText(a, b, 'quick');
    await until(() => order.length === 2, 'both frames');
    expect(order).toEqual(['user', 'bulk']);
  });

  test('frames sent in one tick share one socket write', async () => {
    const a = await start({}, { nodeId: 'a' });
    const [, user] = await rawLink(a.address, 'x');
    const pieces: number[] = [];
    user?.socket.on('data', (piece: Buffer) => pieces.push(piece.length));
    for (let number = 0; number < 50; number += 1) {
      a.transport.send({ host: '127.0.0.1', port: 1 }, Buffer.from(`frame ${number}`), 'user');
    }
    await until(() => pieces.length > 0, 'the bytes');
    expect(pieces).toEqual([50 * 5 + 10 * 7 + 40 * 8]);
  });
});

describe('stopping the transport', () => {
  test('stop delivers a large frame that was accepted earlier', async () => {
    const [a, b] = [await start({ secret }, { nodeId: 'a' }), await start({ secret }, { nodeId: 'b' })];
    sendText(a, b, 'hi');
    await until(() => receivedTexts(b).length === 1, 'a link');
    a.transport.send(b.address, new Uint8Array(16 * mebibyte), 'user');
    sendText(a, b, 'goodbye', 'control');
    await a.transport.stop({ deadlineMs: 120_000 });
    await until(() => linkEvents(b).includes('-a#1'), 'link-down');
    expect(receivedTexts(b).map((text) => text.length)).toEqual(expect.arrayContaining([16 * mebibyte, 7]));
  });

  test('stop meets its deadline when the peer is not reading', async () => {
    const a = await start({}, { nodeId: 'a' });
    for (const { socket } of await rawLink(a.address, 'x', { frameMaxBytes: 64 * mebibyte })) socket.pause();
    a.transport.send({ host: '127.0.0.1', port: 1 }, new Uint8Array(64 * mebibyte), 'user');
    await a.transport.stop({ deadlineMs: 50 });
    expect(linkEvents(a)).toEqual(['+x#1', '-x#1']);
  });
});
