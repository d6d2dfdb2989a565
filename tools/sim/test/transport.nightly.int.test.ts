import { test } from 'vitest';
import { expectSeedsToPass, timeoutMs } from './command.int.ts';

test(
  'the cluster guarantees hold over a basic transport that loses, duplicates and reorders packets',
  () => expectSeedsToPass({ first: 2, count: 4 }, 'cluster', '--transport', 'basic'),
  timeoutMs,
);
