import { expect, test } from 'vitest';
import { compareCodePoints, firstOf, SortedList } from '../../src/storage/sorted-list.ts';
import { RandomStream } from '../../src/testkit/index.ts';

const ascending = (a: number, b: number): number => a - b;

test('a sorted list agrees with a sorted array while it grows and shrinks', () => {
  const random = new RandomStream('sorted');
  const [list, model] = [new SortedList(ascending), new Set<number>()];
  for (const share of [0.9, 0.5, 0.02, 0.9, 0]) {
    for (let step = 0; step < 12_000; step += 1) {
      const [item, isWanted] = [share === 0 ? step : random.below(4_000), random.chance(share)];
      if (isWanted === model.has(item)) continue;
      for (const set of [list, model]) set[isWanted ? 'add' : 'delete'](item);
    }
    const all = [...model].toSorted(ascending);
    expect(list.size).toBe(all.length);
    for (const point of [-1, random.below(4_000), 4_000]) {
      const isBefore = (item: number): boolean => item < point;
      const count = all.filter(isBefore).length;
      expect(list.countBefore(isBefore)).toBe(count);
      expect([...list.from(isBefore)]).toEqual(all.slice(count));
      expect([...list.from(isBefore, true)]).toEqual(all.slice(0, count).toReversed());
    }
  }
});

test('firstOf reads one item ahead in each source, and closes them all', () => {
  const counts = { read: 0, closed: 0 };
  function* source(start: number): Iterable<number> {
    try {
      for (let item = start; ; item += 100) {
        counts.read += 1;
        yield item;
      }
    } finally {
      counts.closed += 1;
    }
  }
  const sources = Array.from({ length: 100 }, (_, start) => source(start));
  expect(firstOf(sources, ascending, 250)).toEqual(Array.from({ length: 250 }, (_, item) => item));
  expect(counts).toEqual({ read: 350, closed: 100 });
});

test('firstOf merges sorted sources without reading them to the end', () => {
  function* endless(start: number): Iterable<number> {
    for (let item = start; ; item += 10) yield item;
  }
  expect(firstOf([7, 3, 25, 1, 4].map(endless), ascending, 5)).toEqual([1, 3, 4, 7, 11]);
  expect(firstOf([endless(1)], ascending, 0)).toEqual([]);
});

test('compareCodePoints orders strings by code point, including those with lone surrogates', () => {
  const ordered = ['', 'a', 'ab', '\ud800', '\ud800a', '\ud800\ue000', '\ue000', '\u{10000}', '\u{10001}'];
  for (const [at, a] of ordered.entries())
    expect(ordered.map((b) => Math.sign(compareCodePoints(b, a)))).toEqual(
      ordered.map((_, to) => Math.sign(to - at)),
    );
});
