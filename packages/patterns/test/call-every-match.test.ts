import { type ClusterManager, defineApp } from '@actor/cluster';
import { live } from '@actor/core';
import { sleepOn, type TestCluster, testCluster } from '@actor/testkit';
import { expect, test } from 'vitest';
import { callEveryMatch, manyEntities } from '../src/index.ts';
import { device, index } from './fleet.ts';

/** Each page arrives a second late, so that a test can change an entity between the query and the call. */
const host = defineApp({ edition: 2027 }, (cluster) => {
  const hosted = manyEntities(cluster, device, { index });
  const devices: typeof hosted = {
    ...hosted,
    find: (query) => hosted.find(query).then((page) => sleepOn(cluster, 1_000).then(() => page)),
  };
  return {
    devices,
    repairs: callEveryMatch(cluster, devices, {
      name: 'repair',
      call: 'setAmps',
      undo: 'setAmps',
      waveSize: 2,
    }),
    raises: callEveryMatch(cluster, devices, {
      name: 'raise',
      call: 'addAmps',
      undo: 'takeAmp',
      waveSize: 2,
      refusalsMax: 1,
    }),
    erasures: callEveryMatch(cluster, devices, { name: 'erase', call: 'erase' }),
  };
});
const afterFirstQueryMs = 1_500;

type Body = (sim: TestCluster<ReturnType<typeof host>>, amps: () => Promise<number[]>) => Promise<void>;

const withDevices = (ids: string[], body: Body, expectedErrors: RegExp[] = []) =>
  testCluster({ host, standalone: true, expectedErrors }, async (sim) => {
    for (const id of ids) await sim.app.devices.get(id).ask.change({ tenant: 'acme', amps: 6 });
    await body(sim, () =>
      Promise.all(ids.map(async (id) => (await live(sim.app.devices.get(id)).state().get()).amps)),
    );
  });

test('a repair skips a device that has changed since the query', () =>
  withDevices(['a', 'b'], async ({ app, sleep }, amps) => {
    await app.repairs.get('r').start({ where: { tenant: 'acme', amps: 6 }, payload: 32 });
    await sleep(afterFirstQueryMs);
    await app.devices.get('b').ask.setAmps(10);
    expect(await app.repairs.get('r').result()).toMatchObject({ total: 2, called: 1, skipped: 1 });
    expect(await amps()).toEqual([32, 10]);
  }));

test('an erasure skips a device that has moved to another tenant since the query', () =>
  withDevices(['a', 'b'], async ({ app, sleep }) => {
    await app.erasures.get('e').start({ where: { tenant: 'acme' } });
    await sleep(afterFirstQueryMs);
    await app.devices.get('b').ask.change({ tenant: 'other' });
    expect(await app.erasures.get('e').result()).toEqual({ total: 2, called: 1, skipped: 1, refused: 0 });
    expect((await app.devices.find()).items).toEqual([{ id: 'b', tenant: 'other', amps: 6 }]);
  }));

test('a deleted entity is not created again, although its initial state matches', () =>
  withDevices(['a', 'b'], async ({ app, sleep }) => {
    await app.repairs.get('r').start({ where: {}, payload: 32 });
    await sleep(afterFirstQueryMs);
    await app.devices.delete('b');
    expect(await app.repairs.get('r').result()).toMatchObject({ called: 1, skipped: 1 });
    expect(await app.devices.exists('b')).toBe(false);
  }));

test('an entity that its call moves within a range is called once', () =>
  withDevices([...'abcde'], async ({ app }, amps) => {
    await app.devices.get('c').ask.setAmps(20);
    await app.raises.get('r').run({ where: { tenant: 'acme', amps: { from: 6, before: 20 } }, payload: 1 });
    expect(await amps()).toEqual([7, 7, 20, 7, 7]);
  }));

test('one refusal too many cancels the run, which undoes exactly the calls that succeeded', () =>
  withDevices(['a', 'b', 'c', 'locked-1', 'locked-2', 'x', 'y'], async ({ app }, amps) => {
    await expect(app.raises.get('r').run({ where: { tenant: 'acme' }, payload: 1 })).rejects.toThrow(
      /2 entities refused/,
    );
    expect(await amps()).toEqual([6, 6, 6, 6, 6, 6, 6]);
  }));

test.each([3_500, 60_000])('undo() after %i ms restores all but a newer value, and can be repeated', (ms) =>
  withDevices([...'abcdefg'], async ({ app, sleep }, amps) => {
    await app.repairs.get('r').start({ where: { amps: 6 }, payload: 32 });
    await sleep(ms);
    expect((await app.repairs.get('r').status()).progress).toMatchObject({
      total: 7,
      called: ms < 5_000 ? 4 : 7,
    });
    await app.devices.get('b').ask.setAmps(10);
    await Promise.all([app.repairs.undo('r'), app.repairs.undo('r')]);
    await app.repairs.undo('r');
    expect(await amps()).toEqual([6, 10, 6, 6, 6, 6, 6]);
  }),
);

test('undo() rejects if it has nothing to undo with', () =>
  withDevices([], async ({ app }) => {
    await expect(app.repairs.undo('typo')).rejects.toThrow(/has not started/);
    await expect(app.erasures.undo('e')).rejects.toThrow(/no undo option/);
  }));

test('a mistyped input names its cause, and changes nothing', () =>
  withDevices(
    ['a'],
    async ({ app }, amps) => {
      const inputs = [
        [{ payload: 32 }, /where: expected an object/],
        [{ where: { tenant: {} }, payload: 32 }, /where.tenant/],
        [{ where: { tenant: undefined }, payload: 32 }, /where.tenant/],
        [{ where: {}, amps: 6, payload: 32 }, /amps: expected only/],
        [{ where: {}, payload: '32' }, /payload: .*number/],
        [{ where: { tennant: 'acme' }, payload: 32 }, /tennant/],
      ] as const;
      for (const [at, [input, cause]] of inputs.entries())
        await expect(app.repairs.get(`${at}`).run(input as never)).rejects.toThrow(cause);
      expect(await amps()).toEqual([6]);
    },
    [/tennant/],
  ));

test('the types and the options reject entities without the check, and unsuitable asks', async () => {
  const start = (body: (cluster: ClusterManager) => unknown) =>
    testCluster({ host: defineApp({ edition: 2027 }, body), standalone: true }, () => {});
  await expect(
    start((cluster) => {
      const unchecked = cluster.entities(device, { index });
      // @ts-expect-error
      callEveryMatch(cluster, unchecked, { name: 'a', call: 'erase' });
    }),
  ).rejects.toThrow(/manyEntities/);
  await expect(
    start((cluster) => {
      const devices = manyEntities(cluster, device, { index });
      // @ts-expect-error the reply of `erase` is not a number
      callEveryMatch(cluster, devices, { name: 'a', call: 'erase', undo: 'setAmps' });
      // @ts-expect-error
      callEveryMatch(cluster, devices, { name: 'b', call: 'state' });
    }),
  ).rejects.toThrow(/must name an ask/);
});
