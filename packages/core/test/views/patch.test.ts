import { applyPatch, fromWire, type Patch, PatchSource, toWire } from '@actor/core/internal';
import { diff } from '../../src/values/patch-diff.ts';
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';

const text = JSON.stringify;
const overWire = (patch: Patch): Patch => JSON.parse(text(patch)) as Patch;

// Few distinct keys and leaves make two random values similar, so that patches reach into them.
const keys = fc.constantFrom(
  'a',
  'b',
  'c',
  '0',
  '1',
  '',
  '__proto__',
  'constructor',
  'length',
  '$date',
  '$object',
);
const longText = fc.constantFrom('', 'a', 'ab', '😀', '\ud83d').map((end) => 'x'.repeat(32) + end);
const leaves = fc.oneof(
  fc.constantFrom(null, undefined, true, 0, 1, Number.NaN, 7n, 'a', new Date(0), Uint8Array.of(1)),
  longText,
);
const { value: values } = fc.letrec<{ value: unknown }>((tie) => ({
  value: fc.oneof(
    { maxDepth: 3 },
    leaves,
    fc.array(tie('value'), { maxLength: 5 }),
    fc.array(fc.tuple(keys, tie('value')), { maxLength: 4 }).map((entries) => Object.fromEntries(entries)),
    fc.array(fc.tuple(keys, tie('value')), { maxLength: 2 }).map((entries) => new Map(entries)),
  ),
}));
const lists = fc.array(fc.oneof(fc.nat(20), fc.record({ id: fc.nat(20), isDone: fc.boolean() })), {
  maxLength: 400,
  size: 'max',
});

describe.each([
  ['any two values', values, 1_500],
  ['two long lists', lists, 100],
] as const)('for %s', (_, arbitrary: fc.Arbitrary<unknown>, numRuns) => {
  test('a patch leads from one to the other, encoded or decoded, and changes neither', () => {
    fc.assert(
      fc.property(arbitrary, arbitrary, (first, second) => {
        const [before, after] = [toWire(first), toWire(second)];
        const [beforeText, afterText] = [text(before), text(after)];
        const patch = diff(before, after);
        expect(text(applyPatch(before, patch))).toBe(afterText);
        const decoded = fromWire(before);
        expect(text(toWire(applyPatch(decoded, fromWire(overWire(patch)) as Patch)))).toBe(afterText);
        expect([text(before), text(toWire(decoded)), text(after)]).toEqual([
          beforeText,
          beforeText,
          afterText,
        ]);
        expect(patch.length === 0).toBe(beforeText === afterText);
      }),
      { numRuns },
    );
  });
});

test('a reader at any earlier value gets a patch to the newest', () => {
  fc.assert(
    fc.property(fc.array(values, { minLength: 1, maxLength: 5 }), (history) => {
      const source = new PatchSource();
      const bases: unknown[] = [undefined];
      for (const value of history) {
        source.replace(toWire(value));
        for (const base of bases)
          expect(text(applyPatch(base, JSON.parse(source.patchTextFrom(base)) as Patch))).toBe(
            text(toWire(value)),
          );
        expect(source.valueText()).toBe(text(toWire(value)));
        bases.push(source.value);
      }
    }),
    { numRuns: 300 },
  );
});

test('__proto__ and constructor are plain keys', () => {
  const patched = applyPatch({}, [
    [['__proto__', 'isAdmin'], true],
    [['constructor', 'prototype', 'isAdmin'], true],
  ]) as object;
  expect(text(patched)).toBe('{"__proto__":{"isAdmin":true},"constructor":{"prototype":{"isAdmin":true}}}');
  expect(['isAdmin' in patched, 'isAdmin' in {}]).toEqual([false, false]);
});

describe('the size of a patch', () => {
  const rows = (from: number, to: number) =>
    Array.from({ length: to - from }, (_, at) => ({ id: from + at, text: 'row' }));

  test('a sliding window takes two splices, and its other items keep their identity', () => {
    const before = rows(0, 50);
    const patch = diff(before, rows(1, 51));
    expect(patch).toEqual([
      [[], 0, 1, []],
      [[], 49, 0, rows(50, 51)],
    ]);
    expect((applyPatch(before, patch) as unknown[])[0]).toBe(before[1]);
  });

  test('a changed field, a removed key and appended text take one operation each', () => {
    const answer = 'word '.repeat(20);
    const before = { rows: rows(0, 50), answer, draft: 1 };
    const after = { rows: rows(0, 50).with(7, { id: 7, text: 'new' }), answer: `${answer}more` };
    expect(diff(before, after)).toEqual([
      [['draft']],
      [['rows', 7, 'text'], 'new'],
      [['answer'], 100, 0, 'more'],
    ]);
  });

  const seats = fc.sample<string>(fc.constantFrom('free', 'sold'), { numRuns: 10_000, seed: 1 });
  const positions = (maxLength: number, below: number) => fc.uniqueArray(fc.nat(below - 1), { maxLength });

  test('each changed cell of a board takes one operation, even if the cells and rows repeat', () => {
    const boardOf = (cells: readonly number[]) =>
      Array.from({ length: 20 }, (_, y) =>
        Array.from({ length: 20 }, (_cell, x) => Number(cells.includes(y * 20 + x))),
      );
    fc.assert(
      fc.property(positions(2, 400), positions(2, 400), (first, second) => {
        const cells = [...first, ...second];
        const changed = cells.filter((cell) => first.includes(cell) !== second.includes(cell));
        const patch = diff(boardOf(first), boardOf(second));
        expect(patch.length).toBeLessThanOrEqual(changed.length);
        if (changed.length <= 2) expect(text(patch).length).toBeLessThan(30);
      }),
    );
  });

  test('a few changes, insertions and removals among repeating items send no more items than that', () => {
    const edit = fc.tuple(fc.nat(990), fc.nat(1), fc.constantFrom([], ['free'], ['sold'], ['held']));
    fc.assert(
      fc.property(fc.array(edit, { maxLength: 10 }), (edits) => {
        const before = seats.slice(0, 1_000);
        const after = edits.reduce((all, [at, count, items]) => all.toSpliced(at, count, ...items), before);
        const patch = diff(before, after);
        expect(text(applyPatch(before, patch))).toBe(text(after));
        expect(patch.length).toBeLessThanOrEqual(edits.length);
        expect(text(patch).match(/free|sold|held/g)?.length ?? 0).toBeLessThanOrEqual(edits.length);
      }),
    );
  });

  test('thousands of scattered changes take one operation each', () => {
    const after = seats.map((seat, at) => (at % 5 === 0 ? 'held' : seat));
    const patch = diff(seats, after);
    expect([patch.length, patch.every((operation) => operation.length === 2)]).toEqual([2_000, true]);
  });

  test('a window that slides far takes two splices', () => {
    expect(diff(rows(0, 3_000), rows(1_000, 4_000))).toEqual([
      [[], 0, 1_000, []],
      [[], 2_000, 0, rows(3_000, 4_000)],
    ]);
  });

  test('the splices of one array are limited', () => {
    const before = rows(0, 10_000);
    expect(
      diff(
        before,
        before.filter(({ id }) => id % 2 === 0),
      ),
    ).toHaveLength(65);
  });

  test('a long range of changed items ends with one splice', () => {
    const before = Array.from({ length: 5_000 }, (_, index) => index);
    const after = before.map((number) => number + 0.5);
    const patch = diff(before, after);
    expect(patch.length).toBe(1_025);
    expect(applyPatch(before, patch)).toEqual(after);
  });

  test('the whole value is sent if it is shorter than the patch', () => {
    const source = new PatchSource();
    source.replace(Array.from({ length: 500 }, () => 0));
    const base = source.value;
    source.replace(Array.from({ length: 500 }, () => 1));
    expect(source.patchTextFrom(base)).toBe(source.patchTextFrom(undefined));
  });
});
