// Tests that the work on a store's queue grows with neither its backlog nor the number of nodes.

import { ask, collection, durable, memoryStateStore, protocol, reliable, tell } from '@actor/core';
import type { QueueHeadsOptions } from '@actor/core/plugin';
import { assert, expect, test, vi } from 'vitest';
import { World } from '../world.ts';

const Box = protocol('box', { send: ask<string[]>(), note: tell<string>(), fill: ask(), close: ask() });
const Lines = collection<string>('lines');

function setUp() {
  const world = new World();
  const store = memoryStateStore()();
  const notes: string[] = [];
  const script = { isBroken: true };
  const box = durable(Box, {
    on: {
      send(ctx, texts) {
        for (const text of texts) ctx.outbox(Box, 'shop').tell.note(text);
      },
      note(_, text) {
        if (text === 'broken' && script.isBroken) throw new Error('a bug');
        notes.push(text);
      },
      fill: (ctx) => void ctx.collection(Lines).append('pen'),
      close: (ctx) => ctx.delete(),
    },
  });
  return { world, simulation: world.simulation, store, notes, script, box };
}

/** Starts a node whose entity `shop` has 500 messages of the sender `stuck` waiting behind one that fails. */
async function startWithBacklog() {
  const parts = setUp();
  const { world, simulation, store, box } = parts;
  const cluster = await world.start('a', { joinAddresses: [] });
  const boxes = cluster.entities(box, { store: () => store, stateLoss: 'accepted', shards: 1 });
  const send = (from: string, ...texts: string[]) => simulation.settle(boxes.get(from).ask.send(texts));
  const backlog = ['broken', ...Array.from({ length: 500 }, (_, at) => `m${at}`)];
  await send('stuck', ...backlog);
  await simulation.advance(100);
  return { ...parts, cluster, send, backlog };
}

test("a message passes another sender's backlog without fetching it, and the backlog keeps its order", async () => {
  const { simulation, store, notes, script, send, backlog } = await startWithBacklog();
  const read = vi.spyOn(store.queue, 'read');
  await send('other', 'passing');
  await simulation.advance(100);
  expect(notes).toEqual(['passing']);
  expect(read.mock.settledResults.flatMap(({ value }) => value)).toHaveLength(2);
  script.isBroken = false;
  read.mockClear();
  await simulation.advance(5_000);
  expect(notes).toEqual(['passing', ...backlog]);
  expect(read.mock.calls.length).toBeLessThan(12);
});

test('a long queue is counted once a minute, and a scan still finds a new message at its end', async () => {
  const { simulation, store, notes, cluster } = await startWithBacklog();
  const everything = { limit: 1_000, maxBytes: 1e9 };
  const heads = store.queue.heads.bind(store.queue);
  let counted = 0;
  store.queue.heads = async (after, limit, { countMax }: QueueHeadsOptions = { countMax: Infinity }) => {
    const [head] = await heads(after, limit);
    if (head === undefined) return [];
    const count = Math.min(head.count, countMax);
    counted += count;
    return [
      { ...head, count, newestSequence: (await store.queue.read('box/shop', everything)).at(-1)?.sequence },
    ];
  };
  await simulation.advance(101_000);
  expect(counted).toBe(2 * 501 + 48 * 100);
  expect(cluster.inspect().outbox).toMatchObject([{ backlogs: [{ count: 501 }] }]);

  // No notification announces a message that is inserted from outside the cluster.
  const [, model] = await store.queue.read('box/shop', everything);
  assert(model);
  const message = { ...model, id: 'outside', sender: 'box/outside' };
  await store.load('box/outside', 1);
  const changes = { send: [message], consume: [], items: [] };
  await store.save('box/outside', Buffer.from('[0]'), { epoch: 1, version: 1 }, { changes });
  await simulation.advance(2_000);
  expect(notes).toEqual(['m0']);
  await simulation.advance(60_000);
  expect(cluster.inspect().outbox).toMatchObject([{ backlogs: [{ count: 501 }] }]);
});

test('expired deduplication keys are removed while entities are being deleted', async () => {
  const { world, simulation, store, box } = setUp();
  const cluster = await world.start('a', { joinAddresses: [] });
  const options = { store: () => store, stateLoss: 'accepted', shards: 1, deduplicateForMs: 60_000 } as const;
  const boxes = cluster.entities(box, options);
  const keyLists = async (): Promise<string[]> =>
    (await store.queue.heads('', 99))
      .map(({ receiver }) => receiver)
      .filter((one) => /^\$cleanup\/[1-9]/.test(one));
  const seen = new Set<string>();
  for (let second = 0; second < 200; second += 1) {
    for (let at = 0; second < 90 && at < 5; at += 1)
      await simulation.settle(reliable(boxes.get('shop')).ask.send([], { key: `${second} ${at}` }));
    await simulation.settle(boxes.get(`${second}`).ask.fill());
    await simulation.settle(boxes.get(`${second}`).ask.close());
    await simulation.advance(1_000);
    for (const list of await keyLists()) seen.add(list);
  }
  expect(seen.size).toBeGreaterThan(2);
  expect(await keyLists()).toEqual([]);
});
