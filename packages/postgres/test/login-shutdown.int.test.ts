// Tests a server that shuts down just after a login. Its last message arrives in the same read as the end of
// the login, before any code that awaits the connection has run.

import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';

import { silentLogger, systemRuntime } from '@actor/core';
import { Pool } from 'pg';
import { expect, onTestFinished, test } from 'vitest';

import { postgres, type PostgresOptions } from '../src/index.ts';

const message = (type: string, body: string): Buffer => {
  const header = Buffer.from([...Buffer.from(type), 0, 0, 0, 0]);
  header.writeUInt32BE(body.length + 4, 1);
  return Buffer.concat([header, Buffer.from(body)]);
};
const loginThenShutdown = Buffer.concat([
  message('R', '\0\0\0\0'),
  message('Z', 'I'),
  message('E', 'SFATAL\0C57P01\0Mterminating connection due to administrator command\0\0'),
]);

/** Starts a fake server, and collects the uncaught errors that would crash the process. */
async function setUp(): Promise<{ connectionString: string; uncaught: unknown[] }> {
  const sockets: Socket[] = [];
  const server = createServer((socket) => {
    sockets.push(socket.on('error', () => {}));
    socket.once('data', () => socket.end(loginThenShutdown));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const uncaught: unknown[] = [];
  const collect = (error: unknown): void => void uncaught.push(error);
  process.on('uncaughtException', collect);
  onTestFinished(() => {
    process.off('uncaughtException', collect);
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  return {
    connectionString: `postgres://shop@127.0.0.1:${(server.address() as AddressInfo).port}/shop?sslmode=disable`,
    uncaught,
  };
}

function applicationPool(connectionString: string): Pool {
  const pool = new Pool({ connectionString });
  onTestFinished(() => pool.end());
  return pool;
}

const startStore = (options: PostgresOptions): Promise<void> =>
  postgres(options)
    .state({ runtime: systemRuntime(), clusterName: 'shop', logger: silentLogger } as never)
    .start();

test.each<[string, (connectionString: string) => PostgresOptions]>([
  ['the internal pool', (connectionString) => ({ connectionString })],
  ["the application's pool", (connectionString) => ({ pool: applicationPool(connectionString) })],
])(
  'a server shutdown right after %s has logged in causes a retryable error that names the cause',
  async (_, optionsFor) => {
    const { connectionString, uncaught } = await setUp();
    const error = await startStore(optionsFor(connectionString)).catch((cause: unknown) => cause);
    expect(uncaught).toEqual([]);
    expect(error).toMatchObject({
      code: 'ACTOR_STORAGE_UNAVAILABLE',
      retryable: true,
      outcome: 'none',
      details: { sqlState: '57P01' },
    });
  },
);

test("losing a connection from the application's pool fails the query without crashing the process", async () => {
  const { connectionString, uncaught } = await setUp();
  const pool = applicationPool(connectionString);
  postgres({ pool });
  const client = await pool.connect();
  await expect(client.query('select 1').finally(() => client.release())).rejects.toThrow('not queryable');
  expect(uncaught).toEqual([]);
});

test('error listeners are added only once to a pool that is passed in many times', () => {
  const pool = new Pool();
  for (let count = 0; count < 20; count += 1) postgres({ pool });
  expect([pool.listenerCount('error'), pool.listenerCount('acquire')]).toEqual([1, 1]);
});
