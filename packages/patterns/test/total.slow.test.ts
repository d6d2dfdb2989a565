import { defineApp } from '@actor/cluster';
import { ask, type ContextOf, durable, live, protocol, withHeaders } from '@actor/core';
import { type TestCluster, testCluster } from '@actor/testkit';
import { expect, test } from 'vitest';
import { manyEntities, total } from '../src/index.ts';
import { device, index, Usage } from './fleet.ts';
import { exportLines } from './restore.ts';

const hostWith = (usage: typeof Usage) =>
  defineApp((cluster) => {
    const meters = manyEntities(cluster, device, { index, totals: { usage } });
    return {
      meters,
      meter: meters.get('m').as(meters.protocol).ask,
      plain: cluster.entities(device.protocol),
      cluster,
      totals: (tenant: string) => live(meters.totals.usage.get(tenant)).totals().get(),
    };
  });
const host = hostWith(Usage);
const simulate = (
  body: (sim: TestCluster<ReturnType<typeof host>>) => unknown,
  ...expectedErrors: RegExp[]
) => testCluster({ host, standalone: true, expectedErrors }, body);

test('a meter that changes every second reports once a minute', () =>
  simulate(async ({ app, sleep }) => {
    const seen = new Set<number>();
    for (let second = 0; second < 180; second++) {
      await app.meter.record({ tenant: 'acme', wh: 1 });
      await sleep(1_000);
      seen.add((await app.totals('acme')).wh);
    }
    expect([...seen].filter((wh) => wh > 0)).toHaveLength(3);
    await sleep(61_000);
    expect(await app.totals('acme')).toEqual({ count: 1, amps: 0, wh: 180 });
    expect(await app.meters.reminders('m')).toEqual([]);
  }));

test('a moved meter takes its current values along, and leaves its readings with the old tenant', () =>
  simulate(async ({ app, sleep }) => {
    await app.meter.change({ tenant: 'old', wh: 100, amps: 6 });
    await app.meter.recount();
    await app.meter.record({ tenant: 'old', wh: 20 });
    await app.meter.record({ tenant: 'new', wh: 3 });
    await sleep(61_000);
    expect(await app.totals('old')).toEqual({ count: 0, amps: 0, wh: 120 });
    expect(await app.totals('new')).toEqual({ count: 1, amps: 6, wh: 3 });
  }));

test.each(['its handler', 'its handle', 'any caller', 'its expiry'])(
  'a meter that %s deletes loses no reading',
  (cause) =>
    simulate(async ({ app, sleep }) => {
      for (const wh of [5, 10]) {
        await app.meter.change({ tenant: 'acme', wh: 5, amps: 6 });
        if (cause === 'its handler') await app.meter.erase();
        else if (cause === 'its handle') await app.meters.delete('m');
        else if (cause === 'any caller') await app.plain.delete('m');
        else await app.meter.endsIn(100);
        await sleep(5_000);
        expect(await app.meters.exists('m')).toBe(false);
        expect(await app.totals('acme')).toEqual({ count: 0, amps: 0, wh });
      }
    }),
);

test('an expiry can be read and removed', () =>
  simulate(async ({ app, sleep, now }) => {
    await app.meter.record({ tenant: 'acme', wh: 5 });
    await app.meter.endsIn(10_000);
    expect(await app.meters.expiresAt('m')).toBeCloseTo(now() + 10_000, -2);
    await app.meter.endsIn(null);
    await sleep(20_000);
    expect(await app.meters.exists('m')).toBe(true);
  }));

test('a fraction leaves the last values in the total, and health names its meter until it is repaired', () =>
  simulate(async ({ app, sleep }) => {
    await app.meter.record({ tenant: 'acme', wh: 5 });
    await app.meter.change({ wh: 5.5 });
    await app.meters.get('other').ask.record({ tenant: 'acme', wh: 1 });
    await sleep(61_000);
    expect(await app.totals('acme')).toEqual({ count: 2, amps: 0, wh: 6 });
    expect(app.cluster.health().warnings?.join()).toMatch(/device\/m \(usage.wh must be an integer/);
    await app.meter.change({ wh: 7 });
    await sleep(61_000);
    expect(await app.totals('acme')).toEqual({ count: 2, amps: 0, wh: 8 });
    expect(app.cluster.health().warnings).toBeUndefined();
  }, /must be an integer/));

test("a deletion and a report call none of the total's functions", async () => {
  let calls = 0;
  const usage: typeof Usage = {
    ...Usage,
    options: { ...Usage.options, by: ({ tenant }) => (calls++, tenant) },
  };
  await testCluster({ host: hostWith(usage), standalone: true }, async ({ app, sleep }) => {
    for (const id of ['reported', 'deleted']) await app.meters.get(id).ask.record({ tenant: 'acme', wh: 5 });
    await app.totals('acme');
    await app.meters.get('deleted').ask.record({ tenant: 'acme', wh: 2 });
    await app.meters.get('reported').ask.record({ tenant: 'acme', wh: 1 });
    calls = 0;
    await app.meters.delete('deleted');
    await sleep(61_000);
    await app.meters.delete('reported');
    await sleep(1_000);
    expect([calls, await app.totals('acme')]).toEqual([0, { count: 0, amps: 0, wh: 13 }]);
  });
});

test('a correction changes a sum, and is stored with its reason', () =>
  simulate(async ({ app, sleep }) => {
    await app.meter.record({ tenant: 'acme', wh: 500 });
    const group = withHeaders(app.meters.totals.usage.get('acme'), { operator: 'ada' }).ask;
    await group.correct({ add: { wh: -200 }, reason: 'A wrong reading' });
    for (const wrong of [{ add: { amps: 1 } }, { add: { wh: 0.5 } }, { add: {} }, { reason: ' ' }])
      await expect(group.correct({ add: { wh: 1 }, reason: 'why', ...wrong })).rejects.toThrow(/expected/);
    await sleep(61_000);
    expect(await app.totals('acme')).toEqual({ count: 1, amps: 0, wh: 300 });
    const lines = await exportLines(app.cluster, 'usage', 'acme');
    expect(lines.filter((line) => line.includes('"collection":"corrections"'))).toEqual([
      expect.stringMatching(/{"add":{"wh":-200},"reason":"A wrong reading","atMs":\d+,"by":"ada"}/),
    ]);
  }));

test('cumulative requires resetOn', () => {
  // @ts-expect-error -- The compiler requires it too.
  const define = () => total('usage', device, { by: () => '', cumulative: { wh: ({ wh }) => wh } });
  expect(define).toThrow(/resetOn.* is required with cumulative/);
});

test('a new total counts the entities that are older than it, also those with an expiry', () =>
  testCluster(
    {
      host: defineApp((cluster) => cluster.entities(device, { index })),
      standalone: true,
    },
    async (sim) => {
      for (const id of ['a', 'b']) await sim.app.get(id).ask.record({ tenant: 'acme', wh: 5 });
      await sim.app.get('b').ask.endsIn(100_000);
      const { app } = await sim.deploy(host);
      expect(await app.totals('acme')).toEqual({ count: 2, amps: 0, wh: 10 });
      await sim.sleep(100_000);
      expect(await app.totals('acme')).toEqual({ count: 1, amps: 0, wh: 10 });
    },
  ));

test.each([
  ['start', { onStart: () => JSON.parse('{') }, Usage.options.by, 12],
  ['be measured', {}, (state: { wh: number }) => (state.wh > 0 ? JSON.parse('{') : undefined), 12],
])("a meter that can't %s is deleted, or expires, and leaves its total", (_, broken, by, wh) =>
  simulate(async (sim) => {
    const meters = ['deleted', 'expired'].map((id) => sim.app.meters.get(id).ask);
    for (const meter of meters) await meter.record({ tenant: 'acme', wh: 5 });
    await sim.app.meters.get('expired').ask.endsIn(600_000);
    await sim.sleep(61_000);
    await sim.app.meters.get('deleted').ask.record({ tenant: 'acme', wh: 2 });
    const member = { ...device, definition: { ...device.definition, ...broken } };
    const usage = { ...Usage, options: { ...Usage.options, by } } as typeof Usage;
    const { app } = await sim.deploy(
      defineApp((cluster) => manyEntities(cluster, member, { index, totals: { usage } })),
    );
    await app.delete('deleted');
    await sim.sleep(600_000);
    expect([await app.exists('deleted'), await app.exists('expired')]).toEqual([false, false]);
    expect(await live(app.totals.usage.get('acme')).totals().get()).toEqual({ count: 0, amps: 0, wh });
  }, /JSON/),
);

const withoutTotals = defineApp((cluster) => manyEntities(cluster, device, { index }));

test('an entity that stored a fraction before it had a total can be called and repaired', () =>
  testCluster({ host: withoutTotals, standalone: true, expectedErrors: [/an integer/] }, async (sim) => {
    await sim.app.get('m').ask.change({ tenant: 'acme', amps: 0.5, wh: 0.5 });
    const { app } = await sim.deploy(host);
    await app.meter.endsIn(null);
    await app.meter.change({ amps: 1, wh: 2 });
    await sim.sleep(61_000);
    expect(await app.totals('acme')).toEqual({ count: 1, amps: 1, wh: 2 });
  }));

test('an expiry can be removed, and otherwise happens, after a rollback to code without totals', () =>
  simulate(async (sim) => {
    for (const id of ['kept', 'expires']) {
      await sim.app.meters.get(id).ask.record({ tenant: 'acme', wh: 5 });
      await sim.app.meters.get(id).ask.endsIn(100_000);
    }
    const { app } = await sim.deploy(withoutTotals);
    await app.get('kept').ask.endsIn(null);
    await sim.sleep(120_000);
    expect.soft(await app.exists('expires')).toBe(false);
    await sim.deploy(host);
    await sim.sleep(120_000);
    expect(await sim.app.meters.exists('kept')).toBe(true);
  }));

test.each(['\ud800', 'a'.repeat(257)])("an entity can't join a group with an invalid id (%#)", (tenant) =>
  simulate(async ({ app, sleep }) => {
    await app.meter.change({ tenant });
    await sleep(61_000);
    expect(await app.meters.totals.usage.count()).toBe(0);
    expect(app.cluster.health().warnings?.join()).toMatch(/usage.by must return/);
  }, /usage.by/),
);

const Account = protocol('account', { add: ask<number>(), forgetAll: ask() });
async function forgetAll(ctx: ContextOf<typeof Account, { state: { cents: number }; event: number }>) {
  for (const { name } of await ctx.reminders()) ctx.forget(name);
}

test.each([
  ['an async handler', forgetAll],
  ['a bound async handler', forgetAll.bind(undefined)],
])('events count, also from onStart, although %s cancels all reminders', (_, handler) => {
  const account = durable(Account, {
    state: () => ({ cents: 0 }),
    apply: (state, cents: number) => void (state.cents += cents),
    onStart: (ctx) => ctx.record(1),
    on: {
      add: (ctx, cents) => ctx.record(cents),
      forgetAll: handler,
    },
  });
  const funds = total('funds', account, {
    by: ({ cents }) => (cents > 0 ? 'all' : undefined),
    current: { cents: ({ cents }) => cents },
  });
  const accounts = defineApp((cluster) => manyEntities(cluster, account, { totals: { funds } }));
  return testCluster({ host: accounts, standalone: true }, async ({ app, sleep }) => {
    await app.get('a').ask.forgetAll();
    await app.get('b').ask.add(10);
    await sleep(61_000);
    expect(await live(app.totals.funds.get('all')).totals().get()).toEqual({ count: 2, cents: 12 });
  });
});
