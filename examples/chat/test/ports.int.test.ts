import { once } from 'node:events';
import { createServer } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { reservePorts } from '../src/demo/ports.ts';

test('the ports of the nodes are below the ephemeral range, where any connection could take one', async () => {
  expect(Math.max(...(await reservePorts(3)))).toBeLessThan(32_768);
});

test('two demos get different ports, although no node listens yet', async () => {
  const ports = [await reservePorts(3), await reservePorts(3)];
  expect(new Set(ports.flat()).size).toBe(6);
});

test('a port on which another program listens is skipped', async () => {
  const last = Math.max(...(await reservePorts(3)));
  // The next block starts with its lock, which the ports of the nodes follow.
  const taken = last + 2;
  const server = createServer().listen(taken, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening').catch((error) => expect(error).toMatchObject({ code: 'EADDRINUSE' }));
  expect(await reservePorts(3)).not.toContain(taken);
});
