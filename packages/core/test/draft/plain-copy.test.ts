import { expect, test } from 'vitest';
import { Draft } from '../../src/draft/draft.ts';
import { plainCopy, withoutDrafts } from '../../src/draft/plain-copy.ts';
import { objectsIn } from './random-transactions.ts';

const create = () => ({
  lines: [{ qty: 1 }],
  byDate: new Map([[new Date(1), new Set([new Uint8Array(1)])]]),
});

function open() {
  const base = create();
  const draft = new Draft(base);
  return { base, draft, state: draft.state as typeof base };
}

test.each([plainCopy, withoutDrafts])(
  '%o copies the current content, and shares nothing with the state',
  (copyOf) => {
    const { base, draft, state } = open();
    const line = { qty: 2 };
    state.lines.push(line);
    const copy = copyOf({ state });
    draft.seal();
    expect(structuredClone(copy)).toEqual({ state: { ...create(), lines: [{ qty: 1 }, { qty: 2 }] } });
    const shared = new Set([line, ...objectsIn(base)]);
    expect(objectsIn(copy).filter((one) => shared.has(one))).toEqual([]);
    expect(copyOf({ state })).toEqual(copy);
  },
);

test.each([plainCopy, withoutDrafts])('%o keeps a cycle of any length', (copyOf) => {
  interface Link {
    next?: Link;
    lines?: unknown;
  }
  const first: Link = { lines: open().state.lines };
  first.next = Array.from({ length: 50_000 }).reduce<Link>((next) => ({ next }), first);
  const copy = copyOf(first);
  let link = copy;
  for (let step = 0; step <= 50_000; step += 1) link = link.next!;
  expect([link === copy, link === first]).toEqual([true, false]);
});

test('plainCopy passes anything but plain data by reference', () => {
  const values = [new URL('https://example.com'), new Error('failed'), () => {}, Symbol('a'), null];
  plainCopy(values).forEach((copy, at) => expect(copy).toBe(values[at]));
});

test('withoutDrafts copies only what leads to a draft', () => {
  const untouched = create();
  expect(withoutDrafts(untouched)).toBe(untouched);
  const { state } = open();
  const copy = withoutDrafts({ untouched, inner: new Map([[1, new Set([state.lines])]]) });
  expect(copy.untouched).toBe(untouched);
  expect(structuredClone(copy.inner)).toEqual(new Map([[1, new Set([[{ qty: 1 }]])]]));
});
