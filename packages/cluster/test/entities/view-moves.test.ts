// Watches of entities while the entities are idle, move and lose their nodes.

import { actor, live, memoryStateStore, protocol, stream } from '@actor/core';
import { ViewReader } from '@actor/core/internal';
import { expect, test } from 'vitest';
import { replicatedState } from '../../src/index.ts';
import { Log, LogWorld } from './viewed-log.ts';

/** Starts three nodes with Raft. Returns an entity, as a node sees it that is not its owner. */
async function openCluster() {
  const world = new LogWorld();
  await world.simulation.settle(
    Promise.all(
      [...'abc'].map(async (name) => {
        const cluster = world.make(name, { ...world.withRaft(name), bootstrapExpect: 3 });
        await cluster.start();
        cluster.entities(world.define(), {
          store: replicatedState(),
          shards: 3,
          passivateAfterMs: 1_000,
        });
      }),
    ),
  );
  await world.simulation.advance(3_000);
  const first = world.node('a');
  const owner = String(await world.simulation.settle(first.locate(first.entities(Log).get('one'))));
  const log = world
    .node(owner === 'a' ? 'b' : 'a')
    .entities(Log)
    .get('one');
  await world.act(log, (ctx) => ctx.record('first'));
  return { world, owner, log };
}

/** Starts two nodes without a consensus. Returns an entity of the first, as the second sees it. */
async function openPair() {
  const world = new LogWorld();
  await world.of('ab');
  world.node('a').entities(world.define(), {
    store: memoryStateStore(),
    stateLoss: 'accepted',
    passivateAfterMs: 1_000,
  });
  const log = world.node('b').entities(Log).get('one');
  await world.act(log, (ctx) => ctx.record('first'));
  return { world, log };
}

test('a watched entity stays loaded, and is passivated after its last watch', async () => {
  const { world, log } = await openPair();
  const watch = world.watch(log);
  await world.simulation.advance(5_000);
  expect([world.starts, watch.states.map(({ status }) => status)]).toEqual([1, ['pending', 'live']]);
  watch.unsubscribe();
  await world.simulation.advance(2_000);
  expect([await world.read(log), world.starts]).toEqual([['first'], 2]);
});

test('a watch does not delay a node that leaves, and continues on the next owner', async () => {
  const leaveMs: number[] = [];
  for (const isWatched of [false, true]) {
    const { world, owner, log } = await openCluster();
    const watch = isWatched ? world.watch(log) : undefined;
    await world.simulation.advance(100);
    const { runtime } = world.seat(owner);
    const startMs = runtime.monotonicMs();
    await world.simulation.settle(world.node(owner).leave());
    leaveMs.push(runtime.monotonicMs() - startMs);
    await world.act(log, (ctx) => ctx.record('second'));
    await watch?.shows(['first', 'second']);
  }
  const [unwatchedMs = 0, watchedMs] = leaveMs;
  expect(watchedMs).toBeLessThan(unwatchedMs + 100);
});

test('a watch is stale after its owner has crashed, and never goes backwards', async () => {
  const { world, owner, log } = await openCluster();
  const watch = world.watch(log);
  await watch.shows(['first']);
  world.crash(owner);
  await world.simulation.runUntil(() => watch.states.length === 4, { withinMs: 120_000 });
  const [, before, stale, after] = watch.states;
  expect([stale?.status, after?.status]).toEqual(['stale', 'live']);
  expect(after?.value).toBe(before?.value);
  await world.act(log, (ctx) => ctx.record('second'));
  await watch.shows(['first', 'second']);
});

test('a small change of a state near 1 MB is sent as a small patch', async () => {
  const { world, log } = await openPair();
  const lines = Array.from({ length: 899 }, (_, index) => `${index}`.padEnd(1_000, '.'));
  expect(await world.act(log, (ctx) => lines.forEach((line) => ctx.record(line)))).toBeUndefined();
  const reader = new ViewReader(log, Log.methods.get('lines')!, undefined);
  const patches: unknown[] = [];
  void reader.watch(new AbortController().signal, {
    onValue: (_, patch) => patches.push(patch),
    onStale() {},
  });
  await world.simulation.runUntil(() => patches.length === 1);
  await world.act(log, (ctx) => ctx.record('last'));
  await world.simulation.runUntil(() => patches.length === 2);
  expect(patches[1]).toEqual([[[], 900, 0, ['last']]]);
  expect(reader.source.value).toEqual(['first', ...lines, 'last']);
});

test('while the owner lacks the view, get() fails and a watch waits for the deploy', async () => {
  const world = new LogWorld();
  await world.of('ab');
  // The earlier version had a stream of the same name, whose values a watch must not mistake for patches.
  const OldLog = protocol('log', { lines: stream<void, string[]>() });
  const oldLog = actor(OldLog, {
    on: {
      async *lines() {
        yield ['old'];
      },
    },
  });
  world.node('a').entities(oldLog);
  const log = world.node('b').entities(Log).get('one');
  await world.simulation.advance(2_000);
  const watch = world.watch(log);
  await expect(world.simulation.settle(live(log).lines().get())).rejects.toMatchObject({
    code: 'ACTOR_UNKNOWN_MESSAGE',
  });
  await world.simulation.advance(10_000);
  expect(watch.states.map(({ status }) => status)).toEqual(['pending']);
  await world.simulation.settle(world.node('a').leave());
  (await world.start('c')).entities(world.define(), { store: memoryStateStore(), stateLoss: 'accepted' });
  await watch.shows([]);
});
