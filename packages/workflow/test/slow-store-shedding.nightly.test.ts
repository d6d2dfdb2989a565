import { expect, test } from 'vitest';
import { type Load, rejected, resultOf, tally } from '../../testkit/test/overload-phases.ts';
import { answeredCount, startLedgers, timeoutMs } from './ledger-world.ts';

test('runs that call entities behind a slow store are answered at its capacity, and the rest are rejected', async () => {
  const { book, offer } = await startLedgers();
  const [results] = await offer(book, { perSecond: 20, call: book });
  expect(new Set(results)).toEqual(new Set(['ok', rejected]));
  expect(answeredCount(results)).toBeGreaterThan(160);
});

test.each([
  ['is idle', { storeMs: 1, message: 'get', busyMs: 0 }],
  ['is idle on a busy processor', { storeMs: 1, message: 'get', busyMs: 80 }],
  ['keeps up with its own writes', { storeMs: 1_000, message: 'add', busyMs: 0 }],
] as const)(
  'runs behind a slow store shed no ask of a type that has another store, and %s',
  async (_, { storeMs, message, busyMs }) => {
    const { runtime, ledgers, profiles, book, offer } = await startLedgers(storeMs);
    for (let atMs = 0; atMs < 50_000; atMs += 100) runtime.input(atMs, () => runtime.work(busyMs));
    const [bookings, , asks] = await offer(
      book,
      { perSecond: 20, call: book },
      { perSecond: 3, call: (_id, at) => ledgers.get(`${(at * 7) % 300}`).ask.add() },
      { perSecond: 10, call: (_id, at) => profiles.get(`${at % 20}`).ask[message]() },
    );
    expect(bookings).toContain(rejected);
    expect(tally(asks ?? [])).toEqual({ ok: 200 });
  },
);

test('a caller that repeats a shed start without a pause lets the event loop turn', async () => {
  const { runtime, jobs, book, offer } = await startLedgers();
  const retries: { result: string; hasTurned: boolean }[] = [];
  const retry = async (id: string): Promise<void> => {
    let hasTurned = false;
    runtime.macrotask(() => (hasTurned = true));
    const result = await resultOf(jobs.get(id).start('0', { timeoutMs }));
    retries.push({ result, hasTurned });
  };
  const call: Load['call'] = (id, at) =>
    book(id, at).catch(async (error: unknown) => {
      if (at % 10 === 0 && (await resultOf(Promise.reject(error))) === rejected) await retry(id);
    });
  await offer(book, { perSecond: 20, call }, { perSecond: 3, call: book });
  expect(retries).toContainEqual({ result: rejected, hasTurned: true });
  expect(retries.filter(({ hasTurned }) => !hasTurned)).toEqual([]);
});
