// The entry point of one node: a cluster member, and an HTTP server that accepts the editors' sockets.

import { serve } from '@actor/serve';
import { type Logger, silentLogger } from '@actor/core';
import { Guests } from 'example-chat/dist/server/guests.js';
import { app, createSocketServer } from './app.ts';
import { routes } from './routes.ts';

const { BACKEND, GUEST_SECRET, PAGE_SCRIPT, EDITOR_LOG } = process.env;
if (!GUEST_SECRET || !PAGE_SCRIPT)
  throw new Error('GUEST_SECRET or PAGE_SCRIPT is not set. Start the nodes with: npm run documents');

// Exit when the demo exits, and don't let the IPC channel keep this process alive.
process.on('disconnect', () => process.exit());
process.channel?.unref();

/** Logs errors only. Nodes are killed on purpose in this demo, so the resulting warnings would be noise. */
const logger: Logger = { ...silentLogger, error: console.error, child: () => logger };
const guests = new Guests(GUEST_SECRET);

await serve(app, {
  name: 'documents',
  backend:
    BACKEND === 'postgres'
      ? (await import('@actor/serve/postgres')).postgresBackend()
      : (await import('@actor/serve/raft')).raftBackend(),
  gateway: (handles) => createSocketServer(handles, (token) => guests.verify(token)),
  routes: (handles) => routes(handles, guests, PAGE_SCRIPT),
  config: { logger: EDITOR_LOG ? undefined : logger },
  // While this node drains, its clients reconnect to the other nodes.
  shutdown: { drainMs: 1_000 },
});
process.send?.('up');
