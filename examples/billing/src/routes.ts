// The HTTP API. Stripe signs its requests. All others come from your own back end, which has the token.

import { reliable } from '@actor/core';
import { errorResponse } from '@actor/serve/errors';
import { type Context, Hono } from 'hono';
import { bearerAuth } from 'hono/bearer-auth';
import { bodyLimit } from 'hono/body-limit';
import { HTTPException } from 'hono/http-exception';
import Stripe from 'stripe';
import type { App } from './app.ts';
import { readEvent } from './stripe.ts';

const readJson = (c: Context) =>
  c.req
    .json()
    .catch(() => Promise.reject(new HTTPException(400, { message: 'The body is not valid JSON.' })));

export function routes(app: App, { token, stripeSecret }: { token: string; stripeSecret: string }) {
  const { subscriptions, meters, tenants, deliveries, deliveryRuns, replays } = app;
  const http = new Hono().use(bodyLimit({ maxSize: 1_000_000 }));
  http.onError((error) => (error instanceof HTTPException ? error.getResponse() : errorResponse(error)));

  http.post('/stripe', async (c) => {
    const event = await Stripe.webhooks
      .constructEventAsync(await c.req.text(), c.req.header('stripe-signature') ?? '', stripeSecret)
      .catch(() => undefined);
    if (event === undefined) return c.text('The signature is invalid.', 400);
    const { customer, fields } = readEvent(event);
    if (typeof customer === 'string' && fields)
      await reliable(subscriptions.get(customer)).ask.stripeEvent(fields, { key: event.id });
    return c.body(null, 204);
  });

  http.use(bearerAuth({ token }));
  http.put('/subscriptions/:id', async (c) => {
    const key = c.req.header('idempotency-key');
    await reliable(subscriptions.get(c.req.param('id'))).ask.create(await readJson(c), { key });
    return c.body(null, 204);
  });
  http.delete('/subscriptions/:id', async (c) => {
    await reliable(subscriptions.get(c.req.param('id'))).ask.cancel();
    return c.body(null, 204);
  });
  http.put('/meters/:id', async (c) => {
    await reliable(meters.get(c.req.param('id'))).ask.assign(await readJson(c));
    return c.body(null, 204);
  });
  http.post('/meters/:id/readings', async (c) => {
    await reliable(meters.get(c.req.param('id'))).ask.record(await readJson(c));
    return c.body(null, 204);
  });
  http.put('/tenants/:tenant/endpoints/:id', async (c) => {
    const { tenant, id } = c.req.param();
    await reliable(tenants.get(tenant)).ask.setEndpoint({ ...(await readJson(c)), id });
    return c.body(null, 204);
  });
  http.get('/tenants/:tenant/endpoints/:id/backlog', async (c) => {
    const key = `${c.req.param('tenant')}/${c.req.param('id')}`;
    const [{ runId }, { items }] = await Promise.all([deliveries.status(key).get(), deliveries.list(key)]);
    const { failedAttempts = [] } = runId ? await deliveryRuns.get(runId).history() : {};
    return c.json({ failedAttempts, waiting: items.map(({ input }) => input.message.sequence) });
  });
  http.post('/tenants/:tenant/endpoints/:endpoint/replays', async (c) => {
    await replays.enqueue({ ...(await readJson(c)), ...c.req.param() });
    return c.body(null, 202);
  });
  return http;
}
