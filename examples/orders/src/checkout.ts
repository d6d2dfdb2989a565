// The checkout workflow, from payment to shipment. It can take days, and survives a node crash at any point.

import type { Postgres } from '@actor/postgres';
import { FinalError, workflow } from '@actor/workflow';
import { Checkout, Order } from './protocols.ts';

const dayMs = 86_400_000;
const cardLimitCents = 1_000_000;
const charge = 'insert into booking (order_id, cents) values ($1, $2)';
const refund =
  'insert into booking (order_id, cents) select order_id, -cents from booking where order_id = $1';
const ship = 'insert into parcel (order_id) values ($1) returning number';

export function createCheckout(db: Postgres) {
  /**
   * Commits a statement once per key. A step that is interrupted by a crash reruns with the same key, and
   * `db.once` deduplicates it.
   */
  const commit = (key: string, sql: string, ...values: unknown[]) =>
    db.once(key, async (tx) => (await tx.query<{ number: number }>(sql, values)).rows);

  /** A declined card is a final failure: it is not retried, and cancels the checkout. */
  function pay(key: string, orderId: string, cents: number) {
    if (cents > cardLimitCents) throw new FinalError('the card was declined');
    return commit(key, charge, orderId, cents);
  }

  return workflow(Checkout, async (run, { cents }) => {
    await run.step('pay', ({ key }) => pay(key, run.id, cents), {
      // The undo also runs if this step failed. The statement refunds only existing bookings, so it needs
      // no check.
      async undo(_, { undoKey, entities }) {
        await commit(undoKey, refund, run.id);
        await entities(Order).get(run.id).ask.close('cancelled');
      },
    });

    const decision = await run.until('decided', { timeoutMs: 3 * dayMs });
    if (decision === undefined) throw run.cancel('the approval timed out');
    if (!decision.payload.approves) throw run.cancel(`${decision.payload.by} declined the order`);

    const [parcel] = await run.step('ship', ({ key }) => commit(key, ship, run.id));
    await run.entities(Order).get(run.id).ask.close('shipped');
    return parcel?.number ?? 0;
  });
}
