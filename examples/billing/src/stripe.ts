// Everything that knows Stripe's API: charging a card, and reading an event.

import Stripe from 'stripe';
import type { StripeEvent } from './protocols.ts';
import type { Services } from './services.ts';

export function createCharge(url: URL, apiKey: string): Services['charge'] {
  const protocol = url.protocol === 'http:' ? 'http' : 'https';
  const stripe = new Stripe(apiKey, { protocol, host: url.hostname, port: url.port || 443 });
  return async ({ id: invoice, customer, cents }, card, idempotencyKey) => {
    const payment = { amount: cents, currency: 'usd', customer, payment_method: card, metadata: { invoice } };
    try {
      const { id, status } = await stripe.paymentIntents.create(
        { ...payment, confirm: true, off_session: true },
        { idempotencyKey },
      );
      return { id, status: status === 'succeeded' ? 'succeeded' : 'processing' };
    } catch (error) {
      if (error instanceof Stripe.errors.StripeCardError) return { status: 'declined' };
      throw error;
    }
  };
}

/** Returns the customer of an event, and the fields that are the same in each of its deliveries. */
export function readEvent(event: Stripe.Event): { customer?: unknown; fields?: StripeEvent } {
  if (event.type === 'payment_method.attached') {
    const { id: card, customer } = event.data.object;
    return { customer, fields: { type: 'card', card, createdMs: event.created * 1_000 } };
  }
  if (event.type === 'payment_intent.succeeded' || event.type === 'payment_intent.payment_failed') {
    const { id: payment, customer, metadata } = event.data.object;
    const [invoice, isPaid] = [metadata['invoice'], event.type === 'payment_intent.succeeded'];
    if (invoice) return { customer, fields: { type: 'settled', invoice, payment, isPaid } };
  }
  if (event.type === 'charge.refunded') {
    const { amount_refunded: cents, customer, metadata } = event.data.object;
    const invoice = metadata['invoice'];
    if (invoice) return { customer, fields: { type: 'refunded', invoice, cents } };
  }
  return {};
}
