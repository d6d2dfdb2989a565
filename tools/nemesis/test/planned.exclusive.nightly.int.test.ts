// Small runs of `pnpm nemesis --planned`, at a rate that leaves the machine mostly idle.
import { expect, test } from 'vitest';
import { hasPostgres } from '../../../packages/postgres/test/server.int.ts';
import { nemesis, timeoutMs } from './command.int.ts';

const small = '--planned --entities 300 --rate 10';

test.for(['raft --disk', 'postgres --operations add-node,remove-node,backup,export'])(
  'planned operations fail no call, and the run leaves no files: %s',
  // Slow cores count as busy even at this rate, so each of about 20 restarts may wait 20 seconds for the warm-up.
  { timeout: timeoutMs + 400_000 },
  async (args, context) => {
    context.skip(args.startsWith('postgres') && !hasPostgres);
    const { status, output, keptFiles } = await nemesis(`${args} ${small}`, context);
    expect({ status, keptFiles }, output).toEqual({ status: 0, keptFiles: [] });
  },
);

test('a planned run fails if a node freezes, and keeps the logs', { timeout: timeoutMs }, async (context) => {
  const { status, output, keptFiles } = await nemesis(
    `raft ${small} --operations baseline --sabotage`,
    context,
  );
  expect(output.match(/(?<=VIOLATION )\S+/g), output).toEqual(['failed-call', 'lost-lease']);
  expect(keptFiles).toContainEqual(expect.stringContaining('node-1.log'));
  expect(status).toBe(1);
});
