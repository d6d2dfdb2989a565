import { test } from 'vitest';
import { seeds } from '../../../testkit/test/seeds.ts';
import { runPlannedOperations } from './planned-operations.ts';

const range = { first: 2, count: 10 };

test.each(seeds(range))('planned operations fail no call, with replicas on disk (seed %i)', (seed) =>
  runPlannedOperations(true, seed),
);
test.each(seeds(range))('planned operations fail no call, with replicas in memory (seed %i)', (seed) =>
  runPlannedOperations(false, seed),
);
