// Tests what `pnpm sim lasting` draws, and that its checks can fail.
import { RandomStream } from '@actor/core/testkit';
import { expect, test } from 'vitest';
import { compareWithControls } from '../src/lasting/comparison.ts';
import { drawPlan, isLoad } from '../src/lasting/plan.ts';
import { judge } from '../src/lasting/verdict.ts';

test('a quarter to a third of the seeds draw a load, two nodes or a read-only database', () => {
  const plans = Array.from({ length: 1_000 }, (_, seed) => drawPlan(new RandomStream(seed)));
  const { length } = plans.filter(
    ({ fault, nodes }) => isLoad(fault) || nodes === 2 || fault === 'read-only-database',
  );
  expect(length).toBeGreaterThan(250);
  expect(length).toBeLessThan(333);
});

test.each([
  { nodes: 2, backend: 'memory' },
  { nodes: 2, fault: 'stalled-log' },
  { nodes: 2, backend: 'mixed', deploy: true },
  { fault: 'locked-row', backend: 'disk' },
  { fault: 'broken-peer', deploy: true },
])('the flags %j are rejected', (size) => {
  expect(() => drawPlan(new RandomStream(1), size)).toThrow(TypeError);
});

/** Returns the checks that two nodes break under a fault of 100 s, given the unready ones in each second. */
function judgePair(fault: string, unreadyAt: (second: number) => readonly string[]): readonly string[] {
  const names = ['n0', 'n1'];
  const samples = Array.from({ length: 100 }, (_, second) => ({
    atMs: second * 1_000,
    nodes: names.map((name) => ({ name, live: true, ready: !unreadyAt(second).includes(name), reasons: [] })),
  }));
  return judge({
    plan: drawPlan(new RandomStream(1), { nodes: 2, fault, victim: 'control-leader' }),
    fault: { ends: names.map((name) => ({ name })), hiccups: undefined },
    ...{ startMs: 0, faultMs: 100_000, samples, calls: [], lockAborts: [] },
  }).map(({ check }) => check);
}

test('of two nodes with a broken link, exactly one must give up, and stay away', () => {
  expect(judgePair('broken-peer', (second) => (second < 20 ? [] : ['n1']))).toEqual([]);
  expect(judgePair('broken-peer', () => [])).toEqual(['exactly one gives up']);
  expect(judgePair('broken-peer', () => ['n0', 'n1'])).toContain('exactly one gives up');
  expect(judgePair('broken-peer', (second) => [second < 50 ? 'n0' : 'n1'])).toEqual([
    'a broken node stays away',
  ]);
});

test('one of two nodes must not return while it has no database', () => {
  expect(judgePair('broken-database', (second) => (second === 50 ? [] : ['n0']))).toEqual([
    'a broken node stays away',
  ]);
});

/** Returns 240 calls, of which those from `from` to `to` are harmed. */
const callsWith = (from: number, to: number, harm: object = { error: { code: 'code', message: '' } }) =>
  Array.from({ length: 240 }, (_, at) => ({ tookMs: 10, ...(at >= from && at < to && harm) }));

test.each([
  { name: 'fail only with the protection', calls: callsWith(0, 80), controls: [], isWorse: true },
  {
    name: 'are slow only with the protection',
    calls: callsWith(0, 80, { tookMs: 3_000 }),
    controls: [],
    isWorse: true,
  },
  { name: 'fail in one burst', calls: callsWith(0, 30), controls: [], isWorse: false },
  {
    name: 'fail at other times without it',
    calls: callsWith(0, 80),
    controls: [callsWith(100, 160)],
    isWorse: false,
  },
  {
    name: 'fail in one of the control runs too',
    calls: callsWith(0, 80),
    controls: [callsWith(0, 0), callsWith(0, 80)],
    isWorse: false,
  },
])('whether calls that $name fare worse is $isWorse', async ({ calls, controls, isWorse }) => {
  const problems = await compareWithControls(calls, async (number) => controls[number] ?? callsWith(0, 0));
  expect(problems).toHaveLength(isWorse ? 1 : 0);
});
