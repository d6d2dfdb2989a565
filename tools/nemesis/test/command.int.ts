// Runs the built `pnpm nemesis` command as a child process, with a temporary directory of its own.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { TestContext } from 'vitest';

const main = fileURLToPath(new URL('../dist/main.js', import.meta.url));

/** Above the limits of the command itself, whose report says more than a timeout of the test. */
export const timeoutMs = 600_000;

interface CommandResult {
  readonly status: number | null;
  readonly output: string;
  /** The files and folders that the run left behind. */
  readonly keptFiles: readonly string[];
}

/** Retains the run's files if the test fails. */
export async function nemesis(args: string, { onTestFinished }: TestContext): Promise<CommandResult> {
  const dir = mkdtempSync(join(tmpdir(), 'run-'));
  // PostgreSQL may run as another user.
  chmodSync(dir, 0o755);
  const child = spawn(process.execPath, [main, ...args.split(' ')], { env: { ...process.env, TMPDIR: dir } });
  onTestFinished(({ task }) => {
    child.kill();
    if (task.result?.state !== 'fail') rmSync(dir, { recursive: true });
  });
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (bytes) => (output += bytes));
  await once(child, 'close');
  return {
    status: child.exitCode,
    output,
    keptFiles: readdirSync(dir, { recursive: true, encoding: 'utf8' }),
  };
}
