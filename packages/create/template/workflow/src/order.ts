// An order is a workflow: an async function whose step results are stored, so it survives crashes and deploys.
// To resume, the function is replayed with the stored results. So put I/O, time and randomness inside steps.

import { FinalError, workflow } from '@actor/workflow';
import type { PaymentProvider } from './payments.ts';
import { Cart, Order } from './protocol.ts';

const shipWithinMs = 3 * 24 * 60 * 60_000;

export interface OrderArgs {
  payments: PaymentProvider;
}

export const order = workflow(
  Order,
  async (run, { orderId, cents, cartId, card }, { payments }: OrderArgs) => {
    // The checkout has already taken the items. This step gives them back if the order is cancelled.
    await run.step('open', () => {}, {
      undo: (_, { entities }) => entities(Cart).get(cartId).ask.closeOrder({ orderId, isShipped: false }),
    });

    await run.step(
      'pay',
      async ({ key }) => {
        // Every attempt has the same idempotency key. Pass the key to your payment provider.
        const charge = await payments.charge(cents, card, key);
        // A FinalError is not retried, and cancels the order.
        if (charge === 'declined') throw new FinalError('The card was declined.', { code: 'declined' });
        return charge;
      },
      {
        // Any other error is retried. After the last attempt, the order is stuck here until you retry it.
        retry: { max: 3 },
        async undo(result, { key, undoKey }) {
          // A failed step has no result. Ask the provider, because only the reply may have been lost.
          const charge = result ?? (await payments.find(key));
          // The refund needs its own key. With `key`, it would count as a repeat of the charge.
          if (charge !== undefined) await payments.refund(charge, undoKey);
        },
      },
    );

    const shipped = await run.until('shipped', { timeoutMs: shipWithinMs });
    if (shipped === undefined) throw run.cancel('not shipped in time'); // undoes both steps
    // A call to an entity is a step that takes effect exactly once.
    await run.entities(Cart).get(cartId).ask.closeOrder({ orderId, isShipped: true });
    return `${orderId} is on its way`;
  },
);
