// The guarantees that an application can rely on without knowing about the grace period.

import { replicatedState } from '@actor/cluster';
import { actor, ask, live, protocol, tell, view } from '@actor/core';
import { pause } from '@actor/core/plugin';
import { expect, test } from 'vitest';

import { startCluster } from './default-cluster.ts';

const Job = protocol('job', { run: ask<void, unknown>(), step: tell<void>() });
const Sink = protocol('sink', { take: tell<unknown>() });

async function start() {
  const world = await startCluster();
  const { cluster, runtime } = world.follower;
  const seen: unknown[] = [];
  const sink = actor(Sink, { on: { take: (_, value) => void seen.push(value) } });
  const localSink = cluster.registerActor(sink);
  const remoteSink = cluster.system.ref(Sink, world.other.cluster.registerActor(sink).address);
  // Virtual time stands still within a handler, so the wall clock expires the lease.
  const expireLease = (): void => runtime.jump(3_000);
  return { ...world, cluster, runtime, seen, localSink, remoteSink, expireLease };
}

test('a singleton whose loop has ended on ctx.isOwner is restarted', async () => {
  const { simulation, cluster, runtime, seen } = await start();
  const poller = actor(protocol('poller', {}), {
    onStart(ctx) {
      seen.push('started');
      const poll = async (): Promise<void> => {
        while (ctx.isOwner) await pause(runtime, 50);
      };
      ctx.work(poll());
    },
    onStop: (_, { kind }) => void seen.push(kind),
    on: {},
  });
  cluster.singleton(poller, { name: 'poller' });
  await simulation.advance(2_000);
  runtime.pause(3_200);
  await simulation.advance(8_000);
  expect(seen).toEqual(['started', 'lease-lost', 'started']);
});

test('a handler that has found ctx.isOwner false does not reply, and other entities continue', async () => {
  const { simulation, cluster, other, expireLease } = await start();
  const before = await other.locateAll();
  const job = actor(Job, {
    on: {
      run(ctx) {
        expireLease();
        return ctx.isOwner;
      },
      step() {},
    },
  });
  const reply = cluster.entities(job, { shards: 1 }).get('a').ask.run();
  await expect(simulation.settle(reply)).rejects.toMatchObject({ code: 'ACTOR_LEASE_LOST' });
  expect(await other.locateAll()).toEqual(before);
});

test.each(['outbox', 'reminder'])(
  'a message from the %s is delivered again if its handler has found ctx.isOwner false',
  async (source) => {
    const { simulation, cluster, seen, expireLease } = await start();
    const job = actor(Job, {
      state: () => ({}),
      on: {
        async run(ctx) {
          if (source === 'outbox') ctx.outbox(Job, 'b').tell.step();
          else await ctx.remind('step', { afterMs: 100 }, { name: 'step', payload: undefined });
        },
        step(ctx) {
          if (seen.length === 0) expireLease();
          seen.push(ctx.isOwner);
        },
      },
    });
    await simulation.settle(
      cluster.entities(job, { shards: 1, store: replicatedState() }).get('a').ask.run(),
    );
    await simulation.advance(15_000);
    expect(seen).toEqual([false, true]);
  },
);

test('a lock whose isHeld was found false is aborted and released, and other locks are kept', async () => {
  const { simulation, cluster, other, expireLease } = await start();
  const [checked, kept] = await simulation.settle(Promise.all([cluster.lock('a'), cluster.lock('b')]));
  expireLease();
  expect(checked.isHeld).toBe(false);
  await simulation.settle(other.cluster.lock('a'));
  await simulation.advance(2_000);
  expect([checked.isHeld, checked.signal.aborted, kept.isHeld]).toEqual([false, true, true]);
});

test('held-back remote messages and replies keep their values and order, even if one cannot be encoded', async () => {
  const { simulation, cluster, other, seen, remoteSink, expireLease } = await start();
  const job = actor(Job, {
    on: {
      run() {
        const value = { count: 0 };
        expireLease();
        remoteSink.tell.take(() => {});
        for (; value.count < 2; value.count += 1) remoteSink.tell.take(value);
        void Promise.resolve().then(() => (value.count += 1));
        return value;
      },
      step() {},
    },
  });
  const { address } = cluster.entities(job, { shards: 1 }).get('a');
  const reply = await simulation.settle(other.cluster.system.ref(Job, address).ask.run());
  await simulation.advance(1_000);
  expect([...seen, reply]).toEqual([{ count: 0 }, { count: 1 }, { count: 2 }]);
});

test('a held-back message to a local actor is not copied', async () => {
  const { simulation, cluster, seen, localSink, expireLease } = await start();
  const value = { bytes: new Uint8Array(1) };
  const run = (): void => {
    expireLease();
    localSink.tell.take(value);
  };
  const jobs = cluster.entities(actor(Job, { on: { run, step() {} } }), { shards: 1 });
  await simulation.settle(jobs.get('a').ask.run());
  await simulation.advance(10);
  expect(seen[0]).toBe(value);
});

test.each([
  ['passivation', 'before'],
  ['shutdown', 'before'],
  ['shutdown', 'during'],
])('in a %s, onStop runs as the owner and can send if the lease expires %s it', async (cause, time) => {
  const { simulation, cluster, runtime, seen, remoteSink, expireLease } = await start();
  const job = actor(Job, {
    on: { run() {}, step() {} },
    onStop({ isOwner }) {
      if (time === 'during') expireLease();
      remoteSink.tell.take(isOwner);
    },
  });
  await simulation.settle(cluster.entities(job, { shards: 1, passivateAfterMs: 1_000 }).get('a').ask.run());
  if (cause === 'passivation') runtime.pause(3_200);
  else {
    if (time === 'before') expireLease();
    await simulation.settle(cluster.stop());
  }
  await simulation.advance(6_000);
  expect(seen).toEqual([true]);
});

test('views, stashed messages and due reminders continue after a grace period', async () => {
  const { simulation, cluster, seen, expireLease } = await start();
  const List = protocol('list', { add: tell<string>(), open: ask<void, void>(), text: view<void, string>() });
  const list = actor(List, {
    state: () => ({ isOpen: false, text: '' }),
    views: { text: ({ state }) => state.text },
    on: {
      async add(ctx, letter) {
        if (!ctx.state.isOpen) return ctx.stash();
        ctx.state.text += letter;
        await ctx.save();
      },
      async open(ctx) {
        await ctx.remind('add', { afterMs: 50 }, { name: 'add', payload: 'c' });
        expireLease();
        ctx.state = { isOpen: true, text: '>' };
        ctx.unstashAll();
        await ctx.save();
      },
    },
  });
  const ref = cluster.entities(list, { shards: 1, store: replicatedState() }).get('a');
  const watch = async (): Promise<void> => {
    for await (const text of live(ref).text()) if (seen.push(text) > 0 && text.length === 4) return;
  };
  const watched = watch();
  for (const letter of 'ab') ref.tell.add(letter);
  await simulation.advance(2_000);
  await simulation.settle(Promise.all([ref.ask.open(), watched]));
  expect(seen.at(-1)).toBe('>abc');
  expireLease();
  expect(await simulation.settle(live(ref).text().get())).toBe('>abc');
});

test('a cut-off node stops a singleton and its children before its lease can be revoked', async () => {
  // This node doesn't see its connections close. A leader that does waits for only 3.6 s.
  const { simulation, database, network, follower } = await startCluster({}, Infinity);
  const stopped: string[] = [];
  const Idle = protocol('idle', {});
  const child = actor(Idle, { on: {}, onStop: () => void stopped.push('child') });
  const singletons = {
    hook: actor(Idle, {
      on: {},
      onStart: (ctx) => void ctx.every(20, () => {}),
      onStop: () => void stopped.push('hook'),
    }),
    parent: actor(Idle, { on: {}, onStart: (ctx) => void ctx.spawn(child) }),
    signal: actor(Idle, {
      on: {},
      onStart: (ctx) => ctx.stopping.addEventListener('abort', () => stopped.push('signal')),
    }),
  };
  for (const [name, singleton] of Object.entries(singletons)) follower.cluster.singleton(singleton, { name });
  await simulation.advance(2_000);
  database.disconnected.add(follower.name);
  network.isolate(follower.name);
  await simulation.advance(3_300);
  expect(stopped.toSorted()).toEqual(['child', 'hook', 'signal']);
});
