// Tests what entities do if their node's lease expires before any timer can report it, as in a blocked event loop.

import { actor, ask, durable, protocol, stream, tell } from '@actor/core';
import { pause } from '@actor/core/plugin';
import { expect, test } from 'vitest';
import { replicatedState } from '../../src/index.ts';
import { World } from '../world.ts';

const Job = protocol('job', { run: ask<void, unknown>(), step: tell<void>() });
const Sink = protocol('sink', { take: tell<unknown>() });
const leaseMs = 3_000;
const leaseLost = { code: 'ACTOR_LEASE_LOST' };

async function start() {
  const world = new World();
  const cluster = await world.start('a', { ...world.withRaft('a'), joinAddresses: [], leaseMs });
  const { runtime } = world.seat('a');
  const seen: unknown[] = [];
  const sink = cluster.registerActor(actor(Sink, { on: { take: (_, value) => void seen.push(value) } }));
  // Virtual time stands still within a handler, so the wall clock expires the lease.
  const expireLease = (): void => runtime.jump(2 * leaseMs);
  return { simulation: world.simulation, cluster, runtime, seen, sink, expireLease };
}

test('a singleton whose loop has ended on ctx.isOwner is restarted', async () => {
  const { simulation, cluster, runtime, seen, expireLease } = await start();
  const poller = actor(protocol('poller', {}), {
    onStart(ctx) {
      seen.push('started');
      const poll = async (): Promise<void> => {
        while (ctx.isOwner) await pause(runtime, 1);
        seen.push('ended');
      };
      ctx.work(poll());
    },
    onStop: (_, { kind }) => void seen.push(kind),
    on: {},
  });
  cluster.singleton(poller, { name: 'poller' });
  await simulation.runUntil(() => seen.length === 1);
  expireLease();
  await simulation.advance(8_000);
  expect(seen).toEqual(['started', 'ended', 'lease-lost', 'started']);
});

test('ctx.isOwner is true in onStop and false afterwards, although the node keeps its lease', async () => {
  const { simulation, cluster, runtime, seen } = await start();
  const job = actor(Job, {
    onStop(ctx) {
      seen.push(ctx.isOwner);
      runtime.after(100, () => void seen.push(ctx.isOwner));
    },
    on: { run: (ctx) => ctx.stop(), step() {} },
  });
  await simulation.settle(cluster.entities(job).get('one').ask.run());
  await simulation.advance(200);
  expect(seen).toEqual([true, false]);
});

test.each(['returns', 'throws'])(
  'the messages, timer and reply of a handler that %s after the expiry are dropped',
  async (ending) => {
    const { simulation, cluster, seen, sink, expireLease } = await start();
    const job = actor(Job, {
      on: {
        run(ctx) {
          ctx.after(0, () => void seen.push('timer'));
          expireLease();
          seen.push(sink.tell.take('message'));
          if (ending === 'throws') throw new Error('broken');
        },
        step() {},
      },
    });
    const reply = cluster.entities(job, { shards: 1 }).get('a').ask.run();
    await expect(simulation.settle(reply)).rejects.toMatchObject(leaseLost);
    await simulation.advance(8_000);
    expect(seen).toEqual(['dropped']);
  },
);

test('a stream delivers no value after the expiry', async () => {
  const { simulation, cluster, seen, expireLease } = await start();
  const counter = actor(protocol('counter', { count: stream<void, number>() }), {
    on: {
      async *count() {
        yield 1;
        expireLease();
        yield 2;
      },
    },
  });
  const ref = cluster.entities(counter, { shards: 1 }).get('a');
  const readAll = async (): Promise<void> => {
    for await (const value of ref.stream.count()) seen.push(value);
  };
  await expect(simulation.settle(readAll())).rejects.toMatchObject(leaseLost);
  expect(seen).toEqual([1]);
});

test('a durable() handler that returns after the expiry commits nothing', async () => {
  const { simulation, cluster, expireLease } = await start();
  const counter = durable(protocol('counter', { add: ask<boolean, number>() }), {
    state: () => ({ count: 0 }),
    on: {
      add(ctx, isLate) {
        if (isLate) expireLease();
        return (ctx.state.count += 1);
      },
    },
  });
  const ref = cluster.entities(counter, { shards: 1, store: replicatedState() }).get('a');
  await expect(simulation.settle(ref.ask.add(true))).rejects.toMatchObject(leaseLost);
  await simulation.advance(8_000);
  expect(await simulation.settle(ref.ask.add(false))).toBe(1);
});

test.each(['outbox', 'reminder'])(
  'a message from the %s is delivered again if its handler has found ctx.isOwner false',
  async (source) => {
    const { simulation, cluster, seen, expireLease } = await start();
    const job = durable(Job, {
      state: () => ({}),
      on: {
        run(ctx) {
          if (source === 'outbox') ctx.outbox(Job, 'b').tell.step();
          else ctx.remind('step', { afterMs: 100 }, { name: 'step', payload: undefined });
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
