import { defineApp } from '@actor/cluster';
import { live } from '@actor/core';
import { testCluster } from '@actor/testkit';
import { expect, test } from 'vitest';
import { callEveryMatch, manyEntities } from '../src/index.ts';
import { device, Usage } from './fleet.ts';

const withTotal = defineApp((cluster) => {
  const meters = manyEntities(cluster, device, { totals: { usage: Usage } });
  return { meters, recounts: callEveryMatch(cluster, meters, { name: 'recount', call: 'recount' }) };
});
const withoutTotal = defineApp((cluster) => manyEntities(cluster, device, {}));

test('the total of a large group is exact as soon as its recount has finished', () =>
  testCluster({ host: withTotal, standalone: true }, async (sim) => {
    const ids = Array.from({ length: 400 }, (_, at) => `m${at}`);
    await Promise.all(ids.map((id) => sim.app.meters.get(id).ask.record({ tenant: 'a', wh: 1 })));
    await sim.sleep(62_000);
    const { app } = await sim.deploy(withoutTotal);
    await Promise.all(ids.slice(1).map((id) => app.delete(id)));
    await sim.deploy(withTotal);
    await sim.app.recounts.get('r').run({ where: {} });
    const totals = await live(sim.app.meters.totals.usage.get('a')).totals().get();
    expect(totals).toEqual({ count: 1, amps: 0, wh: 400 });
  }));
