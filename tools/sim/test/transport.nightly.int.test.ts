import { expect, test } from 'vitest';
import { sim, timeoutMs } from './command.int.ts';

test(
  'the cluster guarantees hold over a basic transport that loses, duplicates and reorders packets',
  () => {
    const { status, stdout } = sim('cluster', '--transport', 'basic', '--seeds', '4', '--first-seed', '2');
    expect(stdout).toMatch(/^4 seeds, 0 failed\./m);
    expect(status).toBe(0);
  },
  timeoutMs,
);
