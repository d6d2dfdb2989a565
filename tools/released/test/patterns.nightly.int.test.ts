// Uses the patterns during a rolling deploy from the latest release, its rollback, and a second deploy.

import type { ClusterManager } from '@actor/cluster';
import { RandomStream, SimulatedFiles, Simulation } from '@actor/core/testkit';
import { memory, memoryFabric } from '@actor/transport-memory';
import { expect, test } from 'vitest';
import { seeds } from '../../../packages/testkit/test/seeds.ts';
import { current, type Packages, released } from './versions.int.ts';

type Meter = { tenant: string; wh: number; amps: number };

function host({ core, patterns, workflow }: Packages, cluster: ClusterManager, log: string[]) {
  const { ask, durable, live, protocol, reliable } = core;
  const few = { shards: 6 };
  const messages = { record: ask<Omit<Meter, 'amps'>>(), raise: ask(), lower: ask() };
  const meter = durable(protocol('meter', messages), {
    state: (): Meter => ({ tenant: '', wh: 0, amps: 0 }),
    on: {
      record: ({ state }, { tenant, wh }) => void Object.assign(state, { tenant, wh: state.wh + wh }),
      raise: ({ state }) => void (state.amps += 1),
      lower: ({ state }) => void (state.amps -= 1),
    },
  });
  const usage = patterns.total('usage', meter, {
    by: ({ tenant }) => tenant,
    current: { amps: ({ amps }) => amps },
    cumulative: { wh: ({ wh }) => wh },
    resetOn: 'zero',
  });
  const index = { fields: ({ tenant }: Meter) => ({ tenant }), lists: [['tenant']] } as const;
  const meters = patterns.manyEntities(cluster, meter, { ...few, index, totals: { usage } });
  const Job = protocol('job', { run: ask<string>() });
  const Lock = patterns.mutex('lock', { workflows: [Job] });
  const job = workflow.workflow(
    Job,
    (run, text) =>
      Lock.hold(run, 'lock', 'db', async () => {
        await run.step('enter', () => void log.push(text));
        await run.sleep('work', 8_000);
        await run.step('leave', () => void log.push(text));
      }),
    { strict: true },
  );
  Lock.host(cluster, few);
  workflow.workflows(cluster, job, few);
  const queue = { workflow: Job, by: (text: string) => text.slice(0, 1) };
  const waves = { waveSize: 2, pauseMs: 10_000, runs: few };
  return {
    cluster,
    meters,
    record: (id: string, tenant: string, wh: number) => reliable(meters.get(id)).ask.record({ tenant, wh }),
    totals: (tenant: string) => live(meters.totals.usage.get(tenant)).totals().get(),
    rounds: patterns.feed<number>('rounds').host(cluster, few),
    queue: patterns.oneAtATime('queue', queue).host(cluster, few),
    edits: patterns.debounce('edits', { ...queue, waitMs: 5_000 }).host(cluster, few),
    raises: patterns.callEveryMatch(cluster, meters, {
      ...waves,
      name: 'raise',
      call: 'raise',
      undo: 'lower',
    }),
    recounts: patterns.callEveryMatch(cluster, meters, { name: 'recount', call: 'recount', runs: few }),
  };
}

function createNodes(simulation: Simulation, log: string[]) {
  const fabric = memoryFabric();
  const database = Object.assign(released.core.memoryStateStore()(), {
    scope: 'cluster',
    stop: async () => {},
  });
  return [...'abc'].map((name) => {
    const runtime = simulation.runtime(name);
    const disk = new SimulatedFiles({ simulation, node: name });
    const create = (packages: Packages) => {
      const { core, cluster, raft } = packages;
      const node = new cluster.ClusterManager({
        clusterName: 'fleet',
        nodeName: name,
        host: name,
        port: 1,
        runtime,
        files: disk.of(runtime),
        logger: core.silentLogger,
        transport: memory({ fabric }),
        consensus: raft.raft({ storage: raft.fileStorage({ dir: 'data', segmentBytes: 65_536 }) }),
        joinAddresses: ['a:1', 'b:1', 'c:1'],
        bootstrapExpect: 3,
      });
      return cluster.defineApp({ edition: 2027 }, (one) => host(packages, one, log))(node, () => database);
    };
    return { create, app: create(released) };
  });
}

test.each(seeds({ first: 1, count: 2 }))(
  'totals, feeds, queues, locks and undo logs stay right (seed %i)',
  { timeout: 900_000 },
  async (seed) => {
    const [simulation, random, log] = [new Simulation({ seed }), new RandomStream(seed), [] as string[]];
    const nodes = createNodes(simulation, log);
    const call = <T>(send: (app: ReturnType<typeof host>) => Promise<T>) =>
      simulation.settle(send(random.pick(nodes).app));
    await simulation.settle(Promise.all(nodes.map(({ app }) => app.cluster.start())));
    const [tenants, wh] = [new Map<string, string>(), { x: 0, y: 0 }];
    let round = 0;

    let after: string | undefined;

    /** Appends the round to a feed, and reads it from the position of the previous one. */
    async function followFeed({ rounds }: ReturnType<typeof host>): Promise<void> {
      const [previous, position] = [after, await rounds.get('f').ask.append(round)];
      after = position;
      for await (const item of rounds.read('f', { after: previous }))
        return expect(item).toEqual({ position, value: round });
    }

    async function use(): Promise<void> {
      if (round > 1) await call((app) => app.raises.undo(`r${round - 1}`));
      round += 1;
      await call(followFeed);
      await call((app) => app.raises.get(`r${round}`).start({ where: { tenant: 'fixed' } }));
      for (const key of 'pq') await call((app) => app.queue.add(`${key}${round}`));
      await call((app) => app.edits.add(`e${round}`));
      for (let change = 0; change < 20; change++) {
        await simulation.advance(500);
        const [id, tenant] = [`m${random.below(12)}`, random.pick(['x', 'x', 'y'] as const)];
        const added = random.chance(0.2) ? 0 : 1 + random.below(100);
        await call((app) => (added === 0 ? app.meters.delete(id) : app.record(id, tenant, added)));
        tenants.set(id, added === 0 ? '' : tenant);
        wh[tenant] += added;
      }
    }

    async function expectExactTotals(): Promise<void> {
      for (const [tenant, sum] of Object.entries(wh)) {
        const count = [...tenants.values()].filter((one) => one === tenant).length;
        expect(await call((app) => app.totals(tenant)), `round ${round}`).toEqual({
          count,
          amps: 0,
          wh: sum,
        });
      }
    }

    for (const id of 'fghij') await call((app) => app.record(id, 'fixed', 0));
    await use();
    for (const packages of [current, released, current]) {
      for (const node of nodes) {
        await simulation.settle(node.app.cluster.stop());
        node.app = node.create(packages);
        await simulation.settle(node.app.cluster.start());
        await simulation.runUntil(() => node.app.cluster.health().ready);
        await use();
        // A mixed cluster serves reads too.
        await call((app) => app.totals('x'));
      }
      await simulation.advance(65_000);
      // The previous release's recount must not take the other release's reports for stale ones.
      await call((app) => app.recounts.get(`all-${round}`).run({ where: {} }));
      await expectExactTotals();
      await use();
    }
    // Runs that wait for the lock in a child run now share its queue with runs that wait themselves.
    await call((app) => app.cluster.upgrade());
    await use();
    for (const last of [round - 1, round]) await call((app) => app.raises.undo(`r${last}`));
    await simulation.advance(90_000);
    await expectExactTotals();
    expect(await call((app) => app.totals('fixed'))).toEqual({ count: 5, amps: 0, wh: 0 });
    // A run that overlaps with another appears twice.
    const runsOf = (key: string) => log.filter((text, at) => text !== log[at - 1] && text.startsWith(key));
    for (const key of 'pq')
      expect(runsOf(key)).toEqual(Array.from({ length: round }, (_, at) => `${key}${at + 1}`));
    expect(runsOf('e').at(-1)).toBe(`e${round}`);
    expect(nodes.flatMap(({ app }) => app.cluster.health().warnings ?? [])).toEqual([]);
  },
);
