import { expect, test } from 'vitest';
import { run } from '../src/runner.ts';

test("only a workload with a long warm-up runs without V8's memory reducer", async () => {
  const scores = await run(
    {
      title: 'Flags',
      process: new URL('flag-reporter.mjs', import.meta.url),
      columns: [{ name: 'ours', role: 'ours', contender: 'ours', shapes: 'one' }],
      workloads: [
        { name: 'long', measures: [], warmUpOperations: 1 },
        { name: 'short', measures: [] },
      ],
      comparisons: [],
    },
    { rounds: 1, roundMs: 1, warmUpMs: 1 },
    () => {},
  );
  expect(scores.get('long')?.get('ours')?.samples).toEqual([{ memoryReducer: 0 }]);
  expect(scores.get('short')?.get('ours')?.samples).toEqual([{ memoryReducer: 1 }]);
});
