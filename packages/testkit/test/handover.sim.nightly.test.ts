// Compares the handover of `ctx.local` with a model, while nodes are deployed and crash during the moves that follow.
// An instance starts with exactly what the previous one ended with. Only a crash of that one's node allows a reset.
import { type ClusterManager, defineApp } from '@actor/cluster';
import { durable, message, protocol, type StateStoreFactory, tell } from '@actor/core';
import { expect, test } from 'vitest';
import { sleepOn, testCluster } from '../src/index.ts';
import { seeds } from './seeds.ts';

interface Instance {
  readonly node: string;
  readonly first: number;
  last: number;
  end?: string;
}

const Room = protocol('room', { open: tell(), tick: tell(), think: tell() });
const pause = (cluster: ClusterManager, maxMs: number) =>
  sleepOn(cluster, maxMs * cluster.system.runtime.random());

function createHost(histories: Map<string, Instance[]>) {
  const app = defineApp((cluster) => {
    const room = durable(Room, {
      state: () => ({ points: 0 }),
      local: () => ({ count: 0, instance: {} as Instance }),
      handover: ['count'],
      async onStart(ctx) {
        const { local, entityId } = ctx;
        local.instance = { node: cluster.system.name, first: local.count, last: local.count };
        histories.get(entityId)?.push(local.instance);
        ctx.every(300, message('tick'));
        ctx.every(2_000, message('think'));
        await pause(cluster, 200);
      },
      onStop: ({ local }, { kind }) => void (local.instance.end = kind),
      on: {
        open() {},
        tick({ local, state }) {
          local.instance.last = ++local.count;
          if (local.count % 3 === 0) state.points += 1;
        },
        async think(ctx) {
          const { local } = ctx;
          const change = () => pause(cluster, 500).then(() => (local.instance.last = ++local.count));
          await change();
          ctx.afterCommit(async () => change());
        },
      },
    });
    return { rooms: cluster.entities(room, { remember: true }), runtime: cluster.system.runtime };
  });
  return (cluster: ClusterManager, createStore: StateStoreFactory) =>
    app(cluster, (context) => {
      const store = createStore(context);
      return { ...store, save: (...args) => pause(cluster, 200).then(() => store.save(...args)) };
    });
}

test.each(seeds({ first: 1, count: 20 }))(
  'each instance continues where the last one ended, unless that one crashed (seed %i)',
  { timeout: 300_000 },
  async (seed) => {
    const histories = new Map(Array.from({ length: 15 }, (_, n) => [`room-${n}`, [] as Instance[]]));
    const host = createHost(histories);
    const instances = () => [...histories.values()].flat();
    await testCluster({ host, seed }, async (sim) => {
      const below = (max: number) => Math.floor(sim.app.runtime.random() * max);
      async function crash(node: string): Promise<void> {
        await sim.sleep(below(1_000));
        for (const instance of instances()) if (instance.node === node) instance.end ??= 'crashed';
        await sim.crash(node);
      }
      for (const id of histories.keys()) sim.app.rooms.get(id).tell.open();
      for (let node = 1; node <= 3; node++) {
        await sim.sleep(1_000 + below(3_000));
        await sim.deploy(host, { nodes: [`node-${node}`], appVersion: '2' });
        if (node % 2 === seed % 2) await crash(`node-${1 + below(3)}`);
      }
      await sim.sleep(15_000);
    });
    for (const history of histories.values())
      for (const [index, { first }] of history.slice(1).entries()) {
        const { end, last } = history[index] as Instance;
        expect(end === 'crashed' ? [0, last] : [last], JSON.stringify(history)).toContain(first);
      }
    expect(instances().filter(({ first }) => first > 0).length).toBeGreaterThan(5);
  },
);
