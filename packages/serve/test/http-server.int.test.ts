// On Linux with Node.js 22.12 or newer, these tests cover the server with several listening sockets.

import { once } from 'node:events';
import type { ServerResponse } from 'node:http';
import { connect, type Socket } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import { freePort } from '../../../tools/testing/free-port.mjs';
import { createServer, exchange } from './http-server.int.ts';

const hasReusePort = process.platform === 'linux' && Number.parseInt(process.versions.node) >= 24;
const connectMany = (port: number, count: number): Socket[] =>
  Array.from({ length: count }, () => connect(port, '127.0.0.1'));

test.runIf(hasReusePort)(
  '64 waiting connections are accepted in at most 20 iterations of the event loop',
  async () => {
    const port = await freePort();
    const server = createServer(port);
    await server.open();
    let [accepted, iterations] = [0, 0];
    server.on('connection', () => (accepted += 1));
    const replies = connectMany(port, 64).map(exchange);
    while (accepted < 64) {
      const before = accepted;
      await setImmediate();
      if (accepted > before) iterations += 1;
    }
    expect(iterations).toBeLessThanOrEqual(20);
    for (const reply of await Promise.all(replies)) expect(reply).toContain('200 OK');
  },
);

test('the server tells clients that it keeps an idle connection for over ten minutes', async () => {
  const port = await freePort();
  await createServer(port).open();
  expect(await exchange(connect(port, '127.0.0.1'))).toContain('Keep-Alive: timeout=620');
});

test('only one server gets a port, even if several start together', async () => {
  const port = await freePort();
  const starts = await Promise.allSettled([1, 2, 3].map(() => createServer(port).open()));
  expect(starts.filter(({ status }) => status === 'fulfilled')).toHaveLength(1);
  await expect(createServer(port).open()).rejects.toMatchObject({
    code: 'ACTOR_BIND_FAILED',
    message: expect.stringContaining(`127.0.0.1:${port}`),
  });
});

test('closing frees the port at once, and waits for the requests of every listening socket', async () => {
  const port = await freePort();
  const pending: ServerResponse[] = [];
  const server = createServer(port, (_, response) => pending.push(response.setHeader('connection', 'close')));
  await server.open();
  const replies = connectMany(port, 32).map(exchange);
  await expect.poll(() => pending.length).toBe(32);
  // The gateway finds the server of a connection through this property.
  expect(pending.every(({ socket }) => Reflect.get(socket ?? {}, 'server') === server)).toBe(true);
  const onClosed = vi.fn();
  server.close(onClosed);
  await server.requireFreePort();
  for (const response of pending) {
    await setImmediate();
    expect(onClosed).not.toHaveBeenCalled();
    await once(response.end().req.socket, 'close');
  }
  await expect.poll(() => onClosed.mock.calls).toEqual([[undefined]]);
  for (const reply of await Promise.all(replies)) expect(reply).toContain('200 OK');
});
