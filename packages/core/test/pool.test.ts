import { actor, ask, escalate, pool, protocol, stop, tell, type PoolOptions } from '@actor/core';
import { Envelope, type Method } from '@actor/core/internal';
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { Kernel } from '../src/kernel/kernel.ts';
import { randomIndex, homeOf, findLeastLoadedIndex, nextRoundRobin, shardOf } from '../src/ref/router.ts';
import { type RouteTarget, Routing } from '../src/ref/routing.ts';
import { TestSystem } from './test-system.ts';

describe('routing', () => {
  test('round-robin wraps around, and random routing stays within range', () => {
    expect([0, 1, 2].map((last) => nextRoundRobin(last, 3))).toEqual([1, 2, 0]);
    fc.assert(
      fc.property(
        fc.double({ min: 0, max: 1, maxExcluded: true, noNaN: true }),
        fc.integer({ min: 1, max: 99 }),
        (random, count) => {
          const index = randomIndex(random, count);
          return index >= 0 && index < count;
        },
      ),
    );
  });

  test('findLeastLoadedIndex picks the shortest backlog and rotates among ties', () => {
    const least = (backlogs: readonly number[], start: number): number =>
      findLeastLoadedIndex(backlogs.length, start, (index) => backlogs[index] ?? 0);
    expect(least([3, 1, 2], 0)).toBe(1);
    expect(least([1, 1, 1], 2)).toBe(2);
    expect(least([0, 0, 5], 2)).toBe(0);
  });

  test('findLeastLoadedIndex stops searching at the first idle actor', () => {
    const asked: number[] = [];
    const backlogAt = (index: number): number => {
      asked.push(index);
      return index === 7 ? 0 : 1;
    };
    expect(findLeastLoadedIndex(10_000, 5, backlogAt)).toBe(7);
    expect(asked).toEqual([5, 6, 7]);
  });

  test("consistent hashing reads the actors' names only when the set of actors changes", () => {
    let read = 0;
    const choice = (at: number): RouteTarget => ({
      get name() {
        read += 1;
        return `worker-${at}`;
      },
      backlog: 0,
      send: () => 'accepted',
    });
    const choices = Array.from({ length: 100 }, (_, at) => choice(at));
    const kernel = { origin: 'actor://test' } as Kernel;
    const routing = new Routing({ policy: 'consistent-hash', key: ({ payload }) => String(payload) }, kernel);
    const method = Worker.methods.get('work') as Method;
    const pick = (key: number, among = choices): string | undefined =>
      routing.pick(new Envelope(method, key, undefined), among)?.name;
    const owners = Array.from({ length: 50 }, (_, key) => pick(key));
    expect(Array.from({ length: 50 }, (_, key) => pick(key))).toEqual(owners);
    expect(read).toBe(100 + 2 * 50);
    expect(pick(1, choices.slice(0, 1))).toBe('worker-0');
  });

  test('keys hash to the same owners and shards as in every earlier release', () => {
    const names = Array.from({ length: 1_000 }, (_, at) => `tcp://10.0.0.${at % 250}:7000/worker-${at}`);
    const keys = ['', 'ada', 'user-42', 'Ωmega😀'];
    expect(keys.map((key) => [homeOf(key, names), shardOf(key, 256)])).toEqual([
      [756, 11],
      [923, 14],
      [369, 150],
      [425, 208],
    ]);
  });

  test('removing a member from a rendezvous hash reassigns only that member’s keys', () => {
    fc.assert(
      fc.property(
        fc.uniqueArray(fc.string(), { minLength: 2, maxLength: 8 }),
        fc.array(fc.string()),
        (names, keys) => {
          const left = names.slice(1);
          for (const key of keys) {
            const owner = names[homeOf(key, names)];
            if (owner !== names[0]) expect(left[homeOf(key, left)]).toBe(owner);
          }
        },
      ),
    );
  });

  test('rendezvous hashing spreads keys evenly over similar names', () => {
    const counts = [0, 0, 0, 0];
    for (let key = 0; key < 4_000; key += 1) {
      const owner = homeOf(`user-${key}`, ['1', '2', '3', '4']);
      counts[owner] = (counts[owner] ?? 0) + 1;
    }
    for (const count of counts) expect(count).toBeGreaterThan(800);
  });
});

const Worker = protocol('worker', { work: tell<string>(), who: ask<string, string>(), end: tell<string>() });
const worker = (log: string[] = []) =>
  actor(Worker, {
    supervise: stop(),
    on: {
      work: (ctx, what) => void log.push(`${ctx.path} ${what}`),
      async who(ctx, what) {
        await Promise.resolve();
        return `${ctx.path} ${what}`;
      },
      end: (ctx) => ctx.stop(),
    },
  });

describe('a pool', () => {
  const spawn = (options: PoolOptions, log: string[] = []) => {
    const world = new TestSystem();
    return { world, ref: world.system.spawn(pool(worker(log), options), { name: 'p' }) };
  };

  test('a round-robin pool uses each worker in turn', async () => {
    const { world, ref } = spawn({ size: 3, policy: 'round-robin' });
    const asked = ['a', 'b', 'c', 'd'].map((what) => ref.ask.who(what));
    expect(await world.value(Promise.all(asked))).toEqual(['p/1 a', 'p/2 b', 'p/3 c', 'p/1 d']);
  });

  test('a consistent-hash pool always sends a key to the same worker', async () => {
    const { world, ref } = spawn({
      size: 4,
      policy: 'consistent-hash',
      key: ({ payload }) => String(payload),
    });
    const asked = Array.from({ length: 40 }, (_, n) => ref.ask.who(`k${n % 10}`));
    const answers = await world.value(Promise.all(asked));
    expect(new Set(answers).size).toBe(10);
    expect(new Set(answers.map((answer) => answer.split(' ')[0])).size).toBeGreaterThan(1);
  });

  test('a broadcast pool sends a tell to all workers and an ask to one', async () => {
    const log: string[] = [];
    const { world, ref } = spawn({ size: 3, policy: 'broadcast' }, log);
    expect(ref.tell.work('x')).toBe('accepted');
    expect(await world.value(ref.ask.who('y'))).toBe('p/1 y');
    expect(log).toEqual(['p/1 x', 'p/2 x', 'p/3 x']);
    expect(world.system.stats()).toMatchObject({ sent: 4, processed: 4 });
  });

  test('a least-mailbox pool avoids busy workers', async () => {
    const { world, ref } = spawn({ size: 2, policy: 'least-mailbox' });
    const asked = ['a', 'b', 'c', 'd'].map((what) => ref.ask.who(what));
    const answers = await world.value(Promise.all(asked));
    expect(answers.filter((answer) => answer.startsWith('p/1'))).toHaveLength(2);
  });

  test('a random pool spreads messages over all workers', async () => {
    const { world, ref } = spawn({ size: 2, policy: 'random' });
    const asked = Array.from({ length: 40 }, () => ref.ask.who('x'));
    expect(new Set(await world.value(Promise.all(asked)))).toEqual(new Set(['p/1 x', 'p/2 x']));
  });

  test('a pool continues without a stopped worker, and stops with its last one', async () => {
    const { world, ref } = spawn({ size: 2, policy: 'round-robin' });
    ref.tell.end('1');
    await world.advance();
    const answers = [await world.value(ref.ask.who('a')), await world.value(ref.ask.who('b'))];
    expect(answers).toEqual(['p/2 a', 'p/2 b']);
    ref.tell.end('2');
    await world.advance();
    expect(ref.tell.work('x')).toBe('no-route');
  });

  test('a pool skips a worker that is still stopping, as long as another one remains', async () => {
    const world = new TestSystem();
    const received: string[] = [];
    const Slow = protocol('slow', { hear: tell(), end: tell() });
    const slow = actor(Slow, {
      on: { hear: (ctx) => void received.push(ctx.path), end: (ctx) => ctx.stop() },
      onStop: () => world.sleep(100),
    });
    const ref = world.system.spawn(pool(slow, { size: 2, policy: 'round-robin' }), { name: 'p' });
    world.system.ref(Slow, 'p/1').tell.end();
    await world.advance();
    expect([1, 2, 3, 4].map(() => ref.tell.hear())).toEqual(Array(4).fill('accepted'));
    await world.advance();
    expect(received).toEqual(Array(4).fill('p/2'));
    world.system.ref(Slow, 'p/2').tell.end();
    await world.advance();
    expect(ref.tell.hear()).toBe('no-route');
    await world.advance(200);
    expect(received).toHaveLength(4);
    expect(world.system.stats()).toEqual({ sent: 7, processed: 6, deadLettered: 1, reportedUnknown: 0 });
  });

  test('a pool stops and fails its parent when a worker escalates', async () => {
    const world = new TestSystem();
    const log: string[] = [];
    const Failing = protocol('failing', { boom: tell() });
    const failing = actor(Failing, {
      supervise: escalate(),
      on: {
        boom() {
          throw new Error('intentional failure');
        },
      },
      onStop: (ctx) => void log.push(ctx.path),
    });
    const Parent = protocol('parent', { go: tell() });
    world.system
      .spawn(
        actor(Parent, {
          supervise: stop(),
          on: { go: (ctx) => void ctx.spawn(pool(failing, { size: 2, policy: 'random' })).tell.boom() },
          onStop: (ctx, reason) => void log.push(`${ctx.path} ${reason.kind}`),
        }),
        { name: 'parent' },
      )
      .tell.go();
    await world.advance();
    expect(log).toHaveLength(3);
    expect(log.at(-1)).toBe('parent failed');
  });

  test('pool() rejects an invalid size, an unknown policy or a missing key', () => {
    const invalid = expect.objectContaining({ code: 'ACTOR_CONFIG_INVALID' }) as Error;
    expect(() => pool(worker(), { size: 0, policy: 'random' })).toThrow(invalid);
    expect(() => pool(worker(), { size: 1, policy: 'whatever' as 'random' })).toThrow(invalid);
    expect(() => pool(worker(), { size: 1, policy: 'consistent-hash' } as unknown as PoolOptions)).toThrow(
      invalid,
    );
  });
});
