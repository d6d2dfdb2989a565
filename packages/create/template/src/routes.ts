// The HTTP routes. Each one calls an actor, and errors map to status codes. There is no authentication yet.

import type { EntityHandle } from '@actor/cluster';
import { isActorError, live } from '@actor/core';
import { WorkflowError, type Workflows } from '@actor/workflow'; // #if workflow
import { type Context, Hono } from 'hono';
import { bodyLimit } from 'hono/body-limit';
import { HTTPException } from 'hono/http-exception';
import { popularProducts } from './database.ts'; // #if postgres
import type { Cart, Product } from './protocol.ts'; // #if !workflow
import type { Cart, Order, Product } from './protocol.ts'; // #if workflow

interface Actors {
  carts: EntityHandle<typeof Cart>;
  products: EntityHandle<typeof Product>;
  orders: Workflows<typeof Order.messages>; // #if workflow
}

export function routes({ carts, products }: Actors): Hono { // #if !workflow
export function routes({ carts, products, orders }: Actors): Hono { // #if workflow
  const app = new Hono().use(bodyLimit({ maxSize: 100_000 }));

  app.get('/', (c) => c.redirect('/carts/ada')); // #if !web
  app.get('/carts/:id', async (c) => {
    const cart = live(carts.get(c.req.param('id')));
    return c.json(await cart.items().get());
  });
  app.post('/carts/:id', async (c) => c.json(await carts.get(c.req.param('id')).ask.add(await readJson(c))));
  app.post('/carts/:id/checkout', async (c) => c.json(await carts.get(c.req.param('id')).ask.checkOut())); // #if !workflow
  // #if workflow
  app.post('/carts/:id/checkout', async (c) => {
    const receipt = await carts.get(c.req.param('id')).ask.checkOut(c.req.query('card'));
    const order = orders.get(receipt.orderId);
    // Wait briefly for the payment. If the wait fails or times out, the order continues in the background.
    const signal = AbortSignal.timeout(3_000);
    try {
      for await (const { state, steps } of order.watch({ signal })) {
        if (state === 'cancelled') return c.json({ ...receipt, why: (await order.status()).cancelled }, 402);
        if (steps.includes('pay')) return c.json(receipt);
      }
    } catch (error) {
      if (!signal.aborted) console.error(error);
    }
    return c.json(receipt, 202);
  });
  // #end
  app.get('/products/:id', async (c) => {
    const product = live(products.get(c.req.param('id')));
    return c.json(await product.sales().get());
  });
  app.get('/popular', async (c) => c.json(await popularProducts())); // #if postgres
  // #if workflow

  app.get('/orders/:id', async (c) => {
    const status = await orders.get(c.req.param('id')).status();
    return status.state === 'new' ? c.notFound() : c.json(status);
  });
  app.post('/orders/:id/shipped', async (c) => {
    const order = orders.get(c.req.param('id'));
    // Don't send the message to an order that has not started, because the order would buffer it.
    if ((await order.status()).state === 'new') return c.notFound();
    await order.tell.shipped();
    return c.body(null, 202);
  });
  // #end

  return app.onError((error, c) => {
    if (error instanceof HTTPException) return error.getResponse();
    if (error instanceof WorkflowError) return c.json({ code: error.code }, 409); // #if workflow
    if (isActorError(error)) {
      const { code, details, refusal, outcome, retryable } = error;
      if (refusal) return c.json({ code, refusal: refusal.name, details }, 422);
      if (code === 'ACTOR_PAYLOAD_INVALID') return c.json({ code, why: details?.why }, 400);
      if (code === 'ACTOR_CONFIG_INVALID' && details?.path === 'id') return c.json({ code }, 400);
      // The outcome `none` means that a retry is safe. With `unknown`, the request may have been applied.
      if (retryable) return c.json({ code, outcome }, 503);
    }
    console.error(error);
    return c.text('Internal Server Error', 500);
  });
}

/** Parses the JSON body. The protocol's schema validates the value later, when it is sent to the actor. */
function readJson(c: Context) {
  return c.req.json().catch(() => {
    throw new HTTPException(400, { message: 'The request body is not valid JSON.' });
  });
}
