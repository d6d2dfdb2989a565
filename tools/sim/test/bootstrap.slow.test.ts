import { expect, test } from 'vitest';
import { seeds } from '../../../packages/testkit/test/seeds.ts';
import { simulateBootstrap } from '../src/bootstrap/simulate.ts';

test.each(seeds({ first: 1, count: 60, always: 1 }))(
  'a safe configuration forms one cluster, and any other reports its split, with seed %i',
  async (seed) => {
    expect((await simulateBootstrap({ simulation: 'bootstrap', seed })).failure).toBeUndefined();
  },
);
