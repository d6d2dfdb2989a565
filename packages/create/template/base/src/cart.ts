// A cart is an entity: the cluster runs one instance per id, which handles one message at a time.
// Each handler is a transaction. If it returns, everything it did is stored in one write before its reply is sent.
// If it throws or refuses, nothing happened.

import { durable, message, refuse } from '@actor/core';
import type { Postgres } from '@actor/postgres'; // #if postgres
// #if workflow
import { Cart, type Item, Order, Product, type Receipt } from './protocol.ts';

interface State {
  items: Item[];
  lastReceipt: Receipt | null;
  /** The items of each order that is not yet shipped or cancelled. */
  openOrders: Record<string, Item[]>;
}

const emptyCart = (): State => ({ items: [], lastReceipt: null, openOrders: {} });
// #else
import { Cart, type Item, Product, type Receipt } from './protocol.ts';

interface State {
  items: Item[];
  lastReceipt: Receipt | null;
}

const emptyCart = (): State => ({ items: [], lastReceipt: null });
// #end
const itemsMax = 20;
const expireAfterMs = 15 * 60_000;

// #if postgres
/** The dependencies in `ctx.args`. */
export interface CartArgs {
  db: Pick<Postgres, 'onCommit'>;
}

export const cart = durable(Cart, {
  state: (_: CartArgs) => emptyCart(),
// #else
export const cart = durable(Cart, {
  state: emptyCart,
// #end
  views: { items: ({ state }) => state.items },
  on: {
    add(ctx, item) {
      ctx.state.items.push(item);
      if (ctx.state.items.length > itemsMax) throw refuse(Cart, 'full', { atMost: itemsMax });
      ctx.remind('abandoned', { afterMs: expireAfterMs }, message('clear')); // replaces the earlier reminder
      // #if postgres
      // The row is committed together with the state.
      const insert = 'insert into public.addition (cart_id, product) values ($1, $2)';
      ctx.args.db.onCommit(ctx, (tx) => tx.query(insert, [ctx.entityId, item.product]));
      // #end
      return ctx.state.items;
    },

    // #if workflow
    async checkOut(ctx, card) {
    // #else
    async checkOut(ctx) {
    // #end
      const { items, lastReceipt } = ctx.state;
      // A caller that retries after a lost reply gets its receipt here, instead of a second order.
      if (items.length === 0) throw refuse(Cart, 'empty', { lastReceipt });

      // To read from another entity, ask it. An ask leaves at once, and is never rolled back.
      let cents = 0;
      for (const { product } of items) cents += await ctx.entities(Product).get(product).ask.price();

      // An id that leaves the entity is random. A counter would repeat its ids after the cart is restored.
      const receipt = { orderId: crypto.randomUUID(), cents };
      ctx.state = { ...ctx.state, items: [], lastReceipt: receipt };

      // To change another entity, use the outbox. A crash can neither lose nor repeat its messages.
      for (const { product } of items) ctx.outbox(Product, product).tell.sold();
      // #if workflow
      ctx.state.openOrders[receipt.orderId] = items;
      ctx.outbox(Order, receipt.orderId).start({ ...receipt, cartId: ctx.entityId, card });
      // #end
      ctx.forget('abandoned');
      return receipt;
    },

    // #if workflow
    closeOrder(ctx, { orderId, isShipped }) {
      const items = ctx.state.openOrders[orderId];
      if (items === undefined) return; // an operator has cancelled the order after it was closed
      delete ctx.state.openOrders[orderId];
      if (isShipped) return;

      // A cancelled order is not a sale, and its items return to the cart if there is space.
      for (const { product } of items) ctx.outbox(Product, product).tell.returned();
      ctx.state.items = [...ctx.state.items, ...items].slice(0, itemsMax);
      ctx.remind('abandoned', { afterMs: expireAfterMs }, message('clear'));
    },

    // #end
    clear(ctx) {
      ctx.state.items = [];
    },
  },
});
