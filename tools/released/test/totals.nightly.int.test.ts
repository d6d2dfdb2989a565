// Runs one node without a consensus, which can always roll back, in turn with the latest release and the current packages.
// The node often stops before its members have reported, so each release continues from the other's ledgers.

import type { Runtime } from '@actor/core';
import { RandomStream, Simulation } from '@actor/core/testkit';
import { memory, memoryFabric } from '@actor/transport-memory';
import { expect, test } from 'vitest';
import { seeds } from '../../../packages/testkit/test/seeds.ts';
import { current, type Packages, released } from './versions.int.ts';

type Meter = { tenant: string; wh: number };

function createNode({ core, cluster, patterns }: Packages, runtime: Runtime, store: object) {
  const node = new cluster.ClusterManager({
    clusterName: 'fleet',
    nodeName: 'a',
    runtime,
    logger: core.silentLogger,
    transport: memory({ fabric: memoryFabric() }),
  });
  const meter = core.durable(core.protocol('meter', { set: core.ask<Meter>() }), {
    state: (): Meter => ({ tenant: '', wh: 0 }),
    on: { set: (ctx, state) => void (ctx.state = state) },
  });
  const usage = patterns.total('usage', meter, {
    by: ({ tenant }) => tenant,
    current: { now: ({ wh }) => wh },
    cumulative: { wh: ({ wh }) => wh },
    resetOn: 'decrease',
  });
  const options = { shards: 2, store: (() => store) as never, stateLoss: 'accepted' } as const;
  const meters = patterns.manyEntities(node, meter, { ...options, totals: { usage } });
  return { node, meters, totals: (id: string) => core.live(meters.totals.usage.get(id)).totals().get() };
}

test.each(seeds({ first: 1, count: 20 }))(
  'a total stays exact through upgrades and rollbacks (seed %i)',
  async (seed) => {
    const [simulation, random] = [new Simulation({ seed }), new RandomStream(seed)];
    const runtime = simulation.runtime('a');
    const store = Object.assign(released.core.memoryStateStore()(), { stop: async () => {} });
    const [meters, sums] = [new Map<string, Meter>(), { x: 0, y: 0, z: 0, '': 0 }];
    for (let round = 0; round < 12; round++) {
      const app = createNode(round % 2 === 0 ? released : current, runtime, store);
      await simulation.settle(app.node.start());
      for (let left = random.below(12); left > 0; left--) {
        const id = `m${random.below(4)}`;
        const last = meters.get(id) ?? { tenant: 'x', wh: 0 };
        if (random.chance(0.15)) {
          await simulation.settle(app.meters.delete(id));
          meters.delete(id);
          continue;
        }
        const tenant = (
          random.chance(0.3) ? random.pick(Object.keys(sums)) : last.tenant
        ) as keyof typeof sums;
        const wh = random.chance(0.15) ? last.wh >> 1 : last.wh + random.below(100);
        await simulation.settle(app.meters.get(id).ask.set({ tenant, wh }));
        meters.set(id, { tenant, wh });
        sums[tenant] += wh < last.wh ? wh : wh - last.wh;
        await simulation.advance(random.pick([0, 0, 100, 20_000]));
      }
      if (round === 11 || random.chance(0.3)) {
        await simulation.advance(65_000);
        for (const tenant of ['x', 'y', 'z'] as const) {
          const members = [...meters.values()].filter((one) => one.tenant === tenant);
          expect(await simulation.settle(app.totals(tenant)), `${tenant} in round ${round}`).toEqual({
            count: members.length,
            now: members.reduce((sum, { wh }) => sum + wh, 0),
            wh: sums[tenant],
          });
        }
      }
      if (round === 11) {
        const { lines } = await simulation.settle(app.node.exportPage({ type: 'usage' }));
        expect(lines.filter((line) => line.includes('"shares"'))).toEqual([]);
      }
      await simulation.settle(app.node.stop());
    }
  },
);
