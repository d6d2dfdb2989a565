// A customer's subscription. Each month, one transaction writes the invoice, starts its collection and tells the tenant.

import { type ContextOf, durable, live, message, refuse } from '@actor/core';
import { Collect, Subscription, Tenant } from './protocols.ts';
import type { Services } from './services.ts';
import { Usage } from './usage.ts';

const initial = (_: Services) => ({
  status: 'new' as 'new' | 'active' | 'cancelled',
  tenant: '',
  cents: 0,
  centsPerUnit: 0,
  billedUnits: 0,
  card: '',
  cardAtMs: 0,
  billingDay: 0,
  invoiceCount: 0,
  openInvoices: new Set<string>(),
});
type Context = ContextOf<typeof Subscription, { state: ReturnType<typeof initial>; args: Services }>;

const sql = (ctx: Context, text: string, values: unknown[]) =>
  ctx.args.db.onCommit(ctx, (tx) => tx.query(text, values));

const publish = (ctx: Context, type: string, data: object = {}) =>
  ctx.outbox(Tenant, ctx.state.tenant).tell.publish({ type, data: { customer: ctx.entityId, ...data } });

/** The total never rewinds, so a late reading or a correction lands on the next invoice. */
async function takeUnbilledUnits(ctx: Context): Promise<number> {
  if (ctx.state.centsPerUnit === 0) return 0;
  const { units } = await live(ctx.entities(Usage).get(ctx.entityId)).totals().get();
  const unbilled = Math.max(0, units - ctx.state.billedUnits);
  ctx.state.billedUnits += unbilled;
  return unbilled;
}

async function bill(ctx: Context) {
  const { state, entityId: customer } = ctx;
  const { tenant } = state;
  const cents = state.cents + state.centsPerUnit * (await takeUnbilledUnits(ctx));
  const id = `${customer}-${++state.invoiceCount}`;
  state.openInvoices.add(id);
  sql(ctx, 'insert into public.invoice (id, tenant, cents) values ($1, $2, $3)', [id, tenant, cents]);
  ctx.outbox(Collect, id).start({ id, customer, cents }, { label: tenant, onEnd: 'collected' });
  publish(ctx, 'invoice.created', { invoice: id, cents });
}

function cancel(ctx: Context) {
  if (ctx.state.status !== 'active') return;
  ctx.state.status = 'cancelled';
  ctx.forget('trial');
  ctx.forget('monthly');
  publish(ctx, 'subscription.cancelled');
}

export const subscription = durable(Subscription, {
  state: initial,
  views: { card: ({ state }) => state.card },
  on: {
    create(ctx, { trialEnd, ...terms }) {
      if (ctx.state.status !== 'new') throw refuse(Subscription, 'exists');
      const at = new Date(trialEnd);
      ctx.state = { ...ctx.state, ...terms, status: 'active', billingDay: at.getUTCDate() };
      ctx.remind('trial', { at }, message('activate'));
      publish(ctx, 'subscription.created');
    },
    async activate(ctx) {
      // `31L` is the 31st, or the last day of a shorter month.
      ctx.remind('monthly', { cron: `0 0 ${ctx.state.billingDay}L * *` }, message('renew'));
      await bill(ctx);
    },
    renew: bill,
    cancel,
    declined: (ctx, invoice) => publish(ctx, 'invoice.declined', { invoice }),
    collected(ctx, run) {
      const status = run.state === 'done' ? run.result : 'void';
      ctx.state.openInvoices.delete(run.id);
      sql(ctx, 'update public.invoice set status = $2 where id = $1', [run.id, status]);
      publish(ctx, `invoice.${status}`, { invoice: run.id });
      if (status === 'unpaid') cancel(ctx);
    },
    stripeEvent(ctx, event) {
      const { state } = ctx;
      if (state.status === 'new') return;
      if (event.type === 'refunded') {
        const { invoice, cents } = event;
        sql(ctx, 'update public.invoice set refunded = greatest(refunded, $2) where id = $1', [
          invoice,
          cents,
        ]);
        publish(ctx, 'invoice.refunded', { invoice, cents });
      } else if (event.type === 'settled') {
        if (state.openInvoices.has(event.invoice)) ctx.outbox(Collect, event.invoice).tell.settled(event);
      } else if (event.createdMs >= state.cardAtMs) {
        [state.card, state.cardAtMs] = [event.card, event.createdMs];
        for (const invoice of state.openInvoices) ctx.outbox(Collect, invoice).tell.cardChanged();
      }
    },
  },
});
