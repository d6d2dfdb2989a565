import {
  actor,
  ask,
  bounded,
  type HandlerContext,
  type Interceptor,
  message,
  protocol,
  restart,
  resume,
  stream,
  tell,
  type Timer,
} from '@actor/core';
import type { SimulatedRuntime } from '@actor/core/testkit';
import { describe, expect, test } from 'vitest';
import { TestSystem } from './test-system.ts';

test("ctx.now() follows the same simulated clock as the actor's timers", async () => {
  const world = new TestSystem();
  const Clock = protocol('clock', { wait: ask<void, number>(), watch: stream<void, number | undefined>() });
  const clock = actor(Clock, {
    on: {
      async wait(ctx) {
        const startedMs = ctx.now();
        await ctx.every(30_000).next();
        return ctx.now() - startedMs;
      },
      async *watch(ctx) {
        yield ctx.now?.();
      },
    },
  });
  const ref = world.system.spawn(clock);
  expect(await world.value(ref.ask.wait(undefined, { timeoutMs: 40_000 }))).toBeCloseTo(30_000, -1);
  const { value } = await world.value(ref.stream.watch().next());
  expect(value).toBeCloseTo(world.runtime.wallMs(), -1);
});

describe('a timer', () => {
  const Busy = protocol('busy', { work: tell(), more: tell() });

  test('a timer that becomes due during a handler does not run if that handler cancels it', async () => {
    const world = new TestSystem();
    const log: string[] = [];
    const ref = world.system.spawn(
      actor(Busy, {
        on: {
          async work(ctx) {
            const timers = [
              ctx.after(1, () => void log.push('after')),
              ctx.every(1, () => void log.push('every')),
            ];
            await world.sleep(20);
            for (const timer of timers) timer.cancel();
          },
          more() {},
        },
      }),
    );
    ref.tell.work();
    await world.advance(100);
    expect(log).toEqual([]);
  });

  test('setting more than timersMax timers throws ACTOR_TIMERS_FULL, and due timers count too', async () => {
    const world = new TestSystem();
    const errors: unknown[] = [];
    const timers: Timer[] = [];
    const ref = world.system.spawn(
      actor(Busy, {
        timersMax: 2,
        on: {
          async work(ctx) {
            timers.push(
              ctx.after(1, () => {}),
              ctx.every(5, message('more')),
            );
            await world.sleep(3);
            try {
              ctx.after(1, () => {});
            } catch (error) {
              errors.push(error);
            }
          },
          more: (ctx) => void ctx.after(1, () => {}),
        },
      }),
    );
    ref.tell.work();
    await world.advance(50);
    expect(errors).toMatchObject([{ code: 'ACTOR_TIMERS_FULL', retryable: true, outcome: 'none' }]);
    expect(world.system.stats().deadLettered).toBe(0);
    expect(() => actor(Busy, { timersMax: 0, on: { work() {}, more() {} } })).toThrow(/timersMax/);
  });

  test('a ctx.every iterator counts towards timersMax until its loop exits', async () => {
    const world = new TestSystem();
    const errors: unknown[] = [];
    const Iterating = protocol('iterating', { run: ask<void, number>() });
    const ref = world.system.spawn(
      actor(Iterating, {
        timersMax: 1,
        on: {
          async run(ctx) {
            for await (const tick of ctx.every(10)) {
              try {
                ctx.after(1, () => {});
              } catch (error) {
                errors.push(error);
              }
              if (tick === 2) break;
            }
            ctx.after(1, () => {});
            return errors.length;
          },
        },
      }),
    );
    expect(await world.value(ref.ask.run())).toBe(2);
    expect(errors).toMatchObject([{ code: 'ACTOR_TIMERS_FULL' }, { code: 'ACTOR_TIMERS_FULL' }]);
  });

  test('an actor can have 1,000 timers by default', async () => {
    const world = new TestSystem();
    let set = 0;
    const ref = world.system.spawn(
      actor(Busy, {
        supervise: resume(),
        on: {
          work(ctx) {
            for (;;) {
              ctx.after(1, () => {});
              set += 1;
            }
          },
          more() {},
        },
      }),
    );
    ref.tell.work();
    await world.advance();
    expect(set).toBe(1_000);
  });

  test("a timer's message passes through the send interceptors", async () => {
    const seen: string[] = [];
    const send: Interceptor['send'] = (sent, next) => {
      seen.push(sent.name);
      return next();
    };
    const world = new TestSystem({ interceptors: [{ send }] });
    const ref = world.system.spawn(
      actor(Busy, { on: { work: (ctx) => void ctx.after(1, message('more')), more() {} } }),
    );
    ref.tell.work();
    await world.advance(10);
    expect(seen).toEqual(['work', 'more']);
    expect(world.system.stats()).toMatchObject({ sent: 2, processed: 2 });
  });

  test('a repeating timer fires once for all missed ticks, and then stays aligned to its interval', async () => {
    const bodies: readonly ((
      log: number[],
      at: () => number,
      ctx: Pick<HandlerContext<{}, unknown, unknown>, 'every'>,
    ) => void)[] = [
      (log, at, ctx) => void ctx.every(10, () => void log.push(at())),
      (_log, _at, ctx) => void ctx.every(10, message('more')),
      (log, at, ctx) =>
        void (async () => {
          for await (const _ of ctx.every(10)) log.push(at());
        })(),
    ];
    for (const [number, begin] of bodies.entries()) {
      const world = new TestSystem();
      const log: number[] = [];
      const at = (): number => Math.round(world.runtime.monotonicMs());
      const ref = world.system.spawn(
        actor(Busy, {
          onStart: (ctx) => begin(log, at, ctx),
          on: {
            work: () => world.sleep(1_000),
            more: () => void log.push(at()),
          },
        }),
      );
      // First a slow handler delays the ticks, and then a blocked event loop. An iterator is not delayed by
      // handlers.
      if (number < 2) {
        ref.tell.work();
        await world.advance(1_025);
        expect(log).toEqual([1_000, 1_010, 1_020]);
      }
      log.length = 0;
      const fromMs = at();
      (world.runtime as SimulatedRuntime).pause(1_003);
      await world.advance(1_020);
      const nextMs = Math.ceil((fromMs + 1_003) / 10) * 10;
      expect(log).toEqual([fromMs + 1_003, nextMs, nextMs + 10]);
    }
  });

  test("a cancelled timer's message is not delivered, even if it is already in the mailbox", async () => {
    for (const end of ['cancel', 'fail'] as const) {
      const world = new TestSystem();
      const log: string[] = [];
      const timers: Timer[] = [];
      const Shop = protocol('shop', { work: tell(), cancel: tell(), fail: tell(), close: tell<number>() });
      let starts = 0;
      const ref = world.system.spawn(
        actor(Shop, {
          supervise: restart({ backoffMinMs: 0, backoffMaxMs: 0 }),
          onStart(ctx) {
            starts += 1;
            if (starts === 1)
              timers.push(ctx.after(100, message('close', starts)), ctx.every(70, message('close', starts)));
          },
          on: {
            work: () => world.sleep(200),
            cancel: () => timers.forEach((timer) => timer.cancel()),
            fail() {
              throw new Error('intentional failure');
            },
            close: (_, startNumber) => void log.push(`life ${startNumber}`),
          },
        }),
      );
      ref.tell.work();
      ref.tell[end]();
      await world.advance(1_000);
      expect(log).toEqual([]);
      expect(world.system.stats()).toEqual({ sent: 2, processed: 2, deadLettered: 0, reportedUnknown: 0 });
    }
  });

  test("an actor still handles messages when its repeating timer's callback takes longer than the interval", async () => {
    const world = new TestSystem();
    let rounds = 0;
    const Prices = protocol('prices', { size: ask<void, number>() });
    const ref = world.system.spawn(
      actor(Prices, {
        onStart: (ctx) =>
          void ctx.every(100, async () => {
            await world.sleep(110);
            rounds += 1;
          }),
        on: { size: () => rounds },
      }),
    );
    await world.advance(500);
    const asked = [ref.ask.size(), ref.ask.size(), ref.ask.size()];
    expect(await world.value(Promise.all(asked))).toEqual([4, 5, 6]);
  });

  test("a timer's message is delivered even if the mailbox is full", async () => {
    const world = new TestSystem();
    const log: string[] = [];
    const ref = world.system.spawn(
      actor(Busy, {
        mailbox: bounded(1, 'reject'),
        on: {
          async work(ctx) {
            ctx.after(1, message('more'));
            await world.sleep(5);
          },
          more: () => void log.push('more'),
        },
      }),
    );
    ref.tell.work();
    await world.advance();
    ref.tell.more();
    await world.advance(50);
    expect(log).toEqual(['more', 'more']);
  });
});
