// Runs a program that needs DATABASE_URL. If that variable is not set, the program gets a temporary PostgreSQL server,
// which stops when the program's top-level code has ended.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { fileURLToPath, pathToFileURL } from 'node:url';

async function startServer() {
  const script = fileURLToPath(new URL('postgres-server.mjs', import.meta.url));
  const server = spawn(process.execPath, [script], { stdio: ['pipe', 'pipe', 'inherit'] });
  const [line] = await once(createInterface(server.stdout), 'line');
  const { connectionString, error, why } = JSON.parse(line);
  if (connectionString === undefined)
    throw new Error(error ?? `The demo needs PostgreSQL: ${why}. Set DATABASE_URL to use your own server.`);
  process.env.DATABASE_URL = connectionString;
  return server;
}

const server = process.env.DATABASE_URL ? undefined : await startServer();
try {
  await import(pathToFileURL(process.argv[2]).href);
} finally {
  server?.stdin.end();
}
