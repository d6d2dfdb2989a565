// Tests how the dialer handles each possible reply, using a scripted listener.

import { createServer, type Socket } from 'node:net';
import type { NodeAddress } from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { describe, expect, onTestFinished, test } from 'vitest';
import { decodeHello, encodeHello, type Hello } from '../src/hello.ts';
import { frameOverheadBytes } from '../src/lane-queue.ts';
import {
  dialFailure,
  receivedTexts,
  linkEvents,
  rawHello,
  rawLink,
  sendText,
  start,
  until,
} from './nodes.ts';

interface ScriptedListener {
  readonly address: NodeAddress;
  /** The hellos received, in order. */
  readonly hellos: Hello[];
  readonly sockets: Socket[];
  /** Returns the bytes received after the hellos, as a string. */
  text(): string;
}

/**
 * Starts a server that replies to each hello with the result of `answer`, or stays silent if that is
 * undefined.
 */
async function startScriptedListener(
  answer: (hello: Hello, number: number) => Hello | undefined,
): Promise<ScriptedListener> {
  const hellos: Hello[] = [];
  const sockets: Socket[] = [];
  let text = '';
  const server = createServer((socket) => {
    sockets.push(socket);
    socket.on('error', () => {});
    socket.once('data', (bytes) => {
      const result = decodeHello(bytes);
      if (result.kind !== 'complete') return;
      hellos.push(result.hello);
      const reply = answer(result.hello, hellos.length);
      if (reply !== undefined) socket.write(encodeHello(reply));
      socket.on('data', (piece) => (text += piece.toString('latin1')));
    });
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  const { port } = server.address() as { port: number };
  return { address: { host: '127.0.0.1', port }, hellos, sockets, text: () => text };
}

const welcome = (hello: Hello, nodeId = 'x', incarnation = 1): Hello =>
  rawHello(nodeId, {
    kind: 'welcome',
    lane: hello.lane,
    linkId: hello.linkId,
    frameMaxBytes: 100_000_000,
    identity: { nodeId, incarnation, address: { host: '127.0.0.1', port: 1 } },
  });

describe('a dial', () => {
  test("a dial that is refused as a duplicate is retried with a request to replace the peer's stale connection", async () => {
    const a = await start({}, { nodeId: 'a' });
    const x = await startScriptedListener((hello, number) =>
      number === 1 ? rawHello('x', { kind: 'refusal', reason: 'duplicate' }) : welcome(hello),
    );
    a.transport.send(x.address, Buffer.from('hi'), 'user');
    await until(() => linkEvents(a).length === 1, 'the link');
    expect(x.hellos.map(({ lane, isFresh }) => [lane, isFresh])).toEqual([
      ['control', false],
      ['control', true],
      ['user', false],
      ['bulk', false],
    ]);
    expect(a.failures).toEqual([]);
  });

  test('a dial refused as a duplicate uses the existing link', async () => {
    const a = await start({}, { nodeId: 'a' });
    const [, user] = await rawLink(a.address, 'x');
    const x = await startScriptedListener(() => rawHello('x', { kind: 'refusal', reason: 'duplicate' }));
    a.transport.send(x.address, Buffer.from('hi'), 'user');
    await until(() => user?.received.includes('hi') === true, 'the frame');
    expect(linkEvents(a)).toEqual(['+x#1']);
  });

  test('a dial that reaches an already connected node reuses the existing connection', async () => {
    const a = await start({}, { nodeId: 'a' });
    const [, user] = await rawLink(a.address, 'x');
    const x = await startScriptedListener((hello) => welcome(hello));
    a.transport.send(x.address, Buffer.from('hi'), 'user');
    await until(() => user?.received.includes('hi') === true, 'the frame');
    expect(x.hellos).toHaveLength(1);
  });

  test.each([
    ['old-incarnation', 'x', 1],
    ['self', 'a', 1],
  ])('a dial accepted by the wrong node fails with "%s"', async (reason, nodeId, incarnation) => {
    const a = await start({}, { nodeId: 'a' });
    await rawLink(a.address, 'x', {
      identity: { nodeId: 'x', incarnation: 2, address: { host: '127.0.0.1', port: 1 } },
    });
    const x = await startScriptedListener((hello) => welcome(hello, nodeId, incarnation));
    a.transport.send(x.address, Buffer.from('hi'), 'user');
    expect(await dialFailure(a)).toMatchObject({ code: 'ACTOR_PROTOCOL_MISMATCH', details: { reason } });
    expect(linkEvents(a)).toEqual(['+x#2']);
  });

  test('a dial creates no link if the connections of its lanes reach different nodes', async () => {
    const a = await start({}, { nodeId: 'a' });
    const x = await startScriptedListener((hello) => welcome(hello, hello.lane === 'bulk' ? 'y' : 'x'));
    a.transport.send(x.address, Buffer.from('hi'), 'user');
    expect(await dialFailure(a)).toMatchObject({ code: 'ACTOR_NO_ROUTE' });
    expect(a.log).toEqual([]);
  });

  test('a dial without a reply fails after handshakeTimeoutMs', async () => {
    const clock = new Simulation();
    const a = await start({ handshakeTimeoutMs: 50 }, { nodeId: 'a' }, clock);
    const x = await startScriptedListener(() => undefined);
    a.transport.send(x.address, Buffer.from('hi'), 'user');
    for (const dials of [1, 2, 3]) {
      await until(() => x.hellos.length === dials, 'the hello');
      await clock.runUntil(() => a.failures.length === dials);
      // This is longer than the backoff, and shorter than the next dial's timeout.
      await clock.advance(49);
    }
    expect(await dialFailure(a)).toMatchObject({
      code: 'ACTOR_NO_ROUTE',
      message: expect.stringContaining('50 ms'),
    });
    expect(x.hellos).toHaveLength(3);
  });

  test('stop cancels a dial in progress', async () => {
    const a = await start({}, { nodeId: 'a' });
    const x = await startScriptedListener((hello) => (hello.lane === 'control' ? welcome(hello) : undefined));
    a.transport.send(x.address, Buffer.from('hi'), 'user');
    await until(() => x.hellos.length === 2, 'a partly opened link');
    await a.transport.stop();
    await until(
      () => x.sockets.every((socket) => socket.destroyed || socket.readableEnded),
      'its sockets to be closed',
    );
    expect([a.log, a.failures]).toEqual([[], []]);
  });
});

test('after a link breaks, unsent frames go over the next link, except the partly written one', async () => {
  const timing = { maxRetries: 100, retryDelayMs: 10 };
  const a = await start({ queueMaxBytes: 200 * 1024 ** 2 }, { nodeId: 'a', timing });
  const x = await startScriptedListener((hello) => {
    const reply = welcome(hello);
    return { ...reply, identity: { ...reply.identity, address: x.address } };
  });
  a.transport.send(x.address, Buffer.from('hi'), 'control');
  await until(() => linkEvents(a).length === 1 && x.text().includes('hi'), 'the link');
  for (const socket of x.sockets) socket.pause();
  a.transport.send(x.address, Buffer.alloc(64 * 1024 ** 2, 'L'), 'user');
  for (const text of ['kept one', 'kept two']) a.transport.send(x.address, Buffer.from(text), 'user');
  await until(() => x.sockets.some((socket) => socket.readableLength > 0), 'the large frame to be in flight');
  for (const socket of x.sockets.splice(0)) socket.destroy();
  await until(() => x.text().includes('kept two'), 'the requeued frames');
  expect(x.text().indexOf('kept one')).toBeLessThan(x.text().indexOf('kept two'));
  expect(x.text()).not.toContain('L');
  expect(linkEvents(a)).toEqual(['+x#1', '-x#1', '+x#1']);
});

test('an unreachable address is dialed less and less often, and is reconnected when the node returns', async () => {
  const timing = { maxRetries: 3, retryDelayMs: 10, discoveryIntervalMs: 500 };
  const a = await start({}, { nodeId: 'a', timing });
  const stoppedNode = await start({}, { nodeId: 'b' });
  await stoppedNode.transport.stop();
  const sinceMs = performance.now();
  await until(() => {
    sendText(a, stoppedNode, 'are you there?');
    return performance.now() - sinceMs > 2_000;
  }, 'two seconds of sending');
  // There are three dials before the circuit opens, then dials at growing intervals. Without the circuit
  // breaker there would be over a hundred.
  expect(a.failures.length).toBeGreaterThan(3);
  expect(a.failures.length).toBeLessThan(40);
  const back = await start({}, { nodeId: 'b', incarnation: 2, listen: stoppedNode.address });
  await until(() => sendText(a, stoppedNode, 'welcome back') && receivedTexts(back).length > 0, 'the frame');
  const to = `127.0.0.1:${stoppedNode.address.port}`;
  expect(a.outageLines).toEqual([
    { to, why: expect.stringContaining('ECONNREFUSED'), times: 1 },
    { to, downtimeMs: expect.any(Number) },
  ]);
});

test('frames queued for a pending link are rejected beyond queueMaxBytes', async () => {
  const a = await start({ queueMaxBytes: 2 * frameOverheadBytes + 10 }, { nodeId: 'a' });
  const b = await start({}, { nodeId: 'b' });
  const taken = [
    sendText(a, b, '12345678'),
    sendText(a, b, '123'),
    sendText(a, b, '12'),
    sendText(a, b, 'x', 'bulk'),
  ];
  expect(taken).toEqual([true, false, true, true]);
});
