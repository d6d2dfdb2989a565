import { test } from 'vitest';
import { runPlannedOperations } from './planned-operations.ts';

const seeds = Array.from({ length: 10 }, (_, number) => number + 2);

test.each(seeds)('planned operations fail no call, with replicas on disk (seed %i)', (seed) =>
  runPlannedOperations(true, seed),
);
test.each(seeds)('planned operations fail no call, with replicas in memory (seed %i)', (seed) =>
  runPlannedOperations(false, seed),
);
