import { expect, test } from 'vitest';
import { simulateLasting } from '../src/lasting/simulate.ts';

/** Defines a test of the guarantee for half-broken nodes for each case. */
export function testReadyNodesServe(cases: readonly Record<'backend' | 'fault' | 'victim', string>[]): void {
  test.each(cases)(
    'ready nodes serve during the fault $fault on $victim with the backend $backend',
    async (choices) => {
      const size = { ...choices, nodes: 3, faultsMs: 45_000 };
      const { failure, counts } = await simulateLasting({ simulation: 'lasting', seed: 1, size });
      expect(failure).toBeUndefined();
      expect(counts?.['acknowledged calls']).toBeGreaterThan(100);
    },
  );
}
