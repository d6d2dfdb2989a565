import { defineApp } from '@actor/cluster';
import { ask, type ContextOf, durable, live, protocol } from '@actor/core';
import { type TestCluster, testCluster } from '@actor/testkit';
import { expect, test } from 'vitest';
import { callEveryMatch, manyEntities, total } from '../src/index.ts';
import { device, index, Usage } from './fleet.ts';

const hostWith = (usage: typeof Usage) =>
  defineApp((cluster) => {
    const meters = manyEntities(cluster, device, { index, totals: { usage } });
    return {
      meters,
      meter: meters.get('m').as(meters.protocol).ask,
      plain: cluster.entities(device.protocol),
      recounts: callEveryMatch(cluster, meters, { name: 'recount', call: 'recount' }),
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

test('a fraction is rejected', () =>
  simulate(async ({ app }) => {
    await expect(app.meter.record({ tenant: 'acme', wh: 0.1 })).rejects.toThrow(
      /usage.wh must be an integer/,
    );
  }, /must be an integer/));

test('a total catches up without a further change, after its reminder has failed for an hour', async () => {
  let isBroken = false;
  const flaky = total('usage', device, {
    by: (state) => state.tenant,
    current: { amps: (state) => (isBroken ? Number.NaN : state.amps) },
    cumulative: { wh: (state) => state.wh },
  });
  await testCluster(
    { host: hostWith(flaky), standalone: true, expectedErrors: [/NaN/] },
    async ({ app, sleep }) => {
      await app.meter.record({ tenant: 'acme', wh: 5 });
      isBroken = true;
      await sleep(3_600_000);
      expect((await app.totals('acme')).wh).toBe(0);
      isBroken = false;
      await sleep(61_000);
      expect((await app.totals('acme')).wh).toBe(5);
    },
  );
});

test('a recount adds the entities that are older than the total, also those with an expiry', () =>
  testCluster(
    {
      host: defineApp((cluster) => cluster.entities(device, { index })),
      standalone: true,
    },
    async (sim) => {
      for (const id of ['a', 'b']) await sim.app.get(id).ask.record({ tenant: 'acme', wh: 5 });
      await sim.app.get('b').ask.endsIn(100_000);
      const { app } = await sim.deploy(host);
      for (const id of ['once', 'twice']) await app.recounts.get(id).run({ where: {} });
      await sim.drainOutbox();
      expect(await app.totals('acme')).toEqual({ count: 2, amps: 0, wh: 10 });
      await sim.sleep(100_000);
      expect(await app.totals('acme')).toEqual({ count: 1, amps: 0, wh: 10 });
    },
  ));

test.each([
  ['start', { onStart: () => JSON.parse('{') }, Usage.options.by, 12],
  ['be measured', {}, (state: { wh: number }) => (state.wh > 0 ? JSON.parse('{') : undefined), 10],
])("a meter that can't %s is deleted, or expires, and leaves its total", (_, broken, by, wh) =>
  simulate(async (sim) => {
    const meters = ['deleted', 'expired'].map((id) => sim.app.meters.get(id).ask);
    for (const meter of meters) await meter.record({ tenant: 'acme', wh: 5 });
    await sim.app.meters.get('expired').ask.endsIn(600_000);
    await sim.sleep(61_000);
    await sim.app.meters.get('deleted').ask.record({ tenant: 'acme', wh: 2 });
    const member = { ...device, definition: { ...device.definition, ...broken } };
    const usage = total('usage', device, { ...Usage.options, by }) as typeof Usage;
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
  testCluster({ host: withoutTotals, standalone: true }, async (sim) => {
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

test.each(['\ud800', 'a'.repeat(257)])("a handler can't join a group with an invalid id (%#)", (tenant) =>
  simulate(({ app }) => expect(app.meter.change({ tenant })).rejects.toThrow(/usage.by/), /usage.by/),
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
