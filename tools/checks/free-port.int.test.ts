import { once } from 'node:events';
import { createServer } from 'node:net';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { freePorts } from '../testing/free-port.mjs';

// Every search starts at the same block, so that the reservations compete.
beforeEach(() => void vi.spyOn(Math, 'random').mockReturnValue(0));
afterEach(() => void vi.restoreAllMocks());

test('reserved ports are below the ephemeral range, where any connection could take one', async () => {
  expect(Math.max(...(await freePorts(3)))).toBeLessThan(32_768);
});

test('two reservations get different ports, although no server listens yet', async () => {
  const ports = [await freePorts(3), await freePorts(3)];
  expect(new Set(ports.flat()).size).toBe(6);
});

test('a port on which another program listens is skipped', async () => {
  const last = Math.max(...(await freePorts(3)));
  // This is the same port of the next block.
  const taken = last + 16;
  const server = createServer().listen(taken, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening').catch((error) => expect(error).toMatchObject({ code: 'EADDRINUSE' }));
  expect(await freePorts(3)).not.toContain(taken);
});
