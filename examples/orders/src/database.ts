// Provides the demo's database: the one in DATABASE_URL, or else a temporary server that stops with the demo.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';

export interface DemoDatabase {
  readonly connectionString: string;
  stop(): Promise<void>;
}

export async function openDatabase(): Promise<DemoDatabase> {
  const { DATABASE_URL: given } = process.env;
  if (given) return { connectionString: given, stop: () => Promise.resolve() };
  const script = fileURLToPath(new URL('../../../tools/postgres-server.mjs', import.meta.url));
  const server = spawn(process.execPath, [script], { stdio: ['pipe', 'pipe', 'inherit'] });
  const [line] = (await once(createInterface(server.stdout), 'line')) as [string];
  const { connectionString, error, why } = JSON.parse(line) as Partial<Record<string, string>>;
  if (error !== undefined) throw new Error(error);
  if (connectionString === undefined)
    throw new Error(`The demo needs PostgreSQL: ${why}. Set DATABASE_URL to use your own server.`);
  return {
    connectionString,
    async stop() {
      const exited = once(server, 'exit');
      server.stdin.end();
      await exited;
    },
  };
}
