// The messages of each entity. Callers import only this file. Invalid payloads never reach a handler.

import { ask, protocol, refusals, tell, view } from '@actor/core';
import { z } from 'zod';

export const Item = z.object({ product: z.string().trim().min(1).max(100) });
export type Item = z.infer<typeof Item>;

export const Receipt = z.object({ orderId: z.string(), cents: z.int() });
export type Receipt = z.infer<typeof Receipt>;

// #if workflow
/** The payment provider's token for a card. Without one, the provider charges the customer's default card. */
const Card = z.string().max(100).optional();

const ClosedOrder = z.object({ orderId: z.string(), isShipped: z.boolean() });

export const Order = protocol('order', {
  run: ask(Receipt.extend({ cartId: z.string(), card: Card }), z.string()), // the input and the result
  shipped: tell(), // a message that the workflow waits for
});

// #end
export const Cart = protocol('cart', {
  add: ask(Item, z.array(Item), refusals({ full: z.object({ atMost: z.int() }) })),
  // #if workflow
  checkOut: ask(Card, Receipt, refusals({ empty: z.object({ lastReceipt: Receipt.nullable() }) })),
  closeOrder: ask(ClosedOrder, z.void()),
  // #else
  checkOut: ask(z.void(), Receipt, refusals({ empty: z.object({ lastReceipt: Receipt.nullable() }) })),
  // #end
  clear: tell(),
  items: view(undefined, z.array(Item)), // callers can read a view once, or watch it
});

export const Product = protocol('product', {
  price: ask(z.void(), z.int()),
  sold: tell(),
  returned: tell(), // #if workflow
  sales: view(undefined, z.object({ sold: z.int() })),
});
