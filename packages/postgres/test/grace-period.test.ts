// What entities and locks do between the expiry of a heartbeat lease and its renewal or revocation.

import { type ClusterConfig, replicatedState } from '@actor/cluster';
import { actor, ask, protocol, stream, tell } from '@actor/core';
import { holdsLease, pause } from '@actor/core/plugin';
import { gossip } from '@actor/gossip';
import { expect, test } from 'vitest';

import { startCluster } from './default-cluster.ts';

const Recorder = protocol('recorder', { note: tell<string>(), echo: ask<string, string>() });
const Worker = protocol('worker', {
  where: ask<void, string>(),
  block: ask<void, string>(),
  blockAndThrow: ask<void, void>(),
  blockAndSave: ask<void, string>(),
  blockAndYield: stream<void, number>(),
  wake: tell<void>(),
});
const patient = { timeoutMs: 30_000 };

/** Starts a cluster, and returns an entity on a follower whose handlers block the node for `blockedMs`. */
async function startWorker(blockedMs: number) {
  const world = await startCluster();
  const { simulation, nodes, follower } = world;
  const notes: string[] = [];
  const handles = nodes.map(({ cluster, runtime, name }) => {
    const recorder = cluster.registerActor(
      actor(Recorder, { on: { note: (_, text) => void notes.push(text), echo: (_, text) => text } }),
    );
    // Virtual time stands still within a handler, so the wall clock expires the lease.
    const block = (): void => {
      runtime.jump(3_000);
      runtime.pause(blockedMs);
    };
    const worker = actor(Worker, {
      state: () => ({}),
      onStop: (_, reason) => void notes.push(`stopped: ${reason.kind}`),
      on: {
        where: (ctx) => (ctx.isOwner ? name : 'no owner'),
        block(ctx) {
          ctx.after(0, () => void notes.push(`timer: ${ctx.isOwner}`));
          block();
          recorder.tell.note('first');
          recorder.tell.note('second');
          return `owner: ${holdsLease(ctx)}`;
        },
        blockAndThrow() {
          block();
          throw new Error('broken');
        },
        async blockAndSave(ctx) {
          block();
          const [text] = await Promise.all([
            recorder.ask.echo('saved'),
            ctx.save(),
            ctx.remind('wake', { afterMs: 1 }, { name: 'wake', payload: undefined }),
          ]);
          return text;
        },
        async *blockAndYield() {
          yield 1;
          block();
          yield* [2, 3];
        },
        wake: () => void notes.push('woken'),
      },
    });
    return cluster.entities(worker, { shards: 6, store: replicatedState() });
  });
  await simulation.advance(5_000);
  const workers = handles.at(nodes.indexOf(follower))!;
  const local = [];
  for (let id = 0; local.length < 2; id += 1)
    if ((await simulation.settle(workers.get(`${id}`).ask.where())) === follower.name)
      local.push(workers.get(`${id}`));
  return { ...world, notes, worker: local.at(0)!, neighbour: local.at(1)! };
}

test('the messages, reply and timer of a blocking handler wait until the lease is renewed', async () => {
  const { simulation, worker, neighbour, notes, follower } = await startWorker(1_000);
  const replies = Promise.all([worker.ask.block(), worker.ask.where(), neighbour.ask.where()]);
  void replies.then(() => notes.push('replied'));
  await simulation.advance(900);
  expect(notes).toEqual([]);
  expect(await simulation.settle(replies)).toEqual(['owner: false', follower.name, follower.name]);
  expect(notes.slice(0, 2)).toEqual(['first', 'second']);
  expect(notes.slice(2).toSorted()).toEqual(['replied', 'timer: true']);
});

test('the messages, reply and timer of a blocking handler are dropped if the lease is revoked', async () => {
  const { simulation, network, worker, notes, follower } = await startWorker(4_500);
  network.isolate(follower.name);
  await expect(simulation.settle(worker.ask.block(undefined, patient))).rejects.toMatchObject({
    code: 'ACTOR_LEASE_LOST',
  });
  await simulation.advance(1_000);
  expect(new Set(notes)).toEqual(new Set(['stopped: lease-lost']));
});

test('a blocking handler can ask, save, set a reminder, stream and throw', async () => {
  const { simulation, worker, notes } = await startWorker(1_000);
  expect(await simulation.settle(worker.ask.blockAndSave())).toBe('saved');
  await simulation.advance(5_000);
  const readAll = async (): Promise<void> => {
    for await (const value of worker.stream.blockAndYield()) notes.push(`${value}`);
  };
  await simulation.settle(readAll());
  await simulation.advance(5_000);
  expect(notes).toEqual(['woken', '1', '2', '3']);
  await expect(simulation.settle(worker.ask.blockAndThrow())).rejects.toThrow('broken');
});

test('an entity does not start during a grace period, and its timers are not skipped', async () => {
  const { simulation, follower } = await startCluster();
  const seen: boolean[] = [];
  const timed = actor(protocol('timed', { ping: ask<void, void>() }), {
    onStart(ctx) {
      seen.push(ctx.isOwner);
      ctx.after(100, () => void seen.push(ctx.isOwner));
    },
    on: { ping: () => {} },
  });
  const entities = follower.cluster.entities(timed, { shards: 1 });
  await simulation.advance(1_000);
  const reply = entities.get('a').ask.ping();
  follower.runtime.jump(3_000);
  await simulation.settle(reply);
  await simulation.advance(10);
  follower.runtime.pause(3_200);
  await simulation.advance(5_000);
  expect(seen).toEqual([true, true]);
});

const memberships: Record<string, Partial<ClusterConfig>> = { heartbeats: {}, gossip: { gossip: gossip() } };

test.each(
  Object.keys(memberships).flatMap((membership) =>
    (['leader', 'follower'] as const).map((role) => [role, membership] as const),
  ),
)('a %s that is blocked for up to 5 s keeps its entities and locks, with %s', async (role, membership) => {
  const { simulation, nodes, other } = await startCluster(memberships[membership]);
  const before = await other.locateAll();
  const locks = await simulation.settle(Promise.all(nodes.map(({ cluster, name }) => cluster.lock(name))));
  for (const blockedMs of [2_500, 2_900, 3_200, 5_000, 5_000, 5_000]) {
    const node = nodes.find(({ cluster, name }) => (cluster.leader() === name) === (role === 'leader'))!;
    node.runtime.pause(blockedMs);
    await simulation.advance(blockedMs + 5_330);
    expect(await other.locateAll()).toEqual(before);
  }
  expect(locks.map(({ isHeld, signal }) => isHeld && !signal.aborted)).toEqual([true, true, true]);
});

test.each([2_400, 2_800, 3_200, 4_000])(
  'a node that is blocked for %i ms during a database outage stops no entity, and keeps its locks',
  async (blockedMs) => {
    const { simulation, database, follower, other } = await startCluster();
    const before = await other.locateAll();
    const lock = await simulation.settle(follower.cluster.lock('report'));
    database.stop(4_000);
    follower.runtime.pause(blockedMs);
    await simulation.advance(15_000);
    expect(lock.isHeld).toBe(true);
    expect(await other.locateAll()).toEqual(before);
  },
);

test('a blocked node keeps its locks if one of its witnesses crashes meanwhile', async () => {
  const { simulation, follower, other, crash } = await startCluster();
  const lock = await simulation.settle(follower.cluster.lock('report'));
  follower.runtime.pause(4_000);
  crash(other.name);
  await simulation.advance(10_000);
  expect(lock.isHeld).toBe(true);
});

test.each([0, 3_000, Infinity])(
  "an isolated node aborts a lock's signal before the next holder gets it, if connections close after %d ms",
  async (noticeMs) => {
    const { simulation, database, network, follower, other } = await startCluster({}, noticeMs);
    const lock = await simulation.settle(follower.cluster.lock('report'));
    database.disconnected.add(follower.name);
    network.isolate(follower.name);
    const wasAborted = other.cluster.lock('report', patient).then(() => lock.signal.aborted);
    await simulation.settle(pause(follower.runtime, 3_000));
    // Reading `lock.isHeld` here would abort the signal by itself.
    expect(follower.holdsLease()).toBe(false);
    // The leader may be the only one to see the connection close, and then waits for only 3.6 s.
    await simulation.advance(300);
    expect([lock.signal.aborted, lock.isHeld]).toEqual([true, false]);
    expect(await simulation.settle(wasAborted)).toBe(true);
  },
);
