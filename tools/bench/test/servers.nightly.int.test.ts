import { chmodSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Database } from '../src/postgres/database.ts';
import { startServer } from '../src/server-process.ts';

const finder = new URL('../../servers/postgres.mjs', import.meta.url).href;
const { findPostgres } = (await import(finder)) as { findPostgres: () => { folder?: string } };
const hasPostgres = findPostgres().folder !== undefined;

/** Returns a directory whose path is too long for a Unix socket. */
function longDir(): string {
  const parent = mkdtempSync(join(tmpdir(), 'bench-'));
  onTestFinished(() => rmSync(parent, { recursive: true }));
  chmodSync(parent, 0o755);
  const dir = join(parent, 'x'.repeat(110));
  mkdirSync(dir);
  return dir;
}

test.runIf(hasPostgres)('PostgreSQL starts in a directory with a long path', async () => {
  const database = await Database.start(longDir());
  onTestFinished(() => database.stop());
  expect(await database.isEmpty('pg_class')).toBe(false);
});

test.runIf(hasPostgres)('a PostgreSQL server that fails to start reports its log', async () => {
  const dir = longDir();
  vi.stubEnv('TMPDIR', dir);
  onTestFinished(() => void vi.unstubAllEnvs());
  await expect(Database.start(dir)).rejects.toThrow(/socket path .* is too long/);
});

test('any other server that fails to start reports its log', async () => {
  const args = ['-e', 'console.error("the port is taken"); process.exit(3)'];
  const starting = startServer(
    { program: process.execPath, args, logFile: join(longDir(), 'log') },
    () => false,
  );
  await expect(starting).rejects.toThrow('failed to start. It exited with 3.\nthe port is taken');
});
