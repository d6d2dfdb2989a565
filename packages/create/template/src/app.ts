// Hosts the application's entity types and workflows on a node. `main.ts` and the tests both call this.

import type { ClusterManager } from '@actor/cluster';
import type { StateStoreFactory } from '@actor/core';
import { workflows } from '@actor/workflow'; // #if workflow
import { cart } from './cart.ts'; // #if !postgres
import { cart, type CartArgs } from './cart.ts'; // #if postgres
import { entityOptions } from './entity-options.ts';
import { order } from './order.ts'; // #if workflow
import { product } from './product.ts';

export function createApp(cluster: ClusterManager, storage: { store: StateStoreFactory }) { // #if !postgres
export function createApp(cluster: ClusterManager, storage: { store: StateStoreFactory }, args: CartArgs) { // #if postgres
  const options = { ...entityOptions, ...storage };
  return {
    carts: cluster.entities(cart, options), // #if !postgres
    carts: cluster.entities(cart, { ...options, args: () => args }), // #if postgres
    products: cluster.entities(product, options),
    orders: workflows(cluster, order, storage), // #if workflow
  };
}

export type App = ReturnType<typeof createApp>;
