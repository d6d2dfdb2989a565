// The entry point: wires up the application, starts it, and shuts it down gracefully on a signal.

import './env.ts'; // first, so that all other modules see the variables in .env
import { createServer } from 'node:http';
import { stopOnSignal } from '@actor/ops';
import { getRequestListener } from '@hono/node-server';
import { adminEndpoint } from './admin.ts';
import { createApp } from './app.ts';
import { createTables, db, pool } from './database.ts'; // #if postgres
import { createGateway } from './gateway.ts';
import { replyWithError } from './http-errors.ts';
import { cluster, storage } from './node.ts';
import { pages } from './pages.ts'; // #if web
import { routes } from './routes.ts';
import { isDevelopment, settings } from './settings.ts';

const { httpHost, httpPort } = settings;

const app = createApp(cluster, storage); // #if !postgres
const app = createApp(cluster, storage, { db }); // #if postgres
const http = routes(app).onError(replyWithError);
http.route('/', pages); // #if web
const server = createServer(getRequestListener(http.fetch));
const web = createGateway(app);
web.attach(server);

stopOnSignal(cluster, {
  servers: [server],
  // The drain gives a load balancer time to notice that this node is not ready.
  drainMs: settings.drainMs ?? (isDevelopment || settings.isStandalone ? 0 : 5_000), // #if !postgres
  // #if postgres
  drainMs: settings.drainMs ?? (isDevelopment ? 0 : 5_000),
  leave: true, // the next process may have another address, and so another name
  afterStop: () => pool.end(),
  // #end
});
await createTables(); // #if postgres
await cluster.open(web);
await cluster.open(adminEndpoint);
await cluster.start();
server.listen(httpPort, httpHost, () => {
  console.log(`__name__ is listening on http://${httpHost}:${httpPort}`);
});

for await (const event of cluster.events()) {
  // A failed node can't recover, so shut down and let the supervisor restart the process.
  if (event.kind === 'status-changed' && event.status === 'failed') process.emit('SIGTERM', 'SIGTERM');
}
