// The application: the entity types and workflows that each node hosts. `main.ts` and the tests both run it.

import { defineApp } from '@actor/cluster';
// #if workflow
import { workflows } from '@actor/workflow';
import { order, type OrderArgs } from './order.ts';
// #end
import { product } from './product.ts';
// #if postgres
import { cart, type CartArgs } from './cart.ts';

// #if workflow
export const app = defineApp((cluster, deps: CartArgs & OrderArgs) => ({
// #else
export const app = defineApp((cluster, deps: CartArgs) => ({
// #end
  carts: cluster.entities(cart, { args: () => deps }),
// #else
import { cart } from './cart.ts';

// #if workflow
export const app = defineApp((cluster, deps: OrderArgs) => ({
// #else
export const app = defineApp((cluster) => ({
// #end
  carts: cluster.entities(cart),
// #end
  products: cluster.entities(product),
  orders: workflows(cluster, order, { args: () => deps }), // #if workflow
}));

export type App = ReturnType<typeof app>;
