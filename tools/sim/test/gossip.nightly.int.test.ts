// Runs the gossip simulation through its command, with small groups under faults.
import { expect, test } from 'vitest';
import { sim, timeoutMs } from './command.int.ts';

test(
  'the gossip guarantees hold in small groups under faults',
  () => {
    const { status, stdout } = sim('gossip', '--seeds', '1', '--first-seed', '100');
    expect(stdout).toMatch(/^1 seeds, 0 failed\./m);
    expect(status).toBe(0);
  },
  timeoutMs,
);
