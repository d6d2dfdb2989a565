import { type ClusterManager, defineApp } from '@actor/cluster';
import { live, type StateStoreFactory } from '@actor/core';
import { sleepOn, testCluster } from '@actor/testkit';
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

/** Delays each read of the meter "z", which a recount reaches last. */
const withSlowMeter =
  (host: ReturnType<typeof hostWith>) => (cluster: ClusterManager, createStore: StateStoreFactory) =>
    host(cluster, (context) => {
      const store = createStore(context);
      async function load(...given: Parameters<typeof store.load>) {
        if (given[0] === 'device/z') await sleepOn(cluster, 4_500);
        return store.load(...given);
      }
      return { ...store, load };
    });

test.each([
  ['a rolling deploy', { nodes: 3 }, '2'],
  ['a restart under the same version', { standalone: true }, '1'],
])('after %s, a function that has changed for one member rejects reads', (_, size, appVersion) =>
  testCluster({ host: hostWith(), ...size }, async (sim) => {
    for (const id of [...idsOf(3), 'z'])
      await sim.app.meters.get(id).ask.change({ tenant: 'a', amps: id === 'z' ? 9 : 1 });
    await sim.sleep(62_000);
    const capped = hostWith({ current: { amps: ({ amps }) => Math.min(amps, 5) } });
    const { app } = await sim.deploy(withSlowMeter(capped), { appVersion });
    await expect(app.view('a').get()).rejects.toThrow(/being recounted/);
    await sim.sleep(60_000);
    expect(await app.view('a').get()).toEqual({ count: 4, amps: 8, wh: 0 });
  }),
);

test('a total stays readable while it is recounted after the crash of a node', () =>
  testCluster({ host: withSlowMeter(hostWith()), nodes: 3 }, async (sim) => {
    await sim.app.meters.get('z').ask.change({ tenant: 'a' }, { timeoutMs: 60_000 });
    await sim.sleep(62_000);
    await sim.crash('node-2');
    for (let left = 20; left > 0; left--) {
      expect(await sim.app.view('a').get()).toEqual({ count: 1, amps: 0, wh: 0 });
      await sim.sleep(1_000);
    }
  }));

test.each([
  ['was stored', 62_000],
  ['had no report yet', 0],
])('a deleted group that %s gets no usage from before its deletion', (_, waitMs) =>
  testCluster({ host: hostWith(), standalone: true }, async (sim) => {
    const { meters, view } = sim.app;
    const record = (id: string, wh: number) => meters.get(id).ask.record({ tenant: 'a', wh });
    await record('leaves', 1_000);
    await sim.sleep(waitMs);
    await view('a').get();
    await Promise.all([record('leaves', 100), record('stays', 20)]);
    await meters.totals.usage.delete('a');
    await meters.delete('leaves');
    await sim.drainOutbox();
    expect(await meters.totals.usage.exists('a')).toBe(false);
    await record('new', 3);
    await sim.sleep(62_000);
    expect(await view('a').get()).toEqual({ count: 2, amps: 0, wh: 3 });
  }),
);
