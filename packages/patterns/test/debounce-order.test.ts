import { type ClusterManager, defineApp } from '@actor/cluster';
import { ActorError, ask, durable, protocol, type StateStoreFactory } from '@actor/core';
import { sleepOn, testCluster } from '@actor/testkit';
import { workflow, workflows } from '@actor/workflow';
import { expect, test, vi } from 'vitest';
import { debounce, type RunQueueHandle } from '../src/index.ts';
import { isOlder } from '../src/input-order.ts';
import { exportEntity } from './restore.ts';
import { fewShards } from './work-log.ts';

const Index = protocol('index', { run: ask<number>() });

function setUp(order?: (revision: number) => number) {
  const world = {
    isDown: false,
    nodes: [] as ClusterManager[],
    log: [] as number[],
    handles: [] as RunQueueHandle<number>[],
    /** Adds an input from an entity. The entity `slow` takes a second to commit it. */
    edit: async (_editor: string, _revision: number): Promise<void> => {},
  };
  const app = defineApp((cluster) => {
    const index = workflow(Index, (run, revision) => run.step('index', () => void world.log.push(revision)));
    workflows(cluster, index, fewShards);
    const Edits = debounce('edits', { workflow: Index, by: () => 'doc', waitMs: 2_000, order });
    const edits = Edits.host(cluster, fewShards);
    const editor = durable(protocol('editor', { edit: ask<number>() }), {
      on: {
        async edit(ctx, revision) {
          Edits.add(ctx, revision);
          if (ctx.entityId === 'slow') await sleepOn(cluster, 1_000);
        },
      },
    });
    const editors = cluster.entities(editor, fewShards);
    world.edit = (id, revision) => editors.get(id).ask.edit(revision);
    world.nodes.push(cluster);
    world.handles.push(edits);
    return edits;
  });
  const outage = () =>
    Promise.reject(new ActorError('ACTOR_STORAGE_UNAVAILABLE', 'The store is down.', { outcome: 'none' }));
  const host = (cluster: ClusterManager, createStore: StateStoreFactory) =>
    app(cluster, (context) => {
      const store = createStore(context);
      return {
        ...store,
        load: (...args) => (world.isDown ? outage() : store.load(...args)),
        save: (...args) => (world.isDown ? outage() : store.save(...args)),
      };
    });
  return { world, host };
}

test.each([1, 3])(
  'the newest edit runs last, although an outage reorders the retries of %i nodes',
  (nodes) => {
    const { world, host } = setUp();
    return testCluster({ host, nodes, expectedErrors: [/is down/] }, async ({ app, sleep }) => {
      await app.add(0);
      await sleep(5_000);
      world.isDown = true;
      const calls = [];
      for (let revision = 1; revision <= 6; revision++) {
        calls.push((world.handles[revision % nodes] ?? app).add(revision));
        await sleep(1_000);
      }
      world.isDown = false;
      await Promise.all(calls);
      await sleep(10_000);
      expect(world.log.at(-1)).toBe(6);
    });
  },
);

test.each(['another entity', 'a handle'])(
  "an entity's edit that is delivered late doesn't replace the newer edit of %s",
  (sender) => {
    const { world, host } = setUp();
    return testCluster({ host, standalone: true }, async ({ app, sleep }) => {
      const late = world.edit('slow', 1);
      await sleep(500);
      await (sender === 'a handle' ? app.add(2) : world.edit('fast', 2));
      await late;
      await sleep(5_000);
      await world.edit('slow', 3);
      await sleep(5_000);
      expect(world.log).toEqual([2, 3]);
      expect((await world.nodes[0]!.exportPage({ type: 'edits' })).lines.join()).not.toContain('slow');
    });
  },
);

test('with `order`, an older edit is discarded, also after the newer one has run', () => {
  const { world, host } = setUp((revision) => revision);
  return testCluster({ host, standalone: true }, async ({ app, sleep }) => {
    const runId = await app.add(3);
    for (const revision of [1, 2]) {
      expect(await app.add(revision)).toBe(runId);
      await sleep(5_000);
    }
    expect(world.log).toEqual([3]);
    await expect(app.add(Number.NaN)).rejects.toThrow(/order\(\) must return a finite number/);
  });
});

test('after `clear`, the order can start over', () => {
  const { world, host } = setUp((revision) => revision);
  return testCluster({ host, standalone: true }, async ({ app, sleep }) => {
    await app.add(9_999);
    await app.clear('doc');
    await app.add(1);
    await sleep(5_000);
    expect(world.log).toEqual([1]);
  });
});

test('a later edit wins, although the clock of its node is behind', () => {
  const { world, host } = setUp();
  return testCluster({ host }, async ({ sleep, now }) => {
    for (const [at, { system }] of world.nodes.entries()) {
      vi.spyOn(system.runtime, 'wallMs').mockReturnValueOnce(now() - at * 60_000);
      await world.handles[at]?.add(at);
      await sleep(100);
    }
    await sleep(5_000);
    expect(world.log).toEqual([2]);
  });
});

test('a debounce refuses a restore that would bring an older edit back, and continues after any other', () => {
  const { world, host } = setUp();
  return testCluster({ host, standalone: true }, async ({ app, sleep }) => {
    await app.add(1);
    const restoreWaiting = await exportEntity(world.nodes[0]!, 'edits', 'doc');
    await sleep(5_000);
    const restoreIdle = await exportEntity(world.nodes[0]!, 'edits', 'doc');
    await app.add(2);
    await sleep(5_000);
    await expect(restoreWaiting()).rejects.toThrow(/could run after a newer one/);
    await restoreIdle();
    await app.add(3);
    await sleep(5_000);
    expect(world.log).toEqual([1, 2, 3]);
  });
});

test('a clock that is set back discards no input', () => {
  const first = { sentMs: 50, sender: 'process', sequence: 1 };
  expect(isOlder({ sentMs: 10, sender: 'process', sequence: 2 }, first, 60)).toBe(false);
  expect(isOlder({ sentMs: 10, sender: 'entity' }, { sentMs: 50, sender: 'entity' }, 60)).toBe(false);
  expect(isOlder({ sentMs: 10 }, first, 10)).toBe(false);
});
