import { expect, test } from 'vitest';
import { seeds } from '../../../packages/testkit/test/seeds.ts';
import { simulateContainment } from '../src/containment/simulate.ts';

test.each(seeds({ first: 1, count: 24 }))(
  'a troublemaker harms no healthy user, and everything recovers within a minute, with seed %i',
  async (seed) => {
    const { failure, counts } = await simulateContainment({ simulation: 'containment', seed });
    expect(failure).toBeUndefined();
    expect(counts?.['healthy operations that succeeded']).toBeGreaterThan(500);
  },
);
