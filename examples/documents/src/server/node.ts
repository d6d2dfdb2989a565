// The entry point of one node: a cluster member, and an HTTP server that accepts the editors' sockets. It runs by
// itself, or as a child process of the demo.

import { serve } from '@actor/serve';
import { type Logger, silentLogger } from '@actor/core';
import { readFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { app, createSocketServer } from './app.ts';
import { authenticate } from './guests.ts';
import { routes } from './routes.ts';

const { BACKEND, PAGE_SCRIPT, EDITOR_LOG } = process.env;

// Exit when the demo exits, and don't let the IPC channel keep this process alive.
process.on('disconnect', () => process.exit());
process.channel?.unref();

/** Logs errors only. The demo kills nodes on purpose, so the resulting warnings would be noise. */
const demoLogger: Logger = { ...silentLogger, error: console.error, child: () => demoLogger };

async function bundlePage(): Promise<string> {
  const { build } = await import('rolldown');
  const input = fileURLToPath(new URL('../page/main.js', import.meta.url));
  return (await build({ input, platform: 'browser', write: false, output: { minify: true } })).output[0].code;
}

const script = PAGE_SCRIPT ? readFileSync(PAGE_SCRIPT, 'utf8') : await bundlePage();

const { cluster } = await serve(app, {
  name: 'documents',
  backend:
    BACKEND === 'postgres'
      ? (await import('@actor/serve/postgres')).postgresBackend()
      : (await import('@actor/serve/raft')).raftBackend(),
  gateway: (handles) => createSocketServer(handles, authenticate),
  routes: (handles) => routes(handles, script),
  config: { logger: process.send && !EDITOR_LOG ? demoLogger : undefined },
  // While this node drains, its clients reconnect to the other nodes.
  shutdown: { drainMs: 1_000 },
});
// The demo's balancer has no readiness probe, and a node that stays unready sends its clients away.
while (!cluster.health().ready) await pause(100, undefined, { ref: false });
process.send?.('up');
