// Stripe and the tenants' servers, as one HTTP server on this machine. It signs and verifies with the real libraries.

import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { serve } from '@hono/node-server';
import { Hono } from 'hono';
import { Webhook } from 'standardwebhooks';
import Stripe from 'stripe';

const newSecret = () => `whsec_${randomBytes(24).toString('base64')}`;

type Received = { type: string; sequence: number; data: { customer: string; invoice?: string } };

/** Stripe declines the card `pm_declined`, and settles `pm_bank` by an event. It sends its events to `appUrls` in turn. */
export async function startMocks(appUrls: readonly string[], beforeReply = () => pause(50)) {
  const [stripeSecret, endpointSecret] = [newSecret(), newSecret()];
  /** The payments by their idempotency keys. */
  const payments = new Map<string, { invoice: string; card: string; requests: number }>();
  /** The verified webhooks, with any repeats. */
  const webhooks: (Received & { endpoint: string })[] = [];
  const downEndpoints = new Set<string>();
  const stopped = new AbortController();

  /** Sends an event until it has been acknowledged twice. */
  async function sendEvent(id: string, type: string, object: object) {
    const created = Math.floor(Date.now() / 1_000);
    for (let pending = 2, attempt = 0; pending > 0 && !stopped.signal.aborted; attempt++) {
      const payload = JSON.stringify({
        id,
        object: 'event',
        type,
        created,
        pending_webhooks: pending,
        data: { object },
      });
      const headers = {
        'stripe-signature': Stripe.webhooks.generateTestHeaderString({ payload, secret: stripeSecret }),
      };
      const url = `${appUrls[attempt % appUrls.length]}/stripe`;
      const response = await fetch(url, { method: 'POST', headers, body: payload }).catch(() => undefined);
      if (response?.ok) pending--;
      else await pause(500);
    }
  }

  const http = new Hono();
  http.post('/v1/payment_intents', async (c) => {
    const form = await c.req.parseBody<Record<string, string>>();
    const { customer, payment_method: card = '', 'metadata[invoice]': invoice = '' } = form;
    const key = c.req.header('idempotency-key') ?? '';
    const payment = payments.get(key) ?? { invoice, card, requests: 0 };
    payments.set(key, payment);
    const intent = { id: `pi_${key}`, customer, metadata: { invoice } };
    const type = card === 'pm_declined' ? 'payment_intent.payment_failed' : 'payment_intent.succeeded';
    if (++payment.requests === 1) void sendEvent(`evt_${key}`, type, intent);
    await beforeReply();
    if (card === 'pm_declined') return c.json({ error: { type: 'card_error', code: 'card_declined' } }, 402);
    return c.json({ ...intent, status: card === 'pm_bank' ? 'processing' : 'succeeded' });
  });
  http.post('/hooks/:endpoint', async (c) => {
    const endpoint = c.req.param('endpoint');
    if (downEndpoints.has(endpoint)) return c.body(null, 503);
    const received = new Webhook(endpointSecret).verify(await c.req.text(), c.req.header()) as Received;
    webhooks.push({ ...received, endpoint });
    await beforeReply();
    return c.body(null, 204);
  });

  const server = serve({ fetch: http.fetch, hostname: '127.0.0.1', port: 0 });
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return {
    /** The settings with which a node uses the mocks. */
    env: { STRIPE_URL: url, STRIPE_API_KEY: 'sk_test_mock', STRIPE_WEBHOOK_SECRET: stripeSecret },
    endpoint: (name: string) => ({ url: `${url}/hooks/${name}`, secret: endpointSecret }),
    payments,
    webhooks,
    downEndpoints,
    sendEvent,
    stop() {
      stopped.abort();
      server.close();
    },
  };
}
