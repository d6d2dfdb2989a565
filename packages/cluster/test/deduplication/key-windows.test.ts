import { shortHash, toSortedJson } from '@actor/core/internal';
import { expect, test } from 'vitest';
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

test('a payload has the hash that earlier releases stored', () => {
  expect(shortHash(toSortedJson([{ é: 1, b: [{ y: null, x: '' }], 10: 2, 9: 3 }]))).toBe(
    'NdlfF5SHlFqrNC_mb2Asc2',
  );
});

test('the JSON of a hashed payload includes fields with inherited names', () => {
  const payload: unknown = JSON.parse('{"toString":1,"toJSON":2,"__proto__":{"b":-0,"a":[]}}');
  expect(toSortedJson(payload)).toBe('{"__proto__":{"a":[],"b":0},"toJSON":2,"toString":1}');
});
