import {
  actor,
  ActorError,
  ask,
  bounded,
  pool,
  protocol,
  reliable,
  restart,
  resume,
  stream,
  tell,
} from '@actor/core';
import { pause } from '@actor/core/plugin';
import { type Envelope, type Recipient } from '@actor/core/internal';
import { describe, expect, test } from 'vitest';
import { failure, TestSystem } from './test-system.ts';

const Till = protocol('till', {
  add: tell<string>(),
  pay: tell<string>(),
  slow: tell<number>(),
  /** Runs for the given time, unless its signal aborts. */
  patient: tell<number>(),
  fail: tell(),
  failBeside: stream<void, number>(),
});

/** Records what each state of the actor has done, across restarts. */
class Shop {
  readonly world = new TestSystem();
  readonly states: string[][] = [];
  failures = 0;
  readonly actor = actor(Till, {
    state: () => {
      const done: string[] = [];
      this.states.push(done);
      return done;
    },
    mailbox: bounded(2, 'reject'),
    supervise: (error) => ((error as Error).message === 'resume' ? resume() : restart()),
    on: {
      add: (ctx, what) => void ctx.state.push(`add ${what}`),
      pay: (ctx, what) => void ctx.state.push(`pay ${what}`),
      slow: async (ctx, ms) => {
        await pause(this.world.runtime, ms);
        ctx.state.push(`slow ${ms}`);
      },
      patient: async (ctx, ms) => {
        ctx.state.push('begins');
        await pause(this.world.runtime, ms, ctx.signal);
        ctx.signal.throwIfAborted();
        ctx.state.push('ends');
      },
      async *failBeside(ctx) {
        for await (const tick of ctx.every(50)) {
          yield tick;
          break;
        }
        throw new Error('restart');
      },
      fail: (ctx) => {
        ctx.state.push('fail');
        this.failures += 1;
        if (this.failures < 3) throw new Error(this.failures === 1 ? 'resume' : 'restart');
      },
    },
  });

  get done(): string[] {
    return this.states.at(-1) ?? [];
  }
}

const start = () => {
  const shop = new Shop();
  const { world } = shop;
  const ref = world.system.spawn(shop.actor, { name: 'till' });
  return { shop, world, ref, till: reliable(ref).tell };
};

describe('reliable tells', () => {
  test('a reliable tell resolves when its handler has finished', async () => {
    const { shop, world, till } = start();
    await world.value(till.slow(100));
    expect(shop.done).toEqual(['slow 100']);
  });

  test('a reliable tell runs once per key and message name, and every time without a key', async () => {
    const { shop, world, till } = start();
    for (const key of ['order-7', 'order-7', 'order-8', undefined, undefined])
      await world.value(till.add('ink', { key }));
    await world.value(till.pay('ink', { key: 'order-7' }));
    expect(shop.done).toEqual(['add ink', 'add ink', 'add ink', 'add ink', 'pay ink']);
  });

  test('repeating a reliable tell that timed out during its handler does not run it twice', async () => {
    const { shop, world, till } = start();
    const first = world.error(till.slow(100, { key: 'order-7', timeoutMs: 50 }));
    expect(await first).toMatchObject({ code: 'ACTOR_ASK_TIMEOUT', outcome: 'unknown' });
    await world.value(till.slow(100, { key: 'order-7' }));
    expect(shop.done).toEqual(['slow 100']);
  });

  test('a reliable tell is retried until the mailbox has space', async () => {
    const { shop, world, ref, till } = start();
    for (const ms of [300, 1, 2]) ref.tell.slow(ms);
    await world.advance();
    ref.tell.slow(3);
    const sent = till.add('ink');
    expect(await Promise.race([sent, Promise.resolve('waits')])).toBe('waits');
    await world.value(sent);
    expect(shop.done.at(-1)).toBe('add ink');
  });

  test('a reliable tell reaches an actor that is spawned later or is restarting', async () => {
    const { shop, world } = start();
    const later = world.system.ref(Till, 'later');
    const sent = reliable(later).tell.add('ink');
    await world.advance(500);
    const ref = world.system.spawn(shop.actor, { name: 'later' });
    await world.value(sent);
    shop.failures = 1;
    ref.tell.fail();
    await world.value(reliable(ref).tell.add('pen'));
    expect(shop.done).toEqual(['add pen']);
  });

  test('a reliable tell rejects if its handler throws, and the same idempotency key can be sent again', async () => {
    const { shop, world, till } = start();
    const options = { key: 'order-7' };
    expect(await world.error(till.fail(undefined, options))).toMatchObject({ code: 'ACTOR_REMOTE' });
    expect(await world.error(till.fail(undefined, options))).toMatchObject({ code: 'ACTOR_REMOTE' });
    await world.value(till.fail(undefined, options));
    await world.value(till.fail(undefined, options));
    expect(shop.states).toEqual([['fail', 'fail'], ['fail']]);
  });

  test('a duplicate reliable tell runs again if a restart has discarded the actor’s deduplication keys', async () => {
    const { shop, world, ref, till } = start();
    await world.value(till.add('ink', { key: 'order-7' }));
    shop.failures = 1;
    ref.tell.fail();
    await world.value(till.add('ink', { key: 'order-7' }));
    expect(shop.states).toEqual([['add ink', 'fail'], ['add ink']]);
  });

  test('a reliable tell is retried if the actor restarts during its handler', async () => {
    const { shop, world, ref, till } = start();
    const ticks = ref.stream.failBeside();
    void failure(ticks.next().then(() => ticks.next()));
    await world.value(till.patient(100));
    expect(shop.states).toEqual([['begins'], ['begins', 'ends']]);
  });

  test('a reliable tell that times out reports its last error and whether any attempt may have run', async () => {
    const { world } = start();
    const nobody = reliable(world.system.ref(Till, 'nobody')).tell;
    const error = (await world.error(nobody.add('ink', { timeoutMs: 1_000 }))) as ActorError;
    expect(error).toMatchObject({
      code: 'ACTOR_ASK_TIMEOUT',
      outcome: 'none',
      cause: { code: 'ACTOR_NO_ROUTE' },
    });
    expect(error.details['tries']).toBeGreaterThan(3);
    expect(world.runtime.monotonicMs()).toBeGreaterThanOrEqual(1_000);
  });

  test("an aborted reliable tell rejects with the signal's reason, both during an attempt and between attempts", async () => {
    const { world, till } = start();
    for (const tells of [till, reliable(world.system.ref(Till, 'nobody')).tell]) {
      const controller = new AbortController();
      const sent = failure(tells.slow(10_000, { signal: controller.signal }));
      await world.advance(100);
      controller.abort('enough');
      expect(await sent).toBe('enough');
      expect(await world.error(tells.add('ink', { signal: controller.signal }))).toBe('enough');
    }
  });

  test('a reliable tell stops retrying when its system stops', async () => {
    const { world } = start();
    const sent = failure(reliable(world.system.ref(Till, 'nobody')).tell.add('ink'));
    await world.advance(1_000);
    const stoppedMs = world.runtime.monotonicMs();
    await world.value(world.system.stop());
    expect(await sent).toMatchObject({ code: 'ACTOR_NO_ROUTE' });
    expect(world.runtime.monotonicMs()).toBe(stoppedMs);
  });

  test.each([
    ['key', { key: '' }],
    ['key', { key: 'x'.repeat(257) }],
    ['key', { key: 'half a character: \ud83d' }],
    ['timeoutMs', { timeoutMs: 0 }],
    ['timeoutMs', { timeoutMs: Infinity }],
  ])('a reliable tell rejects an invalid %s', async (path, options) => {
    const { world, till } = start();
    expect(await world.error(till.add('ink', options))).toMatchObject({
      code: 'ACTOR_CONFIG_INVALID',
      details: { path },
    });
  });

  test('reliable tells with the same key go to the same worker of a pool', async () => {
    const shop = new Shop();
    const { world } = shop;
    for (const policy of ['round-robin', 'broadcast'] as const) {
      const till = reliable(world.system.spawn(pool(shop.actor, { size: 4, policy }))).tell;
      for (let times = 0; times < 5; times += 1) await world.value(till.add('ink', { key: 'order-7' }));
    }
    expect(shop.states.flat()).toEqual(['add ink', 'add ink']);
  });

  test("every attempt of a reliable tell is counted in the system's stats", async () => {
    const { world, ref, till } = start();
    for (const ms of [300, 1, 2]) ref.tell.slow(ms);
    for (let times = 0; times < 3; times += 1) await world.value(till.add('ink', { key: 'order-7' }));
    const { sent, processed, deadLettered } = world.system.stats();
    expect(deadLettered).toBeGreaterThan(0);
    expect(sent).toBe(processed + deadLettered);
  });

  test('every retry of a reliable tell has the same key, sender and headers', async () => {
    const attempts: Envelope[] = [];
    const failures = [
      new ActorError('ACTOR_LINK_LOST', 'The link has ended.'),
      new ActorError('ACTOR_UNKNOWN_MESSAGE', 'There is no such message.'),
    ];
    const remote: Recipient = {
      address: 'test://far/till',
      uid: undefined,
      watch() {},
      unwatch() {},
      send(envelope) {
        attempts.push(envelope);
        const failure = failures.shift();
        if (failure !== undefined) envelope.reply?.reject(failure);
        return 'accepted';
      },
    };
    const world = new TestSystem({ interceptors: [{ send: (_, next) => next({ trace: '1' }) }] });
    world.system.attach({ origin: 'test://here', recipient: () => remote });
    const Clerk = protocol('clerk', { order: ask<string, string>() });
    const clerk = actor(Clerk, {
      on: {
        order: (_, key) =>
          reliable(world.system.ref(Till, remote.address))
            .tell.add('ink', { key })
            .then(
              () => 'done',
              (error: ActorError) => `${error.code} ${error.outcome}`,
            ),
      },
    });
    const ref = world.system.spawn(clerk, { name: 'clerk' });
    expect(await world.value(ref.ask.order('order-7'))).toBe('ACTOR_UNKNOWN_MESSAGE unknown');
    const seen = attempts.map(({ reply, sender, headers }) => [
      reply?.kind === 'ask' && reply.key,
      sender?.path,
      headers,
    ]);
    expect(seen).toEqual([1, 2].map(() => ['order-7', 'clerk', { trace: '1' }]));
  });
});
