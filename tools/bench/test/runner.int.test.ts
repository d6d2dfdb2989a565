import { expect, test } from 'vitest';
import { run, type RunOptions } from '../src/runner.ts';
import type { Section, Workload } from '../src/section.ts';
import { table } from '../src/table.ts';

async function measure(workload: Partial<Workload>, options?: Partial<RunOptions>) {
  const { name = 'calls' } = workload;
  const rate = { key: 'perSecond', label: 'calls', unit: '1/s', scale: 1, better: 'more' } as const;
  const section: Section = {
    title: 'Fakes',
    process: new URL('fake-contender.mjs', import.meta.url),
    columns: [
      { name: 'ours', role: 'ours', contender: 'ours', shapes: 'one' },
      { name: 'Other', role: 'peer', contender: 'other', shapes: 'one' },
    ],
    workloads: [{ name, measures: [rate], ...workload }],
    comparisons: [],
  };
  const scores = await run(
    section,
    { rounds: 7, roundMs: 1, warmUpMs: 10, warmUpMaxMs: 200, ...options },
    () => {},
  );
  return { first: scores.get(name)?.get('ours')?.samples[0], printed: table(section, scores, 7) };
}

test("only a workload with a long warm-up runs without V8's memory reducer", async () => {
  expect((await measure({ warmUpOperations: 1 })).first).toMatchObject({ memoryReducer: 0 });
  expect((await measure({})).first).toMatchObject({ memoryReducer: 1 });
});

test('a warm-up takes as many rounds as its operations need, and one more', async () => {
  const { first, printed } = await measure({ warmUpOperations: 120 });
  expect(first).toMatchObject({ round: 14 });
  expect(printed).not.toContain('cut short');
});

test.each([
  [{ warmUpOperations: 500 }, '200 of 500'],
  [{ name: 'ownWarmUp' }, '3 of 8'],
])('the results of %j say that the warm-up was cut short', async (workload, counts) => {
  const { printed } = await measure(workload);
  expect(printed).toContain(`Warm-ups that were cut short:\n- ours, calls: ${counts} operations`);
});

test('without a warm-up, the first round counts', async () => {
  expect((await measure({}, { warmUpMs: 0 })).first).toMatchObject({ round: 1 });
});

test('the ratio to the best peer has the name of that peer and an interval', async () => {
  expect((await measure({})).printed).toContain('Other: 1.00 [1.00–1.00]');
});
