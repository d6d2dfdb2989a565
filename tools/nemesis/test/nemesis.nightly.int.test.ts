// Runs of `pnpm nemesis` with replaced disks, and with deploys from a release.
import { expect, test } from 'vitest';
import { hasPostgres } from '../../../packages/postgres/test/server.int.ts';
import { latestRelease } from '../src/options.ts';
import { nemesis, timeoutMs } from './command.int.ts';

const deploys = ['raft --disk', 'postgres'].map(
  (backend) => `${backend} --minutes 1 --release ${latestRelease()}`,
);

test
  .skipIf(!hasPostgres)
  .for([
    'raft --minutes 1 --rate 100 --external-store --faults wipe,replace,database-restart,disk-full,drop-connections',
    'raft --minutes 1 --disk --faults kill-snapshot-receiver,kill-snapshot-senders,kill-all,disk-full',
    ...deploys,
  ])('pnpm nemesis %s finds no violation', { timeout: timeoutMs }, async (args, context) => {
  const { status, output } = await nemesis(args, context);
  expect(status, output).toBe(0);
});

test(
  'a run fails and keeps its history if the nodes acknowledge unstored adds',
  async (context) => {
    const { status, output, keptFiles } = await nemesis('raft --seconds 0 --seed 1 --sabotage', context);
    expect(output).toContain('VIOLATION lost');
    expect(status).toBe(1);
    expect(keptFiles.join()).toMatch(/history\.jsonl.*node-1\.log/);
  },
  timeoutMs,
);
