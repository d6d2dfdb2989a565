import { silentLogger, systemRuntime } from '@actor/core';
import { Pool } from 'pg';
import { expect, onTestFinished, test } from 'vitest';

import { postgres } from '../src/index.ts';
import { bytes, changesOf, save, type Store } from './queue.int.ts';
import { hasPostgres, PostgresServer } from './server.int.ts';

test.skipIf(!hasPostgres)(
  'concurrent reads of items and states share statements, and each gets its own result',
  async () => {
    const server = new PostgresServer();
    await server.start();
    const pool = new Pool({ connectionString: server.connectionString });
    onTestFinished(() => pool.end().then(() => server.remove()));
    const context = { runtime: systemRuntime(), clusterName: 'test', logger: silentLogger };
    await using store = postgres({ pool }).state(context as never) as Store;
    await store.start();
    const items = ['a1', 'a2', 'b1'].map((name) => ({ name: bytes(name), value: bytes(`of ${name}`) }));
    await save(store, 'k/a', changesOf({ items }));
    const [a1, a2, b1] = items;
    const read = (id: string) =>
      Promise.all([
        store.items.get([bytes(`${id}2`), bytes(`${id}1`)]),
        store.items.range({ from: bytes(id), to: bytes(`${id}9`) }, { limit: 1, maxBytes: 1 }),
        store.read?.(`k/${id}`).then(({ fence }) => fence.version),
      ]);
    let statementCount = 0;
    pool.on('acquire', () => (statementCount += 1));
    const rounds = await Promise.all(
      Array.from({ length: 50 }, () => Promise.all(['a', 'c', 'b'].map(read))),
    );
    for (const round of rounds)
      expect(round).toEqual([
        [[a2?.value, a1?.value], { items: [a1], hasMore: true }, 1],
        [[undefined, undefined], { items: [], hasMore: false }, 0],
        [[undefined, b1?.value], { items: [b1], hasMore: false }, 0],
      ]);
    expect(statementCount).toBeGreaterThan(0);
    expect(statementCount).toBeLessThan(20);

    statementCount = 0;
    const limits = Array.from({ length: 60 }, (_, at) => 2 + (at % 2));
    const all = { from: bytes('a'), to: bytes('c') };
    const pages = limits.map((limit) =>
      store.items.range(all, { limit, maxBytes: 8_000, reverse: limit === 2 }),
    );
    expect(await Promise.all(pages)).toEqual(
      limits.map((limit) => (limit === 2 ? { items: [b1, a2], hasMore: true } : { items, hasMore: false })),
    );
    expect(statementCount).toBeLessThan(10);
  },
);
