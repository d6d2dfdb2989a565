// A node of the application, with the real services.

import { serve } from '@actor/serve';
import { postgresBackend } from '@actor/serve/postgres';
import { getRequestListener } from '@hono/node-server';
import { z } from 'zod';
import { app } from './app.ts';
import type { Message } from './protocols.ts';
import { routes } from './routes.ts';
import type { Services } from './services.ts';
import { createCharge } from './stripe.ts';

const secret = z.string().min(1);
const env = z
  .object({ API_TOKEN: secret, STRIPE_URL: z.url(), STRIPE_API_KEY: secret, STRIPE_WEBHOOK_SECRET: secret })
  .parse(process.env);

const backend = postgresBackend();
await backend.pool.query(`
  select pg_advisory_xact_lock(hashtext('billing tables'));
  create table if not exists public.invoice (
    id text primary key, tenant text not null, cents int not null, refunded int not null default 0,
    status text not null default 'open', created_at timestamptz not null default now());
  create table if not exists public.message (
    tenant text, sequence int, body text not null, primary key (tenant, sequence))`);

const services: Services = {
  db: backend.db,
  charge: createCharge(new URL(env.STRIPE_URL), env.STRIPE_API_KEY),
  async post(url, request) {
    const response = await fetch(url, { ...request, method: 'POST', redirect: 'manual' });
    await response.body?.cancel();
    return response.status;
  },
  async messages(tenant, after) {
    const select = `select sequence, body from public.message
      where tenant = $1 and sequence > $2 order by sequence limit 100`;
    return (await backend.pool.query<Message>(select, [tenant, after])).rows;
  },
};

const secrets = { token: env.API_TOKEN, stripeSecret: env.STRIPE_WEBHOOK_SECRET };
await serve(app, {
  name: 'billing',
  backend,
  deps: services,
  routes: (handles) => getRequestListener(routes(handles, secrets).fetch),
});
