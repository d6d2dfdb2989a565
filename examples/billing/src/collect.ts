// Dunning: charges an invoice at once, on days 3, 7 and 14, and whenever the customer adds a card.

import { workflow } from '@actor/workflow';
import { Collect, Subscription } from './protocols.ts';
import type { Services } from './services.ts';

const [hourMs, dayMs] = [3_600_000, 86_400_000];

export const collect = workflow(Collect, async (run, invoice, { charge }: Services) => {
  const subscription = run.entities(Subscription).get(invoice.customer);
  const retryTimes = [3, 7, 14].map((days) => run.now() + days * dayMs);
  for (;;) {
    const card = await subscription.read.card();
    const payment = await run.step('charge', ({ key }) => charge(invoice, card, key), {
      limit: { name: 'stripe', perSecond: 80 },
      retry: { withinMs: 23 * hourMs, maxMs: hourMs }, // Stripe may forget the key after 24 hours
    });
    if (payment.status === 'succeeded') return 'paid';
    while (payment.status === 'processing') {
      const { payload } = await run.until('settled');
      if (payload.payment !== payment.id) continue; // an earlier payment of this invoice
      if (payload.isPaid) return 'paid';
      break;
    }
    await subscription.ask.declined(invoice.id);
    const nextMs = retryTimes.find((ms) => ms > run.now());
    if (nextMs === undefined) return 'unpaid';
    await run.until('cardChanged', new Date(nextMs));
  }
});
