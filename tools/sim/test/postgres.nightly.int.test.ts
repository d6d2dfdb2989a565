// Runs the PostgreSQL simulation through its command, against a real server with faults.
import { test } from 'vitest';
import { hasPostgres } from '../../../packages/postgres/test/server.int.ts';
import { expectSeedsToPass, timeoutMs } from './command.int.ts';

test.skipIf(!hasPostgres)(
  'the guarantees of a cluster on PostgreSQL hold despite server faults',
  () => expectSeedsToPass({ first: 100, count: 2 }, 'postgres'),
  timeoutMs,
);
