// Runs a month of a fleet's traffic with `testCluster` alone.

import assert from 'node:assert/strict';
import { reliable } from '@actor/core';
import { testCluster } from '@actor/testkit';
import { test } from 'vitest';
import { charges, host, intervalMs, readingsPerDay } from './fleet.ts';

const days = 32;
const tenants = ['north', 'south'];
const devices = tenants.flatMap((tenant) => [1, 2].map((number) => ({ tenant, id: `${tenant}-${number}` })));
/** One device is offline for two hours of each day. */
const isOffline = (id: string, slot: number): boolean => id === 'north-1' && slot >= 10 && slot < 14;

test(
  'in a month, each reading, alert and bill counts once, and the store levels off',
  { timeout: 600_000 },
  () =>
    testCluster({ host, standalone: true }, async (t) => {
      for (const id of tenants) await t.app.bills.get(id).every({ cron: '0 0 1 * *' }, id);
      const startMs = t.now();
      const sizes: number[] = [];
      for (let round = 0; round < days * readingsPerDay; round += 1) {
        const slot = round % readingsPerDay;
        for (const { id, tenant } of devices)
          if (!isOffline(id, slot))
            await reliable(t.app.devices.get(id)).ask.report({ tenant, wh: 1 }, { key: `${round}` });
        if (round % 400 === 150) await t.crash();
        if (round % 400 === 350) await t.deploy(host);
        await t.drainOutbox();
        await t.skip(startMs + (round + 1) * intervalMs - t.now());
        if (slot === readingsPerDay - 1) sizes.push(t.storedBytes());
      }

      assert.deepEqual(await Promise.all(tenants.map((id) => t.app.tenants.get(id).ask.totals())), [
        { wh: days * (2 * readingsPerDay - 4), alerts: days },
        { wh: days * 2 * readingsPerDay, alerts: 0 },
      ]);
      assert.deepEqual(charges.map(({ tenant }) => tenant).toSorted(), tenants);
      // From day 23, each device holds its last 1,000 keys. Replies expire twice a week, so the size then repeats weekly.
      for (let day = 29; day < days; day += 1)
        assert.ok((sizes[day] ?? Infinity) < 1.02 * (sizes[day - 7] ?? 0), sizes.join(' '));
    }),
);
