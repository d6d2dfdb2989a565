// Clusters on a real PostgreSQL under faults, by the command that a person calls.
// @module-tag long
import { expect, test } from 'vitest';
import { hasPostgres } from '../../../packages/postgres/test/server.int.ts';
import { sim } from './command.int.ts';

test.skipIf(!hasPostgres)(
  'a cluster on PostgreSQL keeps its promises, whatever happens to the server',
  () => {
    const { status, stdout } = sim('postgres', '--seeds', '2', '--first-seed', '100');
    expect(stdout).toMatch(/^2 seeds, 0 failed\./m);
    expect(status).toBe(0);
  },
  300_000,
);
