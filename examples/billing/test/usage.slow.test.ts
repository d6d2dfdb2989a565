// Tests metered usage in simulated time.

import type { ClusterManager } from '@actor/cluster';
import { fakePostgres, testCluster } from '@actor/testkit';
import { expect, test } from 'vitest';
import { exportEntity } from '../../../packages/patterns/test/restore.ts';
import { app } from '../src/app.ts';

const day = 86_400_000;

test('each unit is billed once, through a move, a replaced meter, a restore and a correction', () => {
  const db = fakePostgres();
  const charged: Record<string, number> = {};
  const host = (cluster: ClusterManager) => ({
    cluster,
    ...app(cluster, db.state, {
      db,
      messages: () => Promise.resolve([]),
      post: () => Promise.resolve(200),
      charge({ id, cents }) {
        charged[id] = cents;
        return Promise.resolve({ id, status: 'succeeded' });
      },
    }),
  });
  return testCluster({ host, standalone: true }, async (t) => {
    const { cluster, meters, subscriptions } = t.app;
    const meter = meters.get('m').ask;
    const record = (units: number, atMs = t.now()) =>
      meter.record({ units, at: new Date(atMs).toISOString() }).then(() => t.sleep(61_000));
    const trialEnd = new Date(t.now() + day).toISOString();
    for (const id of ['ada', 'bob'])
      await subscriptions
        .get(id)
        .ask.create({ tenant: 'acme', card: 'pm_visa', cents: 900, centsPerUnit: 2, trialEnd });
    async function expectInvoices(number: number, units: { ada: number; bob: number }): Promise<void> {
      while (charged[`bob-${number}`] === undefined) await t.skip(day).then(() => t.sleep(5_000));
      expect([charged[`ada-${number}`], charged[`bob-${number}`]]).toEqual([
        900 + 2 * units.ada,
        900 + 2 * units.bob,
      ]);
    }

    await meter.assign({ customer: 'ada' });
    await record(1_000);
    await record(990, t.now() - day);
    const restore = await exportEntity(cluster, 'meter', 'm');
    await meter.assign({ customer: 'bob' });
    await record(1_500);
    await expectInvoices(1, { ada: 1_000, bob: 500 });

    await restore();
    for (const units of [1_600, 3]) await record(units);
    await meters.totals.usage.get('bob').ask.correct({ add: { units: -200 }, reason: 'The meter ran fast.' });
    await expectInvoices(2, { ada: 103, bob: 0 });

    await meter.assign({ customer: 'bob' });
    await record(253);
    await expectInvoices(3, { ada: 0, bob: 50 });
  });
});
