// Short runs of `pnpm nemesis`, which mostly wait.
import { expect, test } from 'vitest';
import { hasPostgres } from '../../../packages/postgres/test/server.int.ts';
import { nemesis, timeoutMs } from './command.int.ts';

test(
  'a cluster on Raft keeps its guarantees under faults, and the run leaves no files',
  async (context) => {
    const args = 'raft --seconds 20 --seed 1 --faults kill,pause,isolate,overload';
    const { status, output, keptFiles } = await nemesis(args, context);
    expect({ status, keptFiles }, output).toEqual({ status: 0, keptFiles: [] });
  },
  timeoutMs,
);

test.skipIf(!hasPostgres)(
  'a cluster on PostgreSQL keeps its guarantees under faults, and the run leaves no files',
  async (context) => {
    const args = 'postgres --seconds 20 --seed 1 --lease-ms 3000 --faults kill,isolate,failover';
    const { status, output, keptFiles } = await nemesis(args, context);
    expect({ status, keptFiles }, output).toEqual({ status: 0, keptFiles: [] });
  },
  timeoutMs,
);

test('a run fails if a node exits by itself', async (context) => {
  const { status, output } = await nemesis('raft --lease-ms 0', context);
  expect(output).toContain('VIOLATION crash');
  expect(status).toBe(1);
});

test('a fault that does not apply is a usage error', async (context) => {
  const { status, output, keptFiles } = await nemesis('raft --faults failover', context);
  expect(output).toContain('no fault "failover"');
  expect({ status, keptFiles }).toEqual({ status: 2, keptFiles: [] });
});
