import type { FaultSchedule } from '@actor/core/testkit';
import { describe, expect, test } from 'vitest';
import { simulate } from '../src/index.ts';
const config = { discoveryIntervalMs: 500, heartbeatIntervalMs: 100 };

describe('simulate', () => {
  test('the same seed reproduces a run, also with its fault schedule loaded from JSON', async () => {
    const options = { seed: 4, nodes: 3, durationMs: 16_000, config };
    const first = await simulate(options);
    const second = await simulate(options);
    const third = await simulate({
      ...options,
      faults: JSON.parse(JSON.stringify(first.schedule)) as FaultSchedule,
    });
    expect(first.stats.faults).toBeGreaterThan(0);
    expect(second.traceHash).toBe(first.traceHash);
    expect(third.traceHash).toBe(first.traceHash);
    expect((await simulate({ ...options, seed: 5 })).traceHash).not.toBe(first.traceHash);
  });
});
