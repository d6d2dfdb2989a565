// Totals whose members or groups are restored, reset, or changed by code without the total.
import { type ClusterManager, defineApp } from '@actor/cluster';
import { ask, durable, live, message, protocol } from '@actor/core';
import { type TestCluster, testCluster } from '@actor/testkit';
import { expect, test } from 'vitest';
import { callEveryMatch, manyEntities, total } from '../src/index.ts';
import { device, index, Usage } from './fleet.ts';
import { exportEntity, exportLines } from './restore.ts';

const hostWith = (options?: Partial<typeof Usage.options>) =>
  defineApp((cluster) => {
    const usage = total('usage', device, { ...Usage.options, ...options });
    const meters = manyEntities(cluster, device, { index, totals: { usage } });
    const recounts = callEveryMatch(cluster, meters, { name: 'recount', call: 'recount' });
    return { cluster, meters, recounts, meter: meters.get('m').ask };
  });
const withoutTotals = defineApp((cluster) => ({
  cluster,
  ...manyEntities(cluster, device, { index }),
}));
type Sim = TestCluster<ReturnType<ReturnType<typeof hostWith>>>;

const simulate = (body: (sim: Sim) => unknown, host = hostWith(), ...expectedErrors: RegExp[]) =>
  testCluster({ host, standalone: true, expectedErrors }, body);

/** Recounts, and resolves with the count and the energy of the tenants "a" and "b". */
async function recount({ app }: Sim, where = {}) {
  await app.recounts.get('r').run({ where }, { replace: true });
  const totals = await Promise.all(
    [...'ab'].map((id) => live(app.meters.totals.usage.get(id)).totals().get()),
  );
  return totals.map(({ count, wh }) => `${count}: ${wh} Wh`).join(', ');
}

const exportOf = async ({ app }: Sim, type: string, id: string) =>
  (await exportLines(app.cluster, type, id)).join('\n');

test.each<[string, (app: Sim['app']) => Promise<void>]>([
  ['deleted', ({ meter }) => meter.erase()],
  ['moved', ({ meter }) => meter.change({ tenant: 'b' })],
  ['reset', ({ meter }) => meter.change({ wh: 0 })],
  ['given a wrong reading', ({ meter }) => meter.change({ wh: 9_999 })],
])('a meter that was %s and is restored counts once, although it had not reported yet', (_, change) =>
  simulate(async (sim) => {
    await sim.app.meter.record({ tenant: 'a', wh: 1_000 });
    const restore = await exportEntity(sim.app.cluster, 'device', 'm');
    await change(sim.app);
    await recount(sim);
    await restore();
    await sim.app.meter.record({ tenant: 'a', wh: 5 });
    expect(await recount(sim)).toBe('1: 1005 Wh, 0: 0 Wh');
  }),
);

test.each<[string, (app: Sim['app']) => Promise<unknown>, string]>([
  ['does nothing', async () => {}, '1: 100 Wh, 0: 0 Wh'],
  ['repeats the move', ({ meter }) => meter.record({ tenant: 'b', wh: 50 }), '0: 100 Wh, 1: 50 Wh'],
])('a meter that has moved and recorded is restored, and %s', (_, next, expected) =>
  simulate(async (sim) => {
    await sim.app.meter.record({ tenant: 'a', wh: 100 });
    const restore = await exportEntity(sim.app.cluster, 'device', 'm');
    await sim.app.meter.record({ tenant: 'b', wh: 50 });
    await recount(sim);
    await restore();
    await next(sim.app);
    expect(await recount(sim)).toBe(expected);
  }),
);

test('a meter that is restored to a time before its first group counts once', () =>
  simulate(async (sim) => {
    await sim.app.meter.change({ amps: 6 });
    const restore = await exportEntity(sim.app.cluster, 'device', 'm');
    for (const _ of [1, 2]) {
      await sim.app.meter.record({ tenant: 'a', wh: 50 });
      expect(await recount(sim)).toBe('1: 50 Wh, 0: 0 Wh');
      await restore();
    }
  }));

/** Exports a meter of the tenant "a" with 100 Wh under code without the total, and then deploys the total. */
async function exportBeforeTotal(sim: Sim, options?: Partial<typeof Usage.options>) {
  const { app } = await sim.deploy(withoutTotals);
  await app.get('m').ask.record({ tenant: 'a', wh: 100 });
  const restore = await exportEntity(app.cluster, 'device', 'm');
  await sim.deploy(hostWith(options));
  await recount(sim);
  return () => restore(sim.app.cluster);
}

test.each([
  ['zero', 'a'],
  ['zero', 'b'],
  ['decrease', 'a'],
  ['decrease', 'b'],
] as const)(
  'with resetOn %s, a meter in %s counts once after restores from before the total',
  (resetOn, tenant) =>
    simulate(async (sim) => {
      const restore = await exportBeforeTotal(sim, { resetOn });
      for (const _ of [1, 2]) {
        await sim.app.meter.record({ tenant, wh: 50 });
        await recount(sim);
        const warnings = await restore();
        await sim.app.meter.record({ tenant: 'a', wh: 5 });
        expect(await recount(sim)).toBe('1: 105 Wh, 0: 0 Wh');
        expect(warnings).toEqual([expect.stringMatching(/if it was moved or deleted/)]);
      }
    }),
);

test('the import warns if it restores a deleted meter from before the total', () =>
  simulate(async (sim) => {
    const restore = await exportBeforeTotal(sim);
    await sim.app.meter.erase();
    expect(await restore()).toEqual([expect.stringMatching(/"usage" may count a restored member twice/)]);
  }));

test.each<[string, number, (app: Sim['app']) => Promise<unknown>, RegExp[]]>([
  ['has stayed', 5_000, async () => {}, []],
  ['was deleted recently', 0, ({ meter }) => meter.erase(), []],
  ['was deleted long ago', 5_000, ({ meter }) => meter.erase(), [/older than keepMs/]],
  [
    'has moved 30 times',
    0,
    async ({ meter }) => {
      for (let at = 0; at < 30; at++) await meter.record({ tenant: `other-${at}`, wh: 1 });
    },
    [/can't take back/],
  ],
])('the import of a meter that %s warns only if the total may stay wrong', (_, ageMs, change, expected) =>
  simulate(
    async (sim) => {
      await sim.app.meter.record({ tenant: 'a', wh: 100 });
      const restore = await exportEntity(sim.app.cluster, 'device', 'm');
      await change(sim.app);
      await sim.sleep(ageMs);
      expect(await restore()).toEqual(expected.map((text) => expect.stringMatching(text)));
    },
    hostWith({ keepMs: 2_000 }),
  ),
);

test("a restored meter's reminders are counted, so that its shard keeps looking for due ones", () =>
  simulate(async ({ app: { cluster, meter, meters }, sleep }) => {
    await meter.record({ tenant: 'a', wh: 100 });
    await meters.remind('m', 'end', { afterMs: 3_600_000 }, message('erase'));
    const restore = await exportEntity(cluster, 'device', 'm');
    await meters.forget('m', 'end');
    await restore();
    await sleep(11_000);
    expect(cluster.inspect().entities.find(({ kind }) => kind === 'device')?.reminders).toBe(1);
  }));

test('a restore takes back a false reset', () =>
  simulate(
    async (sim) => {
      await sim.app.meter.record({ tenant: 'a', wh: 100 });
      const restore = await exportEntity(sim.app.cluster, 'device', 'm');
      await sim.app.meter.change({ wh: 99 });
      expect(await recount(sim)).toBe('1: 199 Wh, 0: 0 Wh');
      await restore();
      expect(await recount(sim)).toBe('1: 100 Wh, 0: 0 Wh');
    },
    hostWith({ resetOn: 'decrease' }),
  ));

test('a meter that is older than the total, and is recreated by code without it, adds to its predecessor', () =>
  simulate(async (sim) => {
    for (const wh of [100, 20]) {
      const { app } = await sim.deploy(withoutTotals);
      await app.delete('m');
      await app.get('m').ask.record({ tenant: 'a', wh });
      await sim.deploy(hostWith());
      expect(await recount(sim)).toBe(`1: ${wh === 100 ? 100 : 120} Wh, 0: 0 Wh`);
    }
  }));

test("a recount repairs a restored group's former members, and doesn't bring back an erased group", () =>
  simulate(async (sim) => {
    const { cluster, meter, meters } = sim.app;
    await meter.record({ tenant: 'a', wh: 100 });
    await recount(sim);
    const restore = await exportEntity(cluster, 'usage', 'a');
    await meter.record({ tenant: 'a', wh: 10 });
    await meter.record({ tenant: 'b', wh: 7 });
    await recount(sim);
    await restore();
    expect(await recount(sim)).toBe('0: 110 Wh, 1: 7 Wh');
    await meters.totals.usage.delete('a');
    expect(await recount(sim)).toBe('0: 0 Wh, 1: 7 Wh');
    await sim.skip(2 * 86_400_000);
    await sim.sleep(61_000);
    expect(await meters.totals.usage.exists('a')).toBe(false);
  }));

test('a meter that returns to a group after 30 others keeps both shares there, and lists only 20', () =>
  simulate(async (sim) => {
    const others = Array.from({ length: 30 }, (_, at) => `other-${at}`);
    for (const tenant of ['a', ...others, 'a']) await sim.app.meter.record({ tenant, wh: 5 });
    expect(await recount(sim)).toBe('1: 10 Wh, 0: 0 Wh');
    expect((await exportOf(sim, 'device', 'm')).match(/other-/g)).toHaveLength(20);
  }));

test('a group retains nothing that names a deleted meter, and only the shares of about `keepMs`', () =>
  simulate(
    async (sim) => {
      for (let round = 0; round < 30; round++) {
        await sim.app.meters.get(`ada-${round}`).ask.record({ tenant: 'a', wh: 1 });
        await sim.app.meters.delete(`ada-${round}`);
        await sim.sleep(2_000);
      }
      const stored = await exportOf(sim, 'usage', 'a');
      expect(stored).not.toMatch(/ada-|"members"/);
      expect(stored.match(/"collection":"shares"/g)?.length).toBeLessThan(5);
      expect(await recount(sim)).toBe('0: 30 Wh, 0: 0 Wh');
      expect(await exportOf(sim, 'usage', 'a')).not.toMatch(/"collection"/);
    },
    hostWith({ keepMs: 1_000 }),
  ));

test.each(['restored', 'deleted'])(
  "a recount rebuilds a %s group, without a previous tenant's readings",
  (how) =>
    simulate(async (sim) => {
      const { cluster, meter, meters } = sim.app;
      await meters.get('gone').ask.change({ tenant: 'b' });
      await meter.record({ tenant: 'a', wh: 100 });
      await recount(sim);
      const restore = await exportEntity(cluster, 'usage', 'b');
      await meter.record({ tenant: 'b', wh: 7 });
      await meters.delete('gone');
      await recount(sim);
      await (how === 'restored' ? restore() : meters.totals.usage.delete('b'));
      expect(await recount(sim)).toBe('0: 100 Wh, 1: 7 Wh');
    }),
);

test('a recount finds the moves, deletions and resets of code without the total', () =>
  simulate(async (sim) => {
    for (const id of ['m', 'moves', 'goes', 'returns'])
      await sim.app.meters.get(id).ask.record({ tenant: 'a', wh: 100 });
    await recount(sim);
    const { app } = await sim.deploy(withoutTotals);
    await app.get('m').ask.change({ wh: 0 });
    await app.get('moves').ask.record({ tenant: 'b', wh: 7 });
    for (const id of ['goes', 'returns']) await app.delete(id);
    await app.get('returns').ask.record({ tenant: 'a', wh: 20 });
    await sim.deploy(hostWith());
    await sim.app.meter.change({ wh: 1 });
    await sim.deploy(hostWith());
    expect(await recount(sim)).toBe('2: 421 Wh, 1: 7 Wh');
  }));

test('a recount follows a change of `by`, and one with a filter removes no member', () =>
  simulate(async (sim) => {
    await sim.app.meter.record({ tenant: 'a', wh: 100 });
    await recount(sim);
    await sim.deploy(hostWith({ by: ({ tenant }) => tenant && 'b' }));
    expect(await recount(sim, { amps: 1 })).toBe('1: 100 Wh, 0: 0 Wh');
    expect(await recount(sim)).toBe('0: 100 Wh, 1: 0 Wh');
  }));

test.each([
  ['zero', { tenant: 'b', wh: 0 }, '0: 1000 Wh, 1: 5 Wh'],
  ['zero', { tenant: 'a', wh: 0 }, '1: 1005 Wh, 0: 0 Wh'],
  ['zero', { tenant: 'a', wh: 30 }, '1: 35 Wh, 0: 0 Wh'],
  ['decrease', { tenant: 'a', wh: 30 }, '1: 1035 Wh, 0: 0 Wh'],
  ['decrease', { tenant: 'b', wh: 30 }, '0: 1000 Wh, 1: 35 Wh'],
] as const)('with resetOn %s, a fall to %o and 5 Wh more give %s', (resetOn, fields, expected) =>
  simulate(async (sim) => {
    await sim.app.meter.record({ tenant: 'a', wh: 1_000 });
    await sim.app.meter.change(fields);
    await sim.app.meter.record({ tenant: fields.tenant, wh: 5 });
    expect(await recount(sim)).toBe(expected);
  }, hostWith({ resetOn })),
);

test('a move that is rolled back after its handler starts no share', () =>
  simulate(
    async (sim) => {
      await sim.app.meter.record({ tenant: 'a', wh: 100 });
      await expect(sim.app.meter.change({ tenant: 'b', amps: Number.NaN })).rejects.toThrow(/amps/);
      expect(await recount(sim)).toBe('1: 100 Wh, 0: 0 Wh');
    },
    hostWith({ current: {} }),
    /amps/,
  ));

test('reading a sum that is too large to be exact fails, until the sum is small enough again', () =>
  simulate(
    async (sim) => {
      await sim.app.meter.record({ tenant: 'a', wh: 5 });
      await recount(sim);
      await sim.app.meters.get('huge').ask.record({ tenant: 'a', wh: Number.MAX_SAFE_INTEGER });
      await sim.app.meter.record({ tenant: 'a', wh: 5 });
      await expect(recount(sim)).rejects.toThrow(/usage.wh is 9007199254741001, which is too large/);
      await sim.app.meters.get('huge').ask.change({ wh: 1 });
      expect(await recount(sim)).toBe('2: 11 Wh, 0: 0 Wh');
    },
    hostWith(),
    /too large/,
  ));

test('an expiry that has failed for hours happens once the total is fixed', () =>
  simulate(
    async (sim) => {
      await sim.app.meter.record({ tenant: 'a', wh: 5 });
      await sim.app.meter.endsIn(300_000);
      await recount(sim);
      await sim.deploy(hostWith({ cumulative: { wh: () => Number.NaN } }));
      for (let hour = 0; hour < 12; hour++) await sim.skip(3_600_000);
      await sim.deploy(hostWith());
      await sim.sleep(61_000);
      expect(await sim.app.meters.exists('m')).toBe(false);
      expect(await recount(sim)).toBe('0: 5 Wh, 0: 0 Wh');
    },
    hostWith(),
    /NaN/,
  ));

const order = durable(protocol('order', { pay: ask() }), {
  state: ({ status }: { status: string }) => ({ status, lines: [] as string[] }),
  on: { pay() {} },
});

test.each([
  [total('t', order, { by: ({ status }) => status }), /t.by must return undefined for the initial state/],
  [total('t', order, { by: ({ lines }) => lines.reduce((a) => a) }), /t throws for the initial state/],
  [{ by: () => '' } as never, /totals.t must be the result of total/],
])("a total with which no entity could start stops the node's start (%#)", async (t, cause) => {
  const host = (cluster: ClusterManager) =>
    manyEntities(cluster, order, { args: () => ({ status: 'new' }), totals: { t } });
  await expect(testCluster({ host: defineApp(host), standalone: true }, () => {})).rejects.toThrow(cause);
});
