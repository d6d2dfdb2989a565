import { EventEmitter } from 'node:events';

import { describe, expect, test } from 'vitest';

import { checkOutConnection } from '../src/connection/connection-guard.ts';
import { ReservedConnection } from '../src/connection/reserved-connection.ts';
import type { Connection } from '../src/connection/pool.ts';

/** A fake pool that opens connections on request and records which ones are released. */
class TestPool {
  readonly opened: (Connection & EventEmitter)[] = [];
  readonly released: string[] = [];
  readonly #waiting: (() => void)[] = [];

  async connect(): Promise<Connection> {
    await new Promise<void>((resolve) => this.#waiting.push(resolve));
    const number = this.opened.length + 1;
    const connection = Object.assign(new EventEmitter(), {
      query: () => Promise.resolve({ rows: [{ number }], rowCount: 1 }),
      release: (error?: Error) =>
        void this.released.push(error === undefined ? `${number}` : `${number} broken`),
    }) as unknown as Connection & EventEmitter;
    this.opened.push(connection);
    return connection;
  }

  open(): void {
    this.#waiting.shift()?.();
  }
}

const numberOf = async (connection: Connection) => (await connection.query('')).rows[0]?.['number'];

describe('a reserved connection', () => {
  test("a reserved connection serves one caller at a time, and is not returned to the application's pool between callers", async () => {
    const pool = new TestPool();
    const held = new ReservedConnection(pool);
    const connecting = held.connect();
    pool.open();
    const first = await connecting;
    const served: string[] = [];
    const others = ['second', 'third'].map(async (name) => {
      const connection = await held.connect();
      served.push(name);
      expect(await numberOf(connection)).toBe(1);
      connection.release();
    });
    expect(served).toEqual([]);
    first.release();
    await Promise.all(others);
    expect([served, pool.released]).toEqual([['second', 'third'], []]);
    held.end();
    expect(pool.released).toEqual(['1']);
  });

  test('a reserved connection is replaced after it is lost, whether it was in use or idle', async () => {
    const pool = new TestPool();
    const held = new ReservedConnection(pool);
    for (const lose of [
      (connection: Connection) => connection.release(new Error('no answer')),
      (connection: Connection) => {
        connection.release();
        pool.opened.at(-1)?.emit('error', new Error('terminated'));
      },
    ]) {
      const connecting = held.connect();
      pool.open();
      lose(await connecting);
    }
    expect(pool.released).toEqual(['1 broken', '2 broken']);
  });

  test('two concurrent callers each open a connection, and only the first connection stays reserved', async () => {
    const pool = new TestPool();
    const held = new ReservedConnection(pool);
    const both = [held.connect(), held.connect()];
    pool.open();
    pool.open();
    const [first, second] = await Promise.all(both);
    second?.release();
    expect(pool.released).toEqual(['2']);
    first?.release();
    expect(pool.released).toEqual(['2']);
  });
});

describe('a reserved connection that has been closed', () => {
  test('a connection that is reserved again and again gains no listeners', async () => {
    const pool = new TestPool();
    const connecting = pool.connect();
    pool.open();
    const counts = new Set<number | undefined>();
    for (let round = 0; round < 3; round += 1) {
      const held = new ReservedConnection({ connect: () => connecting });
      (await checkOutConnection(held)).release();
      held.end();
      counts.add(pool.opened[0]?.listenerCount('error'));
    }
    expect([...counts]).toEqual([1]);
  });

  test('a connection that opens after end() is released, so that the pool can end', async () => {
    const pool = new TestPool();
    const held = new ReservedConnection(pool);
    const connecting = held.connect();
    held.end();
    pool.open();
    (await connecting).release();
    expect(pool.released).toEqual(['1']);
  });

  test('callers that were waiting at end() still get a connection, and each connection is released afterwards', async () => {
    const pool = new TestPool();
    const held = new ReservedConnection({
      connect() {
        const connecting = pool.connect();
        pool.open();
        return connecting;
      },
    });
    const first = await held.connect();
    const waiting = [1, 2].map(async () => (await held.connect()).release());
    held.end();
    first.release();
    await Promise.all(waiting);
    expect(pool.released).toEqual(['1 broken', '2', '3']);
  });
});
