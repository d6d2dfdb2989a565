import { defineApp } from '@actor/cluster';
import { live, type StateStoreFactory } from '@actor/core';
import { sleepOn, testCluster } from '@actor/testkit';
import { expect, test } from 'vitest';
import { isFullSizeOn } from '../../testkit/test/rotation.mjs';
import { manyEntities } from '../src/index.ts';
import { inBatches, withSlowWrites } from './faults.ts';
import { device, Usage } from './fleet.ts';

const app = defineApp((cluster) => {
  const meters = manyEntities(cluster, device, { totals: { usage: Usage } });
  return { cluster, meters, totals: () => live(meters.totals.usage.get('acme')).totals().get() };
});
const idsOf = (length: number) => Array.from({ length }, (_, at) => `m${at}`);
const options = { standalone: true, timeoutMs: 3_600_000 };
const [size, writeMs] = isFullSizeOn('Tuesday') ? [20_000, 10] : [2_000, 100];

test(`${size} members lag by at most 90 s with writes of ${writeMs} ms`, { timeout: 900_000 }, () =>
  testCluster({ ...options, host: withSlowWrites(app, () => writeMs / 2) }, async (sim) => {
    for (const round of [1, 2]) {
      const startMs = sim.now();
      await inBatches(idsOf(size), (id) => sim.app.meters.get(id).ask.record({ tenant: 'acme', wh: 1 }));
      await sim.sleep(startMs + 90_000 - sim.now());
      expect(await sim.app.totals()).toEqual({ count: size, amps: 0, wh: round * size });
    }
  }),
);

test('health names a group that falls behind, and its members can be deleted', { timeout: 900_000 }, () => {
  let groupWriteMs = 1_500;
  const host = (cluster: Parameters<typeof app>[0], createStore: StateStoreFactory) =>
    app(cluster, (context) => {
      const store = createStore(context);
      const save: typeof store.save = async (key, ...rest) => {
        if (key.startsWith('usage/')) await sleepOn(cluster, groupWriteMs);
        return store.save(key, ...rest);
      };
      return { ...store, save };
    });
  return testCluster({ ...options, host }, async ({ app: { cluster, meters, totals }, sleep }) => {
    await inBatches(idsOf(12_000), (id) => meters.get(id).ask.record({ tenant: 'acme', wh: 1 }));
    await inBatches(idsOf(12_000), (id) => meters.get(id).ask.erase());
    await sleep(100_000);
    expect(cluster.health().warnings?.join()).toMatch(/usage\/acme is over a minute behind/);
    groupWriteMs = 0;
    await sleep(60_000);
    expect(await totals()).toEqual({ count: 0, amps: 0, wh: 12_000 });
    expect(cluster.health().warnings).toBeUndefined();
  });
});
