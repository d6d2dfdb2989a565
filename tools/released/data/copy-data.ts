// Copies the data of running nodes. The copy is what a crash would leave.

import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { StoredData } from './fixture.ts';
import type { Backend } from './nodes.ts';

/** Returns the files of a directory in base64. Lock files are left out, because they name a process of this machine. */
function readFiles(dir: string): Record<string, string> {
  const paths = readdirSync(dir, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && !/lock|owner/i.test(entry.name))
    .map((entry) => join(entry.parentPath, entry.name));
  return Object.fromEntries(paths.map((path) => [relative(dir, path), readFileSync(path, 'base64')]));
}

/** Returns plain SQL without the commands that only `psql` understands. */
const dump = (connectionString: string): string =>
  execFileSync('pg_dump', ['--inserts', '--no-owner', '--no-privileges', connectionString], {
    encoding: 'utf8',
    maxBuffer: Infinity,
  }).replaceAll(/^\\(un)?restrict .*$/gm, '');

/** The log names the server by the directory of its socket. The replacement has the same length, so the entries stay valid. */
function withoutSocketDir(sql: string, connectionString: string): string {
  const dir = new URL(connectionString).searchParams.get('host') ?? '';
  const hex = (text: string): string => Buffer.from(text).toString('hex');
  return sql.replaceAll(hex(dir), hex('/var/run/postgresql'.padEnd(dir.length, '/').slice(0, dir.length)));
}

export async function copyData(backend: Backend, location: string): Promise<StoredData> {
  // Background writes must finish first.
  await sleep(1_000);
  return backend === 'postgres'
    ? { sql: withoutSocketDir(dump(location), location) }
    : { files: readFiles(location) };
}
