// A node of the shop. `serve` reads its own settings, and adds health checks, metrics and graceful shutdown.

import { serve } from '@actor/serve';
import { postgresBackend } from '@actor/serve/postgres';
import { raftBackend } from '@actor/serve/raft';
import { dns } from '@actor/discovery-dns';
import { api } from './api.ts';
import { app } from './app.ts';

const {
  DATABASE_URL, // if unset, the nodes store the carts on their own disks
  NODES_NAME, // instead of NODES: a DNS name that resolves to all nodes
  NODE_ZONE, // the availability zone; Raft spreads its voters over the zones
  REQUEST_TIMEOUT_MS = '5000', // the maximum time that a request waits for an actor
} = process.env;

const raftOptions = NODES_NAME
  ? { discovery: dns({ type: 'address', name: NODES_NAME, port: 8081 }), bootstrapExpect: 3 }
  : {};

await serve(app, {
  name: 'shop',
  backend: DATABASE_URL ? postgresBackend() : raftBackend(raftOptions),
  config: { metadata: NODE_ZONE ? { zone: NODE_ZONE } : {}, askTimeoutMs: Number(REQUEST_TIMEOUT_MS) },
  routes: api,
});
