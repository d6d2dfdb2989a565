import { expect, test, vi } from 'vitest';
import type { Change } from '../src/history/history.ts';
import { HeldOutcomes } from '../src/runs/held-outcomes.ts';

const runtime = { monotonicMs: () => 0 };
const log = { warn: vi.fn() };

const done = (name: string, kind: 'step' | 'call' = 'step', value = ''): Change => ({
  is: 'entry',
  entry: { kind, name, is: 'done', atMs: 0, value },
});

test('outcomes are held only up to the first change that they could depend on', () => {
  const held = new HeldOutcomes(runtime);
  held.hold('1', 'here', [done('a'), { is: 'woke' }, done('b'), done('reply', 'call'), done('c')], log);
  expect(held.take('1', 'here').map(({ name }) => name)).toEqual(['a', 'b']);
});

test('outcomes are dropped if their run has continued', () => {
  const held = new HeldOutcomes(runtime);
  held.hold('1', 'here', [done('a')], log);
  expect([held.take('1', 'later'), held.take('1', 'here')]).toEqual([[], []]);
});

test('the oldest outcomes are dropped at the size limit, with one warning', () => {
  const held = new HeldOutcomes(runtime);
  const [ids, large] = [['1', '2', '3', '4'], done('a', 'step', 'x'.repeat(12_000_000))];
  for (const id of ids) held.hold(id, 'here', [large], log);
  expect(ids.map((id) => held.take(id, 'here').length)).toEqual([0, 0, 1, 1]);
  expect(log.warn.mock.calls).toMatchObject([[{ droppedRun: '1' }, expect.any(String)]]);
});
