// Identical reads that wait together share a request, but neither its bytes nor a request that precedes them.

import { memoryStateStore, type StateStore } from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { beforeEach, expect, test } from 'vitest';
import { type QueueStore, StoreAdapter } from '../../src/entity-engine/persistence/store-adapter.ts';

const range = { from: Uint8Array.of(1), to: Uint8Array.of(2) };
const options = { limit: 10, maxBytes: 1_000 };
let simulation: Simulation;
let stored: number;
/** Each request sees the value at its start, and ends when the test says so. */
let requests: { reply(): void; fail(error: Error): void }[];
let items: QueueStore['items'];

beforeEach(async () => {
  [simulation, stored, requests] = [new Simulation(), 0, []];
  const store: StateStore = memoryStateStore()();
  Object.assign(store.items ?? {}, {
    range() {
      const page = { items: [{ name: range.from, value: Buffer.of(stored) }], hasMore: false };
      return new Promise((resolve, fail) => requests.push({ reply: () => resolve(page), fail }));
    },
  });
  const adapter = new StoreAdapter(store, simulation.runtime('a'));
  await adapter.start();
  ({ items } = adapter.queueStore as QueueStore);
});

const read = async () => (await items.range(range, options)).items[0]?.value as Uint8Array;
async function reply(request: number): Promise<void> {
  requests[request]?.reply();
  await simulation.advance(1);
}

test('100 identical reads take two requests, and each gets its own bytes', async () => {
  const reads = Array.from({ length: 100 }, async () => {
    const value = await read();
    const [seen] = value;
    value.fill(9);
    return seen;
  });
  await reply(0);
  await reply(1);
  expect(requests).toHaveLength(2);
  expect(new Set(await Promise.all(reads))).toEqual(new Set([0]));
});

test('a read sees each write that precedes it, although an identical read is in flight', async () => {
  const reads = [read()];
  for (const request of [0, 1, 2]) {
    stored += 1;
    reads.push(read());
    await reply(request);
  }
  await reply(3);
  expect((await Promise.all(reads)).map(([value]) => value)).toEqual([0, 1, 2, 3]);
});

test('reads that differ in any argument do not wait for each other', () => {
  void items.range(range, options);
  void items.range({ ...range, to: Uint8Array.of(3) }, options);
  void items.range(range, { ...options, limit: 11 });
  void items.range(range, { ...options, reverse: true });
  expect(requests).toHaveLength(4);
});

test.each(['fails', 'hangs'])('a request that %s does not fail the reads that wait for it', async (fault) => {
  const [first, second] = [read().catch(() => 'failed'), read()];
  if (fault === 'fails') requests[0]?.fail(new Error('The connection is lost.'));
  else await simulation.advance(10_000);
  await simulation.advance(1);
  await reply(1);
  expect([await first, ...(await second)]).toEqual(['failed', 0]);
  void read();
  expect(requests).toHaveLength(3);
});

test('a lost request delays identical reads only briefly', async () => {
  read().catch(() => {});
  const retries = Promise.all([read(), read()]);
  await simulation.advance(101);
  expect(requests).toHaveLength(2);
  await reply(1);
  expect(await retries).toHaveLength(2);
  void read();
  expect(requests).toHaveLength(3);
});
