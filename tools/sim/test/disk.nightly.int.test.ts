import { test } from 'vitest';
import { expectSeedsToPass, timeoutMs } from './command.int.ts';

test(
  'the cluster guarantees hold on replicas on disk, and the replicas stay identical',
  () => expectSeedsToPass({ first: 1, count: 8 }, 'cluster', '--disk'),
  timeoutMs,
);
