import { defineApp } from '@actor/cluster';
import { live } from '@actor/core';
import { testCluster } from '@actor/testkit';
import { expect, test } from 'vitest';
import { manyEntities } from '../src/index.ts';
import { withSlowWrites } from './faults.ts';
import { device, Usage } from './fleet.ts';

let starts = 0;
const meter = { ...device, definition: { ...device.definition, onStart: () => void starts++ } };
const hostWith = (options: Partial<typeof Usage.options> = {}) =>
  defineApp((cluster) => {
    const usage = { ...Usage, options: { ...Usage.options, ...options } };
    const meters = manyEntities(cluster, meter, { totals: { usage } });
    return { meters, view: (tenant: string) => live(meters.totals.usage.get(tenant)).totals() };
  });
const withoutTotal = defineApp((cluster) => cluster.entities(meter));
const idsOf = (length: number) => Array.from({ length }, (_, at) => `m${at}`);

test('a group drops the members that code without the total has deleted', () =>
  testCluster({ host: hostWith(), standalone: true }, async (sim) => {
    await Promise.all(idsOf(50).map((id) => sim.app.meters.get(id).ask.record({ tenant: 'a', wh: 1 })));
    await sim.sleep(62_000);
    const { app } = await sim.deploy(withoutTotal);
    await Promise.all(idsOf(49).map((id) => app.delete(id)));
    await sim.deploy(hostWith());
    expect(await sim.app.view('a').get()).toEqual({ count: 1, amps: 0, wh: 50 });
  }));

test('a new total rejects reads until it is right, and a watch waits', () =>
  testCluster({ host: withoutTotal, standalone: true }, async (sim) => {
    await Promise.all(idsOf(120).map((id) => sim.app.get(id).ask.record({ tenant: 'a', wh: 1 })));
    const { app } = await sim.deploy(withSlowWrites(hostWith(), () => 500));
    const watched = app.view('a')[Symbol.asyncIterator]();
    const first = watched.next();
    const error = await app
      .view('a')
      .get({ timeoutMs: 60_000 })
      .catch((thrown: unknown) => thrown);
    expect(error).toMatchObject({ retryable: true, message: expect.stringMatching(/being recounted/) });
    expect((await first).value).toEqual({ count: 120, amps: 0, wh: 120 });
    await watched.return?.();
  }));

test('a total follows a change of its functions, and a restart without one activates no member', () =>
  testCluster({ host: hostWith(), standalone: true }, async (sim) => {
    await sim.app.meters.get('m').ask.change({ tenant: 'a', amps: 6, wh: 100 });
    await sim.sleep(62_000);
    starts = 0;
    await sim.deploy(hostWith());
    expect([await sim.app.view('a').get(), starts]).toEqual([{ count: 1, amps: 6, wh: 100 }, 0]);
    await sim.deploy(
      hostWith({ by: ({ tenant }) => tenant && 'b', current: { amps: ({ amps }) => 2 * amps } }),
    );
    expect(await sim.app.view('a').get()).toEqual({ count: 0, amps: 0, wh: 100 });
    expect(await sim.app.view('b').get()).toEqual({ count: 1, amps: 12, wh: 0 });
  }));
