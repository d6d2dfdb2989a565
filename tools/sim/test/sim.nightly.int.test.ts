// Runs `pnpm sim` as a child process, and checks its exit code and output.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { sim } from './command.int.ts';

describe('pnpm sim cluster', () => {
  test('--tickets checks queries and reminders against the saved state, and a passing run prints its speed', () => {
    const { status, stdout } = sim('cluster', '--tickets', '--seeds', '1', '--mode', 'raft', '--nodes', '2');
    expect(stdout).toMatch(/^1 seeds, 0 failed\. .* seeds\/s, .* virtual seconds per second/m);
    expect(status).toBe(0);
  });

  test('--transfers checks that every transfer is credited or refunded once', () => {
    const { status, stdout } = sim('cluster', '--transfers', '--seeds', '1', '--mode', 'alone');
    expect(stdout).toMatch(/^ +[1-9]\d* refunds$/m);
    expect(stdout).toMatch(/^1 seeds, 0 failed\./m);
    expect(status).toBe(0);
  });

  test('--transfers passes with calls that share writes, and repeated reliable asks', () => {
    const { status, stdout } = sim('cluster', '--transfers', '--seeds', '1', '--first-seed', '2');
    expect(stdout).toMatch(/^ +[1-9]\d* debits that shared a write$/m);
    expect(stdout).toMatch(/^ +[1-9]\d* repeated replies on another node$/m);
    expect(stdout).toMatch(/^1 seeds, 0 failed\./m);
    expect(status).toBe(0);
  });

  test('a failing run prints the reason and exits with code 1', () => {
    const folder = mkdtempSync(join(tmpdir(), 'sim-'));
    try {
      const file = join(folder, 'run.json');
      const schedule = { faults: [{ kind: 'crash', atMs: 5_000, forMs: 1, node: 'node-9' }] };
      writeFileSync(file, JSON.stringify({ simulation: 'cluster', seed: 8, size: { nodes: 3 }, schedule }));
      const { status, stdout } = sim('replay', file);
      expect(stdout).toMatch(/"node-9", which is not a node of this run/);
      expect(status).toBe(1);
    } finally {
      rmSync(folder, { recursive: true });
    }
  });

  test('the fetch client runs under faults, and some of its calls end with the outcome none', () => {
    const { status, stdout } = sim('cluster', '--calls', '--seeds', '1', '--nodes', '3');
    expect(stdout).toMatch(/^ +\d+ calls that end with none$/m);
    expect(stdout).toMatch(/^1 seeds, 0 failed\./m);
    expect(status).toBe(0);
  });

  test.each([[['paxos']], [['cluster', '--seeds', 'many']]])(
    'the invalid arguments %j print the usage and exit with code 2',
    (args) => {
      const { status, stderr } = sim(...args);
      expect(stderr).toContain('pnpm sim cluster');
      expect(status).toBe(2);
    },
  );
});
