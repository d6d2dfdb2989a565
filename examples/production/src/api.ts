// The HTTP API for carts: `POST /carts/ada` adds the item in the body, and `GET /carts/ada` lists the items.

import type { EntityHandle } from '@actor/cluster';
import { errorResponse } from '@actor/serve/errors';
import { getRequestListener } from '@hono/node-server';
import { Hono } from 'hono';
import { bodyLimit } from 'hono/body-limit';
import type { Cart } from './app.ts';

export function api(carts: EntityHandle<typeof Cart>) {
  const http = new Hono()
    .use(bodyLimit({ maxSize: 100_000, onError: (c) => c.text('The body is too large.', 413) }))
    .get('/carts/:id', async (c) => c.json(await carts.get(c.req.param('id')).ask.items()))
    .post('/carts/:id', async (c) => c.json(await carts.get(c.req.param('id')).ask.add(await c.req.text())))
    .onError(errorResponse);
  return getRequestListener(http.fetch);
}
