import { expect, test } from 'vitest';
import { sim, timeoutMs } from './command.int.ts';

test(
  'the cluster guarantees hold on replicas on disk, and the replicas stay identical',
  () => {
    const { status, stdout } = sim('cluster', '--disk', '--seeds', '8');
    expect(stdout).toMatch(/^8 seeds, 0 failed\./m);
    expect(status).toBe(0);
  },
  timeoutMs,
);
