// The application: the entity types and workflows that each node hosts. `main.ts` and the tests both run it.

import { defineApp } from '@actor/cluster';
import { workflows } from '@actor/workflow'; // #if workflow
import { cart } from './cart.ts'; // #if !postgres
import { cart, type CartArgs } from './cart.ts'; // #if postgres
import { order } from './order.ts'; // #if workflow
import { product } from './product.ts';

// The edition selects the defaults, such as a handler's timeout and how long idempotency keys are remembered.
// #if postgres
export const app = defineApp({ edition: 2027 }, (cluster, deps: CartArgs) => ({
  carts: cluster.entities(cart, { args: () => deps }),
// #else
export const app = defineApp({ edition: 2027 }, (cluster) => ({
  carts: cluster.entities(cart),
// #end
  products: cluster.entities(product),
  orders: workflows(cluster, order), // #if workflow
}));

export type App = ReturnType<typeof app>;
