// Tests that the `handover` fields of `ctx.local` survive planned moves, and only those.
import { defineApp } from '@actor/cluster';
import { ask, durable, live, message, protocol, tell, view } from '@actor/core';
import { expect, test } from 'vitest';
import { sleepOn, testCluster } from '../src/index.ts';
import { seeds } from './seeds.ts';

const Room = protocol('room', {
  set: ask<unknown>(),
  open: ask(),
  tick: tell(),
  erase: ask(),
  world: view<void, unknown>(),
});

function setUp({ handsOver = true, writeMs = 0 } = {}) {
  /** The tick counts that each room's hooks, handlers and views have seen, in order. */
  const seen = new Map<string, number[]>();
  const stops: string[] = [];
  const see = (ctx: { entityId: string; local: { ticks: number } }) =>
    void (seen.get(ctx.entityId)?.push(ctx.local.ticks) ?? seen.set(ctx.entityId, [ctx.local.ticks]));
  const room = durable(Room, {
    state: () => ({ isOpen: false, points: 0 }),
    local: () => ({ ticks: 0, value: 'initial' as unknown, cache: 'initial' as unknown }),
    handover: handsOver ? ['ticks', 'value'] : undefined,
    views: { world: (ctx) => (see(ctx), [ctx.local.value, ctx.local.cache]) },
    onStart(ctx) {
      see(ctx);
      if (ctx.state.isOpen) ctx.every(200, message('tick'));
    },
    onStop: (_, { kind }) => void stops.push(kind),
    on: {
      set: ({ local }, value) => void (local.value = local.cache = value === 'a function' ? () => {} : value),
      open(ctx) {
        ctx.state.isOpen = true;
        ctx.every(200, message('tick'));
      },
      tick(ctx) {
        if (++ctx.local.ticks % 3 === 0) ctx.state.points += 1;
        see(ctx);
      },
      erase: (ctx) => ctx.delete(),
    },
  });
  const app = defineApp((cluster) => cluster.entities(room, { remember: true }));
  const host: Parameters<typeof testCluster<ReturnType<typeof app>>>[0]['host'] = (cluster, createStore) =>
    app(cluster, (context) => {
      const store = createStore(context);
      const pause = () => sleepOn(cluster, writeMs * cluster.system.runtime.random());
      return {
        ...store,
        save: (...args) => pause().then(() => store.save(...args)),
        delete: (...args) => pause().then(() => store.delete(...args)),
      };
    });
  return { host, seen, stops };
}

test.each(seeds({ first: 1, count: 20, always: 1 }))(
  'no hook, timer or view sees a room go back during deploys, and no deleted room returns (seed %i)',
  async (seed) => {
    const { host, seen, stops } = setUp({ writeMs: 200 });
    const ids = Array.from({ length: 12 }, (_, n) => `room-${n}`);
    await testCluster({ host, seed }, async (sim) => {
      await Promise.all(ids.flatMap((id) => [id, `${id}-erased`]).map((id) => sim.app.get(id).ask.open()));
      const { app } = sim;
      const watches = ids.map((id) =>
        live(app.get(id))
          .world()
          .subscribe(() => {}),
      );
      const erasures = ids.map((id, n) => sim.sleep(n * 300).then(() => app.get(`${id}-erased`).ask.erase()));
      await sim.deploy(host, { nodes: ['node-1', 'node-2'] });
      await Promise.all(erasures);
      for (const stop of watches) stop();
      await sim.deploy(host);
      await sim.sleep(10_000);
      expect(stops.filter((kind) => kind === 'moved').length).toBeGreaterThan(ids.length);
      for (const id of ids) expect(seen.get(id)).toEqual(seen.get(id)?.toSorted((a, b) => a - b));
      expect(await sim.app.count()).toBe(ids.length);
    });
  },
);

test('only the listed fields survive a move, and a later crash does not bring them back', async () => {
  const { host } = setUp();
  await testCluster({ host, standalone: true }, async (sim) => {
    const value = new Map([['ada', { x: 1 }]]);
    await sim.app.get('r').ask.set(value);
    await sim.deploy(host);
    expect(await live(sim.app.get('r')).world().get()).toEqual([value, 'initial']);
    await sim.crash();
    expect(await live(sim.app.get('r')).world().get()).toEqual(['initial', 'initial']);
  });
});

test('a handover that a rollback has left behind is ignored later', async () => {
  const { host } = setUp();
  await testCluster({ host, standalone: true }, async (sim) => {
    await sim.app.get('r').ask.set('old');
    await sim.deploy(setUp({ handsOver: false }).host);
    await sim.skip(300_000);
    await sim.deploy(host);
    expect(await live(sim.app.get('r')).world().get()).toEqual(['initial', 'initial']);
  });
});

test.each([
  ['not plain data', 'a function'],
  ['too large', 'x'.repeat(1_100_000)],
])('a handover that is %s is reported, and the entity still moves', async (_, value) => {
  const { host, stops } = setUp();
  let world: unknown;
  const run = testCluster({ host, standalone: true }, async (sim) => {
    await sim.app.get('r').ask.set(value);
    await sim.deploy(host);
    world = await live(sim.app.get('r')).world().get();
  });
  await expect(run).rejects.toThrow(/error: room\/r: failed to hand over/);
  expect([stops, world]).toEqual([['moved'], ['initial', 'initial']]);
});

test('a move does not store an entity that was only read', async () => {
  const { host } = setUp();
  await testCluster({ host, standalone: true }, async (sim) => {
    await live(sim.app.get('r')).world().get();
    await sim.deploy(host);
    expect(await sim.app.count()).toBe(0);
  });
});

const Table = protocol('table', { clear: ask(), save: ask(), read: ask<void, object>() });

function hostTables(local: () => { ball?: number }) {
  const table = durable(Table, {
    state: () => ({ saves: 0 }),
    local,
    handover: ['ball'],
    on: {
      clear: (ctx) => void delete ctx.local.ball,
      save: (ctx) => void (ctx.state.saves += 1),
      read: (ctx) => ({ ...ctx.local }),
    },
  });
  return defineApp((cluster) => cluster.entities(table));
}

test.each([
  ['that was deleted stays deleted', 'clear', {}],
  ['of a stored entity keeps its first value', 'save', { ball: 1 }],
] as const)('in an entity without hooks, a field %s', async (_, call, expected) => {
  await testCluster({ host: hostTables(() => ({ ball: 1 })), standalone: true }, async (sim) => {
    await sim.app.get('t').ask[call]();
    const { app } = await sim.deploy(hostTables(() => ({ ball: 2 })));
    expect(await app.get('t').ask.read()).toStrictEqual(expected);
  });
});

test('a tell from onStop is sent although the handover has failed', async () => {
  const results: string[] = [];
  const leaver = durable(protocol('leaver', { start: tell() }), {
    local: () => ({ socket: undefined as unknown }),
    handover: ['socket'],
    onStop: ({ self }) => void results.push(self.tell.start()),
    on: { start: ({ local }) => void (local.socket = () => {}) },
  });
  const host = defineApp((cluster) => cluster.entities(leaver));
  await testCluster({ host, expectedErrors: [/failed to hand over/] }, async (sim) => {
    sim.app.get('x').tell.start();
    await sim.sleep(1_000);
    await sim.deploy(host);
    expect(results[0]).toBe('accepted');
  });
});
