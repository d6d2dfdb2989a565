// A fleet service for long tests. Devices keep a day of readings, report them to their tenant, and raise an alert
// when they are silent. A monthly workflow charges each tenant.

import type { ClusterManager } from '@actor/cluster';
import { ask, collection, durable, message, protocol, type StateStoreFactory, tell } from '@actor/core';
import { workflow, workflows } from '@actor/workflow';

export const readingsPerDay = 48;
export const intervalMs: number = 86_400_000 / readingsPerDay;

const History = collection<number>('history');
const Device = protocol('device', { report: ask<{ tenant: string; wh: number }>(), silent: tell<string>() });
const Tenant = protocol('tenant', {
  add: tell<number>(),
  alert: tell(),
  totals: ask<void, { wh: number; alerts: number }>(),
});

const device = durable(Device, {
  state: () => ({ readings: 0 }),
  on: {
    report(ctx, { tenant, wh }) {
      ctx.collection(History).put(`${ctx.state.readings++ % readingsPerDay}`, wh);
      ctx.outbox(Tenant, tenant).tell.add(wh);
      ctx.remind('silence', { afterMs: 2.5 * intervalMs }, message('silent', tenant));
    },
    silent: (ctx, tenant) => ctx.outbox(Tenant, tenant).tell.alert(),
  },
});

const tenant = durable(Tenant, {
  state: () => ({ wh: 0, alerts: 0 }),
  on: {
    add: (ctx, wh) => void (ctx.state.wh += wh),
    alert: (ctx) => void (ctx.state.alerts += 1),
    totals: ({ state }) => ({ wh: state.wh, alerts: state.alerts }),
  },
});

export const charges: { tenant: string; wh: number }[] = [];
const bill = workflow(protocol('bill', { run: ask<string, void>() }), async (run, id) => {
  const { wh } = await run.entities(Tenant).get(id).ask.totals();
  await run.step('charge', () => void charges.push({ tenant: id, wh }));
});

export const host = (cluster: ClusterManager, store: StateStoreFactory) => ({
  devices: cluster.entities(device, { store }),
  tenants: cluster.entities(tenant, { store }),
  bills: workflows(cluster, bill, { store }),
});
