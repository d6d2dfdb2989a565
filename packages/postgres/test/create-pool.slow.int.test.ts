import { once } from 'node:events';
import { createServer, type Server, type Socket } from 'node:net';

import { systemRuntime } from '@actor/core';
import { afterEach, describe, expect, test } from 'vitest';

import { Database } from '../src/connection/database.ts';
import { type ClosablePool, createPool } from '../src/index.ts';
import { isBouncerWanted } from './bouncer.int.ts';
import { hasPostgres, PostgresServer } from './server.int.ts';

const message = (type: string, ...parts: readonly (string | Buffer)[]) => {
  const body = Buffer.concat(parts.map((part) => Buffer.from(part)));
  const head = Buffer.from([...Buffer.from(type), 0, 0, 0, 0]);
  head.writeUInt32BE(body.length + 4, 1);
  return Buffer.concat([head, body]);
};
const [ready, authenticationOk] = [message('Z', 'I'), message('R', Buffer.alloc(4))];
const saslRequest = message('R', Buffer.from([0, 0, 0, 10]), 'SCRAM-SHA-256\0\0');
const saslContinue = message('R', Buffer.from([0, 0, 0, 11]), 'r=any,s=c2FsdA==,i=4096');

describe('the internal connection pool', () => {
  let server: Server;
  const sockets: Socket[] = [];
  /** Starts a fake server that replies to each message with `answer` and never closes a connection. */
  const listen = async (
    answer: (said: string) => readonly Buffer[],
    parameters = '',
  ): Promise<ClosablePool> => {
    server = createServer({ allowHalfOpen: true }, (socket) => {
      sockets.push(socket.on('error', () => {}));
      socket.on('data', (said) => {
        for (const part of answer(said.toString())) socket.write(part);
      });
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const { port } = server.address() as { port: number };
    const connectionString = `postgres://shop@127.0.0.1:${port}/shop?sslmode=disable${parameters}`;
    return createPool({ connectionString, max: 1, connectTimeoutMs: 2_000, statementTimeoutMs: 8_000 });
  };
  afterEach(() => {
    for (const socket of sockets.splice(0)) socket.destroy();
    server.close();
  });

  test('a connection is closed if its login cannot be completed', async () => {
    const pool = await listen((said) => [said.includes('SCRAM') ? saslContinue : saslRequest]);
    const database = new Database({ pool, runtime: systemRuntime(), timeoutMs: 8_000 });
    const asked = database.query('asking', { text: 'select 1' });
    await expect(asked).rejects.toMatchObject({ code: 'ACTOR_UNAUTHENTICATED', outcome: 'none' });
    const [socket] = sockets;
    if (socket?.readableEnded === false) await once(socket, 'end');
    await pool.end();
  });

  test('a connection is closed even if the server never responds', async () => {
    const pool = await listen(
      (said) => (said.includes('user') ? [authenticationOk, ready] : []),
      '&statement_timeout=1000',
    );
    (await pool.connect()).release();
    await pool.end();
    const [socket] = sockets;
    if (socket?.readableEnded === false) await once(socket, 'end');
  });

  test('the login has no setting that a pooler would reject, and ends if the server then falls silent', async () => {
    const heard: string[] = [];
    const pool = await listen((said) => (heard.push(said) === 1 ? [authenticationOk, ready] : []));
    await expect(pool.connect()).rejects.toThrow('timeout');
    await pool.end();
    expect(heard[0]).not.toContain('statement_timeout');
  });

  test('a server that asks for a plain password gets none if channel binding is required', async () => {
    const heard: string[] = [];
    const passwordRequest = message('R', Buffer.from([0, 0, 0, 3]));
    const pool = await listen(
      (said) => (heard.push(said) === 1 ? [passwordRequest] : []),
      '&password=hush&channel_binding=require',
    );
    await expect(pool.connect()).rejects.toThrow('channel binding');
    const [socket] = sockets;
    if (socket?.readableEnded === false) await once(socket, 'end');
    await pool.end();
    expect(heard.join()).not.toContain('hush');
  });
});

// The pool sets no timeout on the sessions of PgBouncer.
test.skipIf(!hasPostgres || isBouncerWanted)(
  'the server cancels a statement that exceeds the timeout',
  async () => {
    const server = new PostgresServer();
    await server.start();
    const { connectionString } = server;
    const pool = createPool({ connectionString, max: 1, connectTimeoutMs: 8_000, statementTimeoutMs: 900 });
    const database = new Database({ pool, runtime: systemRuntime(), timeoutMs: 8_000 });
    const sleeping = database.query('sleeping', { text: 'select pg_sleep(60)' });
    await expect(sleeping).rejects.toMatchObject({ outcome: 'none', details: { sqlState: '57014' } });
    await pool.end();
    await server.remove();
  },
);
