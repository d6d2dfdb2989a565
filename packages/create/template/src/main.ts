// The entry point: wires up the application, starts it, and shuts it down gracefully on a signal.

import './env.ts'; // first, so that all other modules see the variables in .env
import { createServer } from 'node:http';
import { stopOnSignal } from '@actor/ops';
import { workflows } from '@actor/workflow'; // #if workflow
import { getRequestListener } from '@hono/node-server';
import { adminEndpoint } from './admin.ts';
import { cart } from './cart.ts';
import { createTables, db, pool } from './database.ts'; // #if postgres
import { createGateway } from './gateway.ts';
import { cluster, storage } from './node.ts';
import { order } from './order.ts'; // #if workflow
import { pages } from './pages.ts'; // #if web
import { product } from './product.ts';
import { routes } from './routes.ts';
import { isDevelopment, settings } from './settings.ts';

const { httpHost, httpPort } = settings;

const carts = cluster.entities(cart, storage); // #if !postgres
const carts = cluster.entities(cart, { ...storage, args: () => ({ db }) }); // #if postgres
const products = cluster.entities(product, storage);
// #if workflow
const orders = workflows(cluster, order, { ...storage, args: () => carts });
const app = routes({ carts, products, orders });
// #else
const app = routes({ carts, products });
// #end
app.route('/', pages); // #if web
const server = createServer(getRequestListener(app.fetch));

stopOnSignal(cluster, {
  servers: [server],
  // The drain gives a load balancer time to notice that this node is not ready.
  drainMs: isDevelopment || settings.isStandalone ? 0 : 5_000, // #if !postgres
  // #if postgres
  drainMs: isDevelopment ? 0 : 5_000,
  leave: true, // the next process may have another address, and so another name
  afterStop: () => pool.end(),
  // #end
});
await createTables(); // #if postgres
await cluster.open(createGateway(carts, server));
await cluster.open(adminEndpoint);
await cluster.start();
server.listen(httpPort, httpHost, () => {
  console.log(`__name__ is listening on http://${httpHost}:${httpPort}`);
});

for await (const event of cluster.events()) {
  // A failed node can't recover, so shut down and let the supervisor restart the process.
  if (event.kind === 'status-changed' && event.status === 'failed') process.emit('SIGTERM', 'SIGTERM');
}
