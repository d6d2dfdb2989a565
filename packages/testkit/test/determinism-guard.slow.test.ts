import { expect, test } from 'vitest';
import { mixedWorkload } from '../src/plugin/index.ts';
import { simulate, type SimulateOptions } from '../src/index.ts';

const config = { discoveryIntervalMs: 500, heartbeatIntervalMs: 100 };
const base = { seed: 1, nodes: 2, durationMs: 16_000, faults: [], config } satisfies Partial<SimulateOptions>;

test('the determinism guard does not change the trace hash of a run', async () => {
  const { traceHash } = await simulate({ ...base, seed: 3 });
  const watched = await simulate({ ...base, seed: 3, workload: mixedWorkload() });
  expect(watched.traceHash).toBe(traceHash);
});
