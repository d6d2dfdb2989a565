// Runs the PostgreSQL simulation through its command, against a real server with faults.
import { expect, test } from 'vitest';
import { hasPostgres } from '../../../packages/postgres/test/server.int.ts';
import { sim, timeoutMs } from './command.int.ts';

test.skipIf(!hasPostgres)(
  'the guarantees of a cluster on PostgreSQL hold despite server faults',
  () => {
    const { status, stdout } = sim('postgres', '--seeds', '2', '--first-seed', '100');
    expect(stdout).toMatch(/^2 seeds, 0 failed\./m);
    expect(status).toBe(0);
  },
  timeoutMs,
);
