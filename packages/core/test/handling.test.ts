// Tests what a handler's context reports about its message, and which headers its own messages inherit.
import {
  actor,
  ask,
  type HandlerContext,
  type Headers,
  type Interceptor,
  message,
  protocol,
  reliable,
  stream,
  tell,
} from '@actor/core';
import { describe, expect, test } from 'vitest';
import { TestSystem } from './test-system.ts';

/**
 * An interceptor that adds a header to messages from outside actors, and records the headers of every handled
 * message.
 */
const tracing = (seen: (readonly [string, Headers | undefined])[]): Interceptor => ({
  send: (sent, next) => next(sent.sender === undefined ? { trace: String(sent.payload) } : undefined),
  handle(sent, next) {
    seen.push([sent.name, sent.headers]);
    return next();
  },
});

describe('the sender, headers and signal of ctx', () => {
  const Desk = protocol('desk', { work: ask<number, unknown>(), plain: ask<number, unknown>() });
  const Clerk = protocol('clerk', { go: ask<number, unknown>(), quick: ask<number, unknown>() });

  test('ctx.sender, ctx.headers and ctx.signal stay the same after an await and after the handler has returned', async () => {
    const world = new TestSystem({ interceptors: [tracing([])] });
    const pause = (ms: number): Promise<void> => world.sleep(ms);
    const late: unknown[] = [];
    const desk = world.system.spawn(
      actor(Desk, {
        on: {
          async work(ctx, ms) {
            const { signal } = ctx;
            void pause(ms * 10).then(() =>
              late.push([ctx.sender?.path, ctx.headers?.['trace'], ctx.signal === signal]),
            );
            await pause(ms);
            return [ctx.sender?.path, ctx.headers?.['trace'], ctx.signal === signal];
          },
          // This is not an async function, so the cell can't know in advance that it returns a promise.
          plain: (ctx, ms) =>
            pause(ms).then(() => [ctx.sender?.path, ctx.headers?.['trace'], ctx.signal.aborted]),
        },
      }),
    );
    const clerk = actor(Clerk, {
      on: { go: (_, ms) => desk.ask.work(ms), quick: (_, ms) => desk.ask.plain(ms) },
    });
    const [ann, bob] = ['ann', 'bob'].map((name) => world.system.spawn(clerk, { name }));
    const answers = await world.value(
      Promise.all([ann?.ask.go(3), bob?.ask.go(4), ann?.ask.quick(5), bob?.ask.quick(6), desk.ask.work(50)]),
    );
    expect(answers).toEqual([
      ['ann', '3', true],
      ['bob', '4', true],
      ['ann', '5', false],
      ['bob', '6', false],
      [undefined, '50', true],
    ]);
    await world.advance(500);
    expect(late).toEqual([
      ['ann', '3', true],
      ['bob', '4', true],
      [undefined, '50', true],
    ]);
  });

  test('a callback of a synchronous handler still sees the headers of its own message', async () => {
    const world = new TestSystem({ interceptors: [tracing([])] });
    const pause = (ms: number): Promise<void> => world.sleep(ms);
    const late: unknown[] = [];
    const desk = world.system.spawn(
      actor(Desk, {
        on: {
          plain(ctx, ms) {
            void pause(ms).then(() => late.push([ctx.sender, ctx.headers, ctx.signal.aborted]));
          },
          work: () => pause(50),
        },
      }),
    );
    const bob = world.system.spawn(
      actor(Clerk, { on: { go: (_, ms) => desk.ask.work(ms), quick: () => 0 } }),
      { name: 'bob' },
    );
    // The first call teaches the cell that the handler is synchronous.
    for (const ms of [1, 10]) await world.value(desk.ask.plain(ms));
    await world.value(bob.ask.go(1));
    expect(late.at(-1)).toEqual([undefined, { trace: '10' }, true]);
  });

  test('a callback of a synchronous handler still sees the sender of its own message', async () => {
    const world = new TestSystem();
    const seen: unknown[] = [];
    const Ear = protocol('ear', { hear: tell<number>() });
    const ear = world.system.spawn(
      actor(Ear, {
        on: {
          hear(ctx, number) {
            world.simulation.after(5, () => seen.push([number, ctx.sender?.path, ctx.signal.aborted]));
          },
        },
      }),
    );
    const Mouth = protocol('mouth', { say: tell<number>() });
    const mouth = actor(Mouth, { on: { say: (_, number) => void ear.tell.hear(number) } });
    const [a, b] = ['a', 'b'].map((name) => world.system.spawn(mouth, { name }));
    for (const number of [1, 2, 3]) {
      a?.tell.say(number);
      b?.tell.say(number);
      ear.tell.hear(number);
    }
    await world.advance(50);
    const expected = [1, 2, 3].flatMap((number) => [
      [number, undefined, true],
      [number, 'a', true],
      [number, 'b', true],
    ]);
    expect(seen).toHaveLength(9);
    expect(seen).toEqual(expect.arrayContaining(expected));
  });

  test('a timer callback has its own signal, which aborts when the actor stops', async () => {
    const world = new TestSystem();
    const seen: unknown[] = [];
    const desk = world.system.spawn(
      actor(Desk, {
        on: {
          async work(ctx) {
            ctx.after(10, async () => {
              const { signal } = ctx;
              seen.push(signal.aborted);
              await new Promise<void>((resolve) => signal.addEventListener('abort', () => resolve()));
              seen.push(signal.aborted);
            });
          },
          plain: () => 0,
        },
      }),
    );
    await world.value(desk.ask.work(1));
    await world.advance(20);
    await world.value(world.system.stopActor(desk));
    expect(seen).toEqual([false, true]);
  });

  test('ctx.signal can be passed to many concurrent asks without a listener warning', async () => {
    const world = new TestSystem();
    const warnings: Error[] = [];
    const warned = (warning: Error): void => void warnings.push(warning);
    process.on('warning', warned);
    const parts = Array.from({ length: 30 }, () =>
      world.system.spawn(actor(Desk, { on: { work: () => 1, plain: () => 1 } })),
    );
    const sum = world.system.spawn(
      actor(Desk, {
        on: {
          work: ({ signal }) => Promise.all(parts.map((part) => part.ask.plain(1, { signal }))),
          plain: () => 1,
        },
      }),
    );
    expect(await world.value(sum.ask.work(1))).toHaveLength(30);
    await new Promise(setImmediate);
    process.off('warning', warned);
    expect(warnings).toEqual([]);
  });
});

describe('header propagation', () => {
  const Hop = protocol('hop', {
    start: tell<string>(),
    late: tell<string>(),
    tell: tell(),
    ask: ask<void, void>(),
    flow: stream<void, number>(),
    timed: tell(),
    named: tell(),
  });

  test('every kind of message that a handler sends inherits its headers', async () => {
    const seen: (readonly [string, Headers | undefined])[] = [];
    const world = new TestSystem({ interceptors: [tracing(seen)] });
    const sendAll = (ctx: Pick<HandlerContext<{}, unknown, unknown>, 'after'>): void => {
      next.tell.tell();
      void next.ask.ask();
      void next.stream.flow().next();
      void reliable(next).tell.named();
      world.system.send(next, message('tell'));
      ctx.after(1, message('timed'));
      ctx.after(1, () => void next.tell.timed());
    };
    const hop = actor(Hop, {
      on: {
        start: (ctx) => sendAll(ctx),
        async late(ctx) {
          await Promise.resolve();
          await next.ask.ask();
          sendAll(ctx);
        },
        tell() {},
        ask() {},
        async *flow() {
          next.tell.tell();
          yield 1;
          next.tell.tell();
        },
        timed() {},
        named() {},
      },
    });
    const next = world.system.spawn(hop);
    const first = world.system.spawn(hop);
    first.tell.start('a');
    await world.advance(10);
    expect(seen.map(([name]) => name).sort()).toEqual(
      ['start', 'tell', 'ask', 'flow', 'named', 'tell', 'tell', 'tell', 'timed', 'timed'].sort(),
    );
    expect(new Set(seen.map(([, headers]) => headers?.['trace']))).toEqual(new Set(['a']));
    seen.length = 0;
    first.tell.late('b');
    await world.advance(10);
    expect(seen.length).toBeGreaterThan(9);
    expect(new Set(seen.map(([, headers]) => headers?.['trace']))).toEqual(new Set(['b']));
    // The headers must not leak into an unrelated message.
    seen.length = 0;
    next.tell.tell();
    await world.advance();
    expect(seen).toEqual([['tell', { trace: 'undefined' }]]);
  });

  test('an interceptor can change the headers at each hop', async () => {
    const seen: unknown[] = [];
    const hops: Interceptor = {
      send: ({ headers }, next) => next({ hops: String(Number(headers?.['hops'] ?? 0) + 1) }),
    };
    const world = new TestSystem({ interceptors: [hops] });
    const Relay = protocol('relay', { go: tell<number>() });
    const relay = world.system.spawn(
      actor(Relay, {
        on: {
          go(ctx, left) {
            seen.push(ctx.headers);
            if (left > 0) ctx.self.tell.go(left - 1);
          },
        },
      }),
    );
    relay.tell.go(2);
    await world.advance();
    expect(seen).toEqual([{ hops: '1' }, { hops: '2' }, { hops: '3' }]);
  });
});
