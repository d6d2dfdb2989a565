// The entry point of a node that hosts orders and checkouts. It exits with the demo.

import { serve } from '@actor/serve';
import { postgresBackend } from '@actor/serve/postgres';
import { defineApp } from '@actor/cluster';
import { workflows } from '@actor/workflow';
import { createCheckout } from './checkout.ts';
import { order, orderIndex } from './order.ts';
import { clusterName, config } from './shop.ts';

process.once('disconnect', () => process.exit());
process.channel?.unref();

const backend = postgresBackend();
const app = defineApp((cluster) => ({
  orders: cluster.entities(order, { index: orderIndex }),
  checkouts: workflows(cluster, createCheckout(backend.db)),
}));
await serve(app, { name: clusterName, backend, config });
