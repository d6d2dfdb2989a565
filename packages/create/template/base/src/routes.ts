// The HTTP routes. Each one calls an entity. There is no authentication yet.

import { live, reliable } from '@actor/core';
import { type Context, Hono } from 'hono';
import { bodyLimit } from 'hono/body-limit';
import { HTTPException } from 'hono/http-exception';
import type { App } from './app.ts';
import { popularProducts } from './database.ts'; // #if postgres

export function routes(handles: App): Hono {
  const { carts, products } = handles;
  const app = new Hono().use(bodyLimit({ maxSize: 100_000 }));

  app.get('/', (c) => c.redirect('/carts/ada')); // #if !web
  app.get('/products/:id', async (c) => {
    const product = live(products.get(c.req.param('id')));
    return c.json(await product.sales().get());
  });
  app.get('/popular', async (c) => c.json(await popularProducts())); // #if postgres
  app.get('/carts/:id', async (c) => {
    const cart = live(carts.get(c.req.param('id')));
    return c.json(await cart.items().get());
  });
  app.post('/carts/:id', async (c) => {
    const cart = reliable(carts.get(c.req.param('id')));
    return c.json(await cart.ask.add(await readJson(c), callOptions(c)));
  });
  // #if workflow

  const { orders } = handles;
  app.post('/carts/:id/checkout', async (c) => {
    const cart = reliable(carts.get(c.req.param('id')));
    const receipt = await cart.ask.checkOut(c.req.query('card'), callOptions(c));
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
  // #else
  app.post('/carts/:id/checkout', async (c) => {
    const cart = reliable(carts.get(c.req.param('id')));
    return c.json(await cart.ask.checkOut(undefined, callOptions(c)));
  });
  // #end

  return app;
}

/** If a client repeats its request with the same Idempotency-Key, the call takes effect only once. */
function callOptions(c: Context) {
  return { key: c.req.header('idempotency-key'), timeoutMs: 5_000 };
}

/** Parses the JSON body. The protocol's schema validates the value later, when it is sent to the actor. */
function readJson(c: Context) {
  return c.req.json().catch(() => {
    throw new HTTPException(400, { message: 'The request body is not valid JSON.' });
  });
}
