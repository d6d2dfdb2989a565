import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { systemRuntime } from '@actor/core';
import { expect, test } from 'vitest';
import { isPortRefused } from '../src/port-probe.ts';

async function listen() {
  const server = createServer((socket) => void socket.destroy());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const close = () => new Promise((done) => server.close(done));
  return { at: { host: '127.0.0.1', port: (server.address() as AddressInfo).port }, close };
}

test('a port is refused only after its server has closed, even if that server drops every connection', async () => {
  const { at, close } = await listen();
  expect(await isPortRefused(at, systemRuntime())).toBe(false);
  await close();
  expect(await isPortRefused(at, systemRuntime())).toBe(true);
});

test('a probe that times out is no refusal', async () => {
  const { at, close } = await listen();
  await close();
  const runtime = systemRuntime();
  const after: typeof runtime.after = (ms, body) => {
    queueMicrotask(body);
    return runtime.after(ms, () => {});
  };
  expect(await isPortRefused(at, { after })).toBe(false);
});
