import { defineApp } from '@actor/cluster';
import { testCluster } from '@actor/testkit';
import { reliable } from '@actor/core';
import { expect, test } from 'vitest';
import { isNightly } from '../../testkit/test/seeds.ts';
import { callEveryMatch, manyEntities } from '../src/index.ts';
import { withSlowWrites } from './faults.ts';
import { device, index } from './fleet.ts';

const host = defineApp((cluster) => {
  const devices = manyEntities(cluster, device, { index, shards: 1 });
  const options = {
    name: 'raise',
    call: 'addAmps',
    undo: 'takeAmp',
    waveSize: 1,
    runs: { shards: 1 },
  } as const;
  return {
    raises: callEveryMatch(cluster, devices, options),
    create: (id: string) => reliable(devices.get(id)).ask.change({ amps: 6 }, { key: 'create' }),
    amps: async () => (await devices.find()).items.map(({ amps }) => amps),
  };
});
/** No field guards this undo, so a second one would show. */
const input = { where: {}, payload: 1 };

test('whenever a run is cancelled, it ends with all entities changed or none', () =>
  testCluster({ host: withSlowWrites(host, () => 5), standalone: true }, async ({ app, sleep }) => {
    for (const id of 'ab') await app.create(id);
    let delayMs = 0;
    for (; ; delayMs += 9) {
      const run = app.raises.get(`after-${delayMs}`);
      await run.start(input);
      await sleep(delayMs);
      if ((await run.cancel()).state === 'done') break;
      await expect(run.result()).rejects.toMatchObject({ code: 'WORKFLOW_CANCELLED' });
      expect(await app.amps()).toEqual([6, 6]);
      expect(await app.raises.undo(run.id)).toMatchObject({ skipped: 0 });
    }
    expect(delayMs).toBeGreaterThan(100);
    expect(await app.amps()).toEqual([7, 7]);
  }));

test.runIf(isNightly)('a refused run is undone, whichever write a crash interrupts', () =>
  testCluster({ host, standalone: true, crashes: true }, async (t) => {
    const action = async () => {
      const { raises, create } = t.app;
      for (const id of ['a', 'locked']) await create(id);
      // Vitest would wait forever for a `rejects` whose node has crashed.
      expect(await raises.get('r').run(input, { timeoutMs: Infinity }).catch(String)).toMatch(/refused/);
    };
    await t.withCrashes(action, { rerun: true });
    expect(await t.app.amps()).toEqual([6, 6]);
  }),
);
