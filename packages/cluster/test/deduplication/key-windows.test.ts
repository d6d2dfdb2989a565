import { shortHash, toSortedJson } from '@actor/core/internal';
import type { StateItems } from '@actor/core/plugin';
import { expect, test, vi } from 'vitest';
import { ItemNames, replyGeneration } from '../../src/entity-engine/collections/item-names.ts';
import { KeyWindows } from '../../src/entity-engine/deduplication/key-windows.ts';
import type { RetentionClock } from '../../src/entity-engine/deduplication/retention-clock.ts';

const hashes = (prefix: string): string[] => Array.from({ length: 5_000 }, (_, at) => shortHash(prefix + at));

function fill(freeBytes: number) {
  const clock = { earliestMs: () => 0 } as RetentionClock;
  const filterBudget = { freeBytes };
  const windows = new KeyWindows({ clock, filterBudget }, []);
  for (const [at, hash] of hashes('old').entries()) windows.add(1 + (at % 2), hash);
  const count = (prefix: string): number => hashes(prefix).filter((hash) => windows.mayHave(hash)).length;
  return { windows, clock, filterBudget, count };
}

test('the filters recognize 99% of new keys, and return their memory when they expire or are released', () => {
  const { windows, clock, filterBudget, count } = fill(20_000);
  expect(count('old')).toBe(5_000);
  expect(count('new')).toBeLessThan(50);
  const usedBytes = 20_000 - filterBudget.freeBytes;
  clock.earliestMs = () => 1;
  expect([windows.list(), filterBudget.freeBytes]).toEqual([[2], 20_000 - usedBytes / 2]);
  windows.release();
  for (const hash of hashes('late')) windows.add(3, hash);
  windows.release();
  expect([filterBudget.freeBytes, count('late')]).toEqual([20_000, 5_000]);
});

test('filters that have used up their memory still miss no key', () => {
  const { filterBudget, count } = fill(512);
  expect([filterBudget.freeBytes, count('old')]).toEqual([0, 5_000]);
});

test('a lookup of several keys reads only those that a filter may have', async () => {
  const { windows } = fill(20_000);
  const names = new ItemNames('till/x', replyGeneration);
  const [first, second] = [Uint8Array.of(1), Uint8Array.of(2)];
  const get = vi
    .fn<StateItems['get']>()
    .mockResolvedValue([first, ...Array<undefined>(6).fill(undefined), second]);
  const items = { get, range: vi.fn(), clear: vi.fn() };
  const wanted = ['new0', 'old0', 'new1', 'old1'].map(shortHash);
  expect(await windows.read(items, names, wanted)).toEqual([[], [first], [], [second]]);
  expect(get.mock.calls.flat(2)).toHaveLength(8);
});

test('a payload has the hash that earlier releases stored', () => {
  expect(shortHash(toSortedJson([{ é: 1, b: [{ y: null, x: '' }], 10: 2, 9: 3 }]))).toBe(
    'NdlfF5SHlFqrNC_mb2Asc2',
  );
});

test('the JSON of a hashed payload includes fields with inherited names', () => {
  const payload: unknown = JSON.parse('{"toString":1,"toJSON":2,"__proto__":{"b":-0,"a":[]}}');
  expect(toSortedJson(payload)).toBe('{"__proto__":{"a":[],"b":0},"toJSON":2,"toString":1}');
});

test('a filter misses no key while it grows from a list into layers', () => {
  const clock = { earliestMs: () => 0 } as RetentionClock;
  const windows = new KeyWindows({ clock, filterBudget: { freeBytes: 0 } }, []);
  const added = hashes('few').slice(0, 40);
  for (const [at, hash] of added.entries()) {
    windows.add(1, hash);
    expect(added.slice(0, at + 1).every((one) => windows.mayHave(one))).toBe(true);
  }
});
