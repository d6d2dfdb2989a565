// Checks a total against a model that adds up the acknowledged calls of each meter's user.
import { defineApp } from '@actor/cluster';
import { isActorError, live, reliable } from '@actor/core';
import { expect } from 'vitest';
import { manyEntities } from '../src/index.ts';
import { type Faults, inBatches, withFaults } from './faults.ts';
import { device, Usage } from './fleet.ts';

const tenants = ['a', 'b', 'c'];
const timeoutMs = 300_000;

const hostWith = (isBroken: () => boolean) =>
  defineApp((cluster) => {
    const by: typeof Usage.options.by = (state) => {
      if (isBroken() && state.tenant !== undefined) throw new Error('planted failure');
      return state.tenant;
    };
    const usage: typeof Usage = { ...Usage, options: { ...Usage.options, by } };
    return manyEntities(cluster, device, { shards: 6, totals: { usage } });
  });

type Sim = Faults<ReturnType<ReturnType<typeof hostWith>>>;
type Meter = { readonly id: string; tenant: string; amps: number; wh: number };

/** A deletion is a plain ask, which waits for a new owner for only ten seconds. */
function ignoreFailover(error: unknown): false {
  if (isActorError(error, 'ACTOR_SHARD_MOVING')) return false;
  throw error;
}

/** Makes one random change to a meter and its model, and returns the energy that its group gains. */
async function change({ random, call, until }: Sim, meter: Meter): Promise<number> {
  const { id } = meter;
  const send = (name: 'record' | 'change' | 'erase' | 'endsIn', payload?: unknown) =>
    call((app, key) => reliable(app.get(id)).ask[name](payload as never, { key, timeoutMs }));
  const kind = random.pick(['record', 'record', 'move', 'move', 'amps', 'fail', 'delete']);
  if (kind === 'record' || kind === 'move' || meter.tenant === '') {
    if (kind === 'move' || meter.tenant === '') meter.tenant = random.pick([...tenants, ...tenants, '']);
    const wh = random.pick([0, 1, 1, -1]) * random.below(1_000);
    await send('record', { tenant: meter.tenant, wh });
    meter.wh += wh;
    // With `resetOn: 'zero'`, a fall to exactly zero is a reset, so the group keeps its sum.
    return meter.wh === 0 ? 0 : wh;
  }
  if (kind === 'amps') await send('change', { amps: (meter.amps = random.below(32)) });
  else if (kind === 'fail') for (const amps of [0.5, meter.amps]) await send('change', { amps });
  else {
    await random.pick([
      () => send('erase'),
      () => send('endsIn', random.below(5_000)),
      () => until(() => call((app) => app.delete(id, { timeoutMs }).then(() => true, ignoreFailover))),
    ])();
    await until(async () => !(await call((app) => app.exists(id))));
    Object.assign(meter, { tenant: '', amps: 0, wh: 0 });
  }
  return 0;
}

export function checkTotal({
  seed,
  size,
  changes,
}: {
  seed: number;
  size: number;
  changes: number;
}): Promise<void> {
  let isBroken = false;
  const options = { seed, host: hostWith(() => isBroken), expectedErrors: [/planted failure|an integer/] };
  return withFaults({ ...options, writeMeanMs: size > 100 ? 4 : 100 }, async (sim) => {
    const meters = Array.from({ length: size }, (_, at): Meter => ({
      id: `m${at}`,
      tenant: '',
      amps: 0,
      wh: 0,
    }));
    const wh = new Map<string, number>();
    const using = inBatches(meters, async (meter) => {
      for (let done = 0; done < changes; done++) {
        await sim.sleep(sim.random.pick([0, 1]) * sim.random.below(5_000));
        const added = await change(sim, meter);
        wh.set(meter.tenant, (wh.get(meter.tenant) ?? 0) + added);
      }
    });
    await Promise.all([using, sim.disrupt(2, 8_000 + size * 10)]);

    // The total's functions fail for a while, which the last reports don't need.
    isBroken = true;
    await sim.disrupt(1, 20_000);
    isBroken = false;
    await sim.sleep(65_000);
    await sim.drainOutbox();
    for (const tenant of tenants) {
      const members = meters.filter((meter) => meter.tenant === tenant);
      expect(await sim.call((app) => live(app.totals.usage.get(tenant)).totals().get()), tenant).toEqual({
        count: members.length,
        amps: members.reduce((sum, { amps }) => sum + amps, 0),
        wh: wh.get(tenant) ?? 0,
      });
    }
  });
}
