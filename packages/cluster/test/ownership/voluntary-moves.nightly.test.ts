// Tests that moving a shard away from a node that stays in the cluster never interrupts a handler.
import { actor, ask, durable, message, protocol, stream, tell } from '@actor/core';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import { type ClusterManager, replicatedState } from '../../src/index.ts';
import { World } from '../world.ts';

const Job = protocol('job', {
  run: ask<number, string>(),
  background: ask<number, void>(),
  loop: ask<number, void>(),
  poll: ask<number, void>(),
  wait: tell<number>(),
  fail: tell(),
  note: tell(),
  call: ask<string, string>(),
  read: ask<void, string>(),
  ticks: stream<void, number>(),
});

let world: World;
let stops: string[];
let notes: string[];
/** Whether the nodes host a `durable()` entity with a store, or an `actor()` in memory. */
let form: 'durable' | 'actor';
beforeEach(() => {
  world = new World();
  stops = [];
  notes = [];
  form = 'durable';
});
afterEach(() => world.stop());

const { settle, advance } = simulatedTime(() => world.simulation);
const pause = (ms: number) => new Promise<void>((resolve) => void world.simulation.after(ms, resolve));
/** Entity ids that together cover all 4 shards. */
const ids = Array.from({ length: 16 }, (_, number) => `${number}`);
const jobs = (name = 'a') => world.node(name).entities(Job);
const shardsOf = (name: string) => world.node(name).inspect().shards?.[0];
const longTimeout = { timeoutMs: 120_000 };

function hostJobs(node: ClusterManager, nodeId: string, shards: number): void {
  const loop = async (stopping: AbortSignal, stepMs: number): Promise<void> => {
    while (!stopping.aborted) await pause(stepMs);
  };
  const shared = {
    state: () => ({ runs: 0 }),
    stopTimeoutMs: 1_500,
    onStop: (ctx: { entityId?: string | undefined }, { kind }: { kind: string }) =>
      void stops.push(`${ctx.entityId} ${kind}`),
  };
  const on = {
    async run(ctx: { state: { runs: number } }, ms: number) {
      await pause(ms);
      ctx.state.runs += 1;
      return nodeId;
    },
    wait: async (_: unknown, ms: number) => pause(ms),
    fail() {
      throw new Error('restart');
    },
    note: () => void notes.push(nodeId),
    async call(_: unknown, id: string) {
      await pause(10);
      return node.entities(Job).get(id).ask.read();
    },
    read: async () => pause(0).then(() => nodeId),
    async *ticks(ctx: { every(ms: number): AsyncIterable<number> }) {
      for await (const tick of ctx.every(100)) yield tick;
    },
  };
  const inMemory = actor(Job, {
    ...shared,
    on: {
      ...on,
      background: (ctx, ms) => ctx.work(pause(ms)),
      loop: (ctx, stepMs) => ctx.work(loop(ctx.stopping, stepMs)),
      poll: (ctx, ms) => void ctx.every(ms, () => pause(ms)),
    },
  });
  const stored = durable(Job, {
    ...shared,
    ...(nodeId === 'newer' && { migrate: { 1: { state: (old: { runs: number }) => old } } }),
    on: {
      ...on,
      background: (ctx, ms) => ctx.afterCommit(async () => pause(ms)),
      loop: (ctx, stepMs) => ctx.afterCommit(async () => loop(ctx.stopping, stepMs)),
      poll: (ctx, ms) => void ctx.every(ms, message('wait', ms)),
    },
  });
  if (form === 'actor') node.entities(inMemory, { shards });
  else node.entities(stored, { shards, store: replicatedState() });
}

async function startNode(name: string, shards = 4, hasConsensus = true, seed = 'a'): Promise<void> {
  const config = { joinAddresses: [`${seed}.test:1`], ...(hasConsensus && world.withRaft(name)) };
  const node = world.make(name, config);
  hostJobs(node, name, shards);
  await settle(node.start());
  if (name === 'a') await world.simulation.runUntil(() => shardsOf('a')?.owned === shards);
}

const runAll = (ms: number) => Promise.all(ids.map((id) => jobs().get(id).ask.run(ms, longTimeout)));

describe.each(['durable', 'actor'] as const)('shard moves of %s() after a node joins', (hosted) => {
  beforeEach(() => void (form = hosted));

  test('long handlers finish, and their shards move afterwards', async () => {
    await startNode('a');
    const running = runAll(7_000);
    await advance(500);
    await startNode('b');
    await advance(5_000);
    expect(shardsOf('a')).toMatchObject({ owned: 4, postponed: 2 });
    expect(new Set(await settle(running))).toEqual(new Set(['a']));
    await advance(500);
    expect(shardsOf('a')).toMatchObject({ owned: 2, leaving: 0 });
  });

  test('while a long handler delays a move, the other entities of its shard reply within the default timeout', async () => {
    await startNode('a');
    const running = runAll(7_000);
    await advance(500);
    await startNode('b');
    const others = ids.map((id) => jobs('b').get(`other-${id}`));
    for (let round = 0; round < 4; round += 1) {
      await settle(Promise.all(others.map((other) => other.ask.run(0))));
      await advance(400);
    }
    expect(stops).toEqual([]);
    await settle(running);
  });

  test('background work delays the move of its shard', async () => {
    await startNode('a');
    await settle(Promise.all(ids.map((id) => jobs().get(id).ask.background(5_000))));
    await startNode('b');
    await advance(3_000);
    expect(stops).toEqual([]);
    await advance(2_500);
    expect(shardsOf('b')?.owned).toBe(2);
  });

  test('a shard move signals background work to stop, and the entity keeps replying until the work ends', async () => {
    await startNode('a');
    await settle(Promise.all(ids.map((id) => jobs().get(id).ask.loop(7_000))));
    await startNode('b');
    await advance(5_000);
    expect(new Set(await settle(runAll(0)))).toEqual(new Set(['a']));
    expect(stops).toEqual([]);
    await advance(2_500);
    expect(shardsOf('b')?.owned).toBe(2);
  });

  test('timers don’t prevent a shard from moving', async () => {
    await startNode('a');
    await settle(
      Promise.all(
        ids.map((id, at) =>
          jobs()
            .get(id)
            .ask.poll(300 + at),
        ),
      ),
    );
    await advance(1_000);
    await startNode('b');
    await advance(2_000);
    expect(shardsOf('b')?.owned).toBe(2);
  });

  test('a shard move is postponed before the buffer of waiting messages overflows, so no message is lost', async () => {
    await startNode('a', 2);
    const running = runAll(6_000);
    await advance(100);
    await startNode('b', 2);
    for (let round = 0; round < 30; round += 1) {
      for (let count = 0; count < 1_000; count += 1)
        jobs()
          .get(`other-${count % 50}`)
          .tell.note();
      await advance(100);
    }
    await settle(running);
    await advance(1_000);
    expect(notes).toHaveLength(30_000);
  });

  test('a shard moves despite a steady flow of overlapping three-second handlers', async () => {
    await startNode('a');
    const flows = [];
    for (const id of ids) {
      flows.push(...Array.from({ length: 3 }, () => jobs().get(id).ask.run(3_000, longTimeout)));
      await advance(170);
    }
    await startNode('b');
    await advance(3_500);
    expect(shardsOf('b')?.owned).toBe(2);
    await settle(Promise.all(flows));
  });

  test('open streams don’t delay a shard move', async () => {
    await startNode('a');
    const read = async (id: string) => {
      for await (const _ of jobs().get(id).stream.ticks());
    };
    for (const id of ids) read(id).catch(() => {});
    await advance(500);
    await startNode('b');
    await world.simulation.runUntil(() => world.node('b').health().ready);
    await advance(500);
    expect(shardsOf('b')?.owned).toBe(2);
  });

  test('a shard moves promptly even if its entities always have a backlog of short handlers', async () => {
    await startNode('a');
    const backlog = Promise.all(Array.from({ length: 20 }, () => runAll(200)));
    await advance(100);
    await startNode('b');
    await advance(700);
    expect(shardsOf('b')?.owned).toBe(2);
    expect(new Set((await settle(backlog)).flat())).toEqual(new Set(['a', 'b']));
  });

  test('handlers that call entities of their own shard don’t postpone its move', async () => {
    await startNode('a');
    const call = (id: string) => jobs().get(id).ask.call(`callee-${id}`, longTimeout);
    const backlog = Promise.all(Array.from({ length: 40 }, () => ids.map(call)).flat());
    await advance(20);
    await startNode('b');
    await advance(700);
    expect(shardsOf('b')?.owned).toBe(2);
    await settle(backlog);
  });

  test('postponed moves don’t keep other shards from moving', async () => {
    await startNode('a', 64);
    const busy = Array.from({ length: 24 }, (_, id) => jobs().get(`${id}`).ask.run(17_000, longTimeout));
    await advance(500);
    await startNode('b', 64);
    await advance(16_000);
    const postponed = shardsOf('a')?.postponed ?? 0;
    expect(postponed).toBeGreaterThan(8);
    expect(shardsOf('a')?.owned).toBe(32 + postponed);
    await settle(Promise.all(busy));
  });

  test('running handlers finish even if the target of their shard’s move leaves', async () => {
    await startNode('a');
    const running = runAll(9_000);
    await advance(500);
    await startNode('b');
    await startNode('c');
    await advance(5_000);
    await settle(world.node('b').leave());
    // The shards now have a higher epoch, which `c` includes in its messages.
    await settle(Promise.all(ids.map((id) => jobs('c').get(`other-${id}`).ask.run(0))));
    expect(new Set(await settle(running))).toEqual(new Set(['a']));
    await advance(6_000);
    expect([shardsOf('a'), shardsOf('c')]).toMatchObject([{ owned: 2 }, { owned: 2 }]);
    await settle(runAll(0));
  });

  test('an owner that leaves during a postponed move still meets its deadline', async () => {
    await startNode('a');
    const running = Promise.allSettled(ids.map((id) => jobs().get(id).ask.run(100_000, longTimeout)));
    await advance(500);
    await startNode('b');
    await advance(3_000);
    const sinceMs = world.simulation.nowMs;
    await settle(world.node('a').leave({ deadlineMs: 5_000 }));
    expect(world.simulation.nowMs - sinceMs).toBeLessThan(5_000);
    expect((await running).filter(({ status }) => status === 'fulfilled')).toEqual([]);
    await advance(3_000);
    expect(shardsOf('b')?.owned).toBe(4);
  });
});

test('messages for an entity whose state is too new for its node wait until the shard has moved', async () => {
  await startNode('a', 1);
  await startNode('newer', 1);
  await settle(world.node('a').leave());
  await settle(jobs('newer').get('saved').ask.run(0));
  await startNode('b', 1, true, 'newer');
  await advance(2_000);
  await settle(world.node('newer').stop({ leave: true }));
  await advance(1_000);
  const running = jobs('b').get('slow').ask.run(16_000, longTimeout);
  await startNode('newer', 1, true, 'b');
  await advance(2_000);
  for (let count = 0; count < 5; count += 1) {
    jobs('b').get('saved').tell.note();
    await advance(1_500);
  }
  expect(await settle(running)).toBe('b');
  await advance(1_000);
  expect(notes).toEqual(Array.from({ length: 5 }, () => 'newer'));
});

describe('shard moves of actor()', () => {
  beforeEach(() => void (form = 'actor'));

  test('a shard move also signals work that an entity starts after a restart', async () => {
    await startNode('a');
    await settle(Promise.all(ids.map((id) => jobs().get(id).ask.loop(12_000))));
    await startNode('b');
    await advance(5_000);
    for (const id of ids) jobs().get(id).tell.fail();
    await settle(Promise.all(ids.map((id) => jobs().get(id).ask.loop(100, longTimeout))));
    await advance(30_000);
    expect(shardsOf('b')?.owned).toBe(2);
  });

  test('without a consensus, background work doesn’t keep an entity active on its previous owner', async () => {
    await startNode('a', 4, false);
    await settle(Promise.all(ids.map((id) => jobs().get(id).ask.background(3_600_000))));
    await startNode('b', 4, false);
    await advance(3_000);
    expect(stops.length).toBeGreaterThan(0);
  });

  test('without a consensus, long handlers finish on the previous owner while the new owner takes over', async () => {
    await startNode('a', 4, false);
    const running = runAll(7_000);
    await advance(500);
    await startNode('b', 4, false);
    await advance(1_000);
    expect(shardsOf('b')?.owned).toBeGreaterThan(0);
    expect(new Set(await settle(running))).toEqual(new Set(['a']));
    await advance(10);
    expect(stops.length).toBeGreaterThan(0);
  });
});
