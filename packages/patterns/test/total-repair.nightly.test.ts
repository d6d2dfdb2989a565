// Totals whose members or groups are restored, reset, or changed by code without the total.
import { type ClusterManager, defineApp } from '@actor/cluster';
import { ask, durable, live, message, protocol } from '@actor/core';
import { type TestCluster, testCluster } from '@actor/testkit';
import { expect, test } from 'vitest';
import { manyEntities, total } from '../src/index.ts';
import { device, index, Usage } from './fleet.ts';
import { exportEntity, exportLines } from './restore.ts';

const hostWith = (options?: Partial<typeof Usage.options>) =>
  defineApp((cluster) => {
    const usage = { ...Usage, options: { ...Usage.options, ...options } };
    const meters = manyEntities(cluster, device, { index, totals: { usage } });
    return { cluster, meters, meter: meters.get('m').ask };
  });
const withoutTotals = defineApp((cluster) => ({
  cluster,
  ...manyEntities(cluster, device, { index }),
}));
type Sim = TestCluster<ReturnType<ReturnType<typeof hostWith>>>;

const simulate = (body: (sim: Sim) => unknown, host = hostWith(), ...expectedErrors: RegExp[]) =>
  testCluster({ host, standalone: true, expectedErrors }, body);

/** Waits for the reports, and resolves with the count and the energy of the tenants "a" and "b". */
async function sums({ app, sleep }: Sim) {
  await sleep(61_000);
  const totals = await Promise.all(
    [...'ab'].map((id) => live(app.meters.totals.usage.get(id)).totals().get()),
  );
  return totals.map(({ count, wh }) => `${count}: ${wh} Wh`).join(', ');
}

const exportOf = async ({ app }: Sim, type: string, id: string) =>
  (await exportLines(app.cluster, type, id)).join('\n');

test.each<[string, (app: Sim['app']) => Promise<void>, number, string]>([
  ['has not changed', async () => {}, 1_600, '1: 1600 Wh, 0: 0 Wh'],
  ['has moved', ({ meter }) => meter.change({ tenant: 'b', wh: 1_500 }), 1_600, '1: 1100 Wh, 0: 500 Wh'],
  [
    'has read more than its next reading',
    ({ meter }) => meter.change({ wh: 2_000 }),
    1_600,
    '1: 2000 Wh, 0: 0 Wh',
  ],
  ['was replaced', ({ meter }) => meter.change({ wh: 50 }), 60, '1: 1060 Wh, 0: 0 Wh'],
  [
    'was deleted',
    ({ meter }) => meter.change({ wh: 1_500 }).then(() => meter.erase()),
    1_600,
    '1: 1500 Wh, 0: 0 Wh',
  ],
])('a meter that %s since its export is restored, and counts nothing twice', (_, change, wh, expected) =>
  simulate(
    async (sim) => {
      await sim.app.meter.record({ tenant: 'a', wh: 1_000 });
      const restore = await exportEntity(sim.app.cluster, 'device', 'm');
      await change(sim.app);
      await restore();
      expect(await sums(sim)).toMatch(/^1: .* 0: /);
      await sim.app.meter.change({ wh });
      expect(await sums(sim)).toBe(expected);
      await sim.app.meter.change({ tenant: 'b' });
      await sim.app.meter.change({ wh: wh + 401 });
      expect(await sums(sim)).toMatch(/1: (1|401|901) Wh$/);
    },
    hostWith({ resetOn: 'decrease' }),
  ),
);

test('a meter that is restored from before the total counts from its next reading', () =>
  simulate(async (sim) => {
    const { app } = await sim.deploy(withoutTotals);
    await app.get('m').ask.record({ tenant: 'a', wh: 100 });
    const restore = await exportEntity(app.cluster, 'device', 'm');
    await sim.deploy(hostWith());
    await sim.app.meter.record({ tenant: 'b', wh: 50 });
    await restore(sim.app.cluster);
    expect(await sums(sim)).toBe('1: 100 Wh, 0: 50 Wh');
    for (const wh of [150, 155]) await sim.app.meter.change({ wh });
    expect(await sums(sim)).toBe('1: 105 Wh, 0: 50 Wh');
  }));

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

test('a meter that is older than the total, and is recreated by code without it, adds to its predecessor', () =>
  simulate(async (sim) => {
    for (const wh of [100, 20]) {
      const { app } = await sim.deploy(withoutTotals);
      await app.delete('m');
      await app.get('m').ask.record({ tenant: 'a', wh });
      await sim.deploy(hostWith());
      expect(await sums(sim)).toBe(`1: ${wh === 100 ? 100 : 120} Wh, 0: 0 Wh`);
    }
  }));

test('the import refuses to restore a group', () =>
  simulate(async (sim) => {
    const { cluster, meter } = sim.app;
    await meter.record({ tenant: 'a', wh: 100 });
    await sums(sim);
    const restore = await exportEntity(cluster, 'usage', 'a');
    await meter.record({ tenant: 'a', wh: 900 });
    await expect(restore()).rejects.toThrow(/never rewinds/);
    expect(await sums(sim)).toBe('1: 1000 Wh, 0: 0 Wh');
  }));

test('a deleted group gets nothing back from its former or its present members', () =>
  simulate(async (sim) => {
    const { meter, meters } = sim.app;
    await meter.record({ tenant: 'a', wh: 1_000 });
    await meter.record({ tenant: 'b', wh: 100 });
    await sums(sim);
    for (const id of 'ab') await meters.totals.usage.delete(id);
    await sim.deploy(hostWith());
    expect(await sums(sim)).toBe('0: 0 Wh, 1: 0 Wh');
    expect(await sim.app.meters.totals.usage.exists('a')).toBe(false);
    await sim.app.meter.record({ tenant: 'a', wh: 5 });
    await sim.app.meter.erase();
    expect(await sums(sim)).toBe('0: 5 Wh, 0: 0 Wh');
  }));

test('neither a meter nor a group retains the name of the other once they have parted', () =>
  simulate(async (sim) => {
    for (const tenant of ['a', 'other', 'b']) await sim.app.meter.record({ tenant, wh: 5 });
    expect(await sums(sim)).toBe('0: 5 Wh, 1: 5 Wh');
    expect(await exportOf(sim, 'device', 'm')).not.toMatch(/other/);
    expect(await exportOf(sim, 'usage', 'a')).not.toMatch(/"collection"/);
  }));

test('a recount finds the moves, deletions and resets of code without the total', () =>
  simulate(async (sim) => {
    for (const id of ['m', 'moves', 'goes', 'returns'])
      await sim.app.meters.get(id).ask.record({ tenant: 'a', wh: 100 });
    await sums(sim);
    const { app } = await sim.deploy(withoutTotals);
    await app.get('m').ask.change({ wh: 0 });
    await app.get('moves').ask.record({ tenant: 'b', wh: 7 });
    for (const id of ['goes', 'returns']) await app.delete(id);
    await app.get('returns').ask.record({ tenant: 'a', wh: 20 });
    await sim.deploy(hostWith());
    await sim.app.meter.change({ wh: 1 });
    await sim.deploy(hostWith());
    expect(await sums(sim)).toBe('2: 421 Wh, 1: 7 Wh');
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
    expect(await sums(sim)).toBe(expected);
  }, hostWith({ resetOn })),
);

test('a move that is rolled back after its handler changes no sum', () =>
  simulate(
    async (sim) => {
      await sim.app.meter.record({ tenant: 'a', wh: 100 });
      await expect(sim.app.meter.change({ tenant: 'b', amps: Number.NaN })).rejects.toThrow(/amps/);
      await sim.app.meter.record({ tenant: 'a', wh: 1 });
      expect(await sums(sim)).toBe('1: 101 Wh, 0: 0 Wh');
    },
    hostWith({ current: {} }),
    /amps/,
  ));

test('reading a sum that is too large to be exact fails, until the sum is small enough again', () =>
  simulate(
    async (sim) => {
      await sim.app.meter.record({ tenant: 'a', wh: 5 });
      await sums(sim);
      await sim.app.meters.get('huge').ask.record({ tenant: 'a', wh: Number.MAX_SAFE_INTEGER });
      await sim.app.meter.record({ tenant: 'a', wh: 5 });
      await expect(sums(sim)).rejects.toThrow(/usage.wh is 9007199254741001, which is too large/);
      await sim.app.meters.get('huge').ask.change({ wh: 1 });
      expect(await sums(sim)).toBe('2: 11 Wh, 0: 0 Wh');
    },
    hostWith(),
    /too large/,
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
