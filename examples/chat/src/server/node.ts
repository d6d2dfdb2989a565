// The entry point of one node: a cluster member with Raft on disk, and an HTTP server with the gateway.

import { serve } from '@actor/serve';
import { raftBackend } from '@actor/serve/raft';
import { type Logger, silentLogger } from '@actor/core';
import { setTimeout as pause } from 'node:timers/promises';
import { app, createGateway } from './chat.ts';
import { Guests } from './guests.ts';
import { fakeModel } from './model.ts';
import { site } from './site.ts';

const { GUEST_SECRET, PAGE_SCRIPT, CHAT_LOG } = process.env;
if (!GUEST_SECRET || !PAGE_SCRIPT)
  throw new Error('GUEST_SECRET or PAGE_SCRIPT is not set. Start the nodes with: npm run chat');

// Exit when the demo exits, and don't let the IPC channel keep this process alive.
process.on('disconnect', () => process.exit());
process.channel?.unref();

/** Logs errors only. Nodes are killed on purpose in this demo, so the resulting warnings would be noise. */
const logger: Logger = { ...silentLogger, error: console.error, child: () => logger };
const guests = new Guests(GUEST_SECRET);

const { cluster } = await serve(app, {
  name: 'chat',
  backend: raftBackend(),
  deps: fakeModel,
  gateway: (handles) => createGateway(handles, guests),
  routes: () => site(guests, PAGE_SCRIPT),
  config: { logger: CHAT_LOG ? undefined : logger },
  // While this node drains, its clients reconnect to the other nodes.
  shutdown: { drainMs: 1_000, deadlineMs: 6_000 },
});
// The demo's balancer has no readiness probe, and a node that stays unready sends its clients away.
while (!cluster.health().ready) await pause(100, undefined, { ref: false });
process.send?.('up');
