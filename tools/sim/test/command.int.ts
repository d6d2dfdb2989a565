// Runs the built `pnpm sim` command as a child process.
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { expect } from 'vitest';
import { tonightsShare } from '../../../packages/testkit/test/rotation.mjs';

const main = fileURLToPath(new URL('../dist/main.js', import.meta.url));

/** Ends a command that hangs. Vitest can't interrupt a synchronous test, so its own timeout must not be shorter. */
export const timeoutMs = 20 * 60_000;

/** Features of the ledger simulation that are newer than its pinned seeds, and would change what those seeds do. */
export const newerLedgerFeatures = 'waves,outages,interceptors,job-queues,registers,blackouts,little-memory';

interface CommandResult {
  readonly status: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

export function sim(...args: readonly string[]): CommandResult {
  const { status, stdout, stderr } = spawnSync(process.execPath, [main, ...args], {
    encoding: 'utf8',
    timeout: timeoutMs,
  });
  return { status, stdout, stderr };
}

/** Runs a simulation with tonight's share of a range of seeds, each of which must pass. */
export function expectSeedsToPass(range: { first: number; count: number }, ...args: readonly string[]): void {
  const seeds = tonightsShare(Array.from({ length: range.count }, (_, index) => range.first + index));
  const { status, stdout } = sim(...args, '--first-seed', `${seeds[0]}`, '--seeds', `${seeds.length}`);
  expect(stdout).toMatch(new RegExp(`^${seeds.length} seeds, 0 failed\\.`, 'm'));
  expect(status).toBe(0);
}
