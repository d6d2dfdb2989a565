import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { systemRuntime } from '@actor/core';
import { lanes } from '@actor/core/plugin';
import { expect, onTestFinished, test } from 'vitest';
import { frameKind, headerBytes, writeHeader } from '../src/framing.ts';
import { Link } from '../src/link.ts';
import { rawHello } from './nodes.ts';

/** Returns both ends of a new connection. */
async function connectPair(): Promise<readonly [own: Socket, peer: Socket]> {
  const server = createServer({ allowHalfOpen: true }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const peer = connect((server.address() as AddressInfo).port, '127.0.0.1').on('error', () => {});
  const [[own]] = (await Promise.all([once(server, 'connection'), once(peer, 'connect')])) as [
    [Socket],
    unknown,
  ];
  server.close();
  onTestFinished(() => void peer.destroy());
  return [own, peer];
}

test('a closing link delivers a frame that arrives while the event loop is blocked', async () => {
  const options = {
    runtime: systemRuntime(),
    frameMaxBytes: 1_024,
    queueMaxBytes: 1_024,
    keepAliveMs: 60_000,
    keepAliveMissesMax: 2,
    openTimeoutMs: 60_000,
    linkCount: () => 1,
    isForeignCluster: () => false,
  };
  const [control, user, bulk] = [await connectPair(), await connectPair(), await connectPair()];
  const pairs = { control, user, bulk };
  const firstEvent = new Promise<string>((resolve) => {
    const link = new Link(rawHello('x'), false, options, {
      onUp: () => {},
      onFrame: () => resolve('frame'),
      onSuspect: () => {},
      onDown: () => resolve('down'),
    });
    onTestFinished(() => link.destroy());
    for (const lane of lanes) link.add(lane, pairs[lane][0], Buffer.alloc(0));
  });
  control[1].end();
  await once(control[0], 'end');
  const frame = Buffer.alloc(headerBytes + 1);
  writeHeader(frame, 0, 1, frameKind.frame);
  user[1].write(frame);
  // Block for longer than a closing link may stay silent.
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1_100);
  expect(await firstEvent).toBe('frame');
});
