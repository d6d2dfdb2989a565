import { actor, ask, message, protocol, restart, tell, type ActorRef, type Timer } from '@actor/core';
import { pause } from '@actor/core/plugin';
import { describe, expect, test } from 'vitest';
import { collect, failure, TestSystem } from './test-system.ts';

test("code that outlives its handler cannot see or stash the actor's current message", async () => {
  const world = new TestSystem();
  const Desk = protocol('desk', { leave: ask<void, void>(), work: ask<void, string>() });
  const seen: unknown[] = [];
  const desk = actor(Desk, {
    on: {
      async leave(ctx) {
        void (async () => {
          await pause(world.runtime, 50);
          seen.push(ctx.sender, ctx.signal.aborted);
          ctx.stash();
        })();
      },
      async work(ctx) {
        await pause(world.runtime, 100);
        seen.push(ctx.sender?.path, ctx.signal.aborted);
        return 'done';
      },
    },
  });
  const ref = world.system.spawn(desk);
  const Clerk = protocol('clerk', { go: ask<void, string>() });
  const clerk = actor(Clerk, { on: { go: () => ref.ask.work() } });
  await world.value(ref.ask.leave());
  expect(await world.value(world.system.spawn(clerk, { name: 'clerk' }).ask.go())).toBe('done');
  expect(seen).toEqual([undefined, true, 'clerk', false]);
});

describe('timers', () => {
  const Clock = protocol('clock', { once: tell<number>(), tick: tell<number>(), by: tell(), boom: tell() });
  const clock = (log: string[], timers: Timer[] = []) =>
    actor(Clock, {
      supervise: restart({ backoffMinMs: 10 }),
      on: {
        once: (ctx, ms) => void timers.push(ctx.after(ms, () => void log.push('once'))),
        tick: (ctx, ms) => void timers.push(ctx.every(ms, message('by'))),
        by: () => void log.push('by'),
        boom() {
          throw new Error('intentional failure');
        },
      },
    });

  test('ctx.after fires once, ctx.every repeats, and both can be cancelled', async () => {
    const world = new TestSystem();
    const log: string[] = [];
    const timers: Timer[] = [];
    const ref = world.system.spawn(clock(log, timers));
    ref.tell.once(25);
    ref.tell.tick(10);
    await world.advance(34);
    expect(log).toEqual(['by', 'by', 'once', 'by']);
    for (const timer of timers) timer.cancel();
    await world.advance(100);
    expect(log).toHaveLength(4);
  });

  test('timers are cancelled when their actor stops or restarts', async () => {
    const world = new TestSystem();
    const log: string[] = [];
    const ref = world.system.spawn(clock(log));
    ref.tell.once(25);
    ref.tell.tick(10);
    ref.tell.boom();
    await world.advance(500);
    expect(log).toEqual([]);
    ref.tell.once(5);
    await world.value(world.system.stopActor(ref));
    await world.advance(100);
    expect(log).toEqual([]);
  });

  test('timer callbacks never run concurrently with message handlers', async () => {
    const world = new TestSystem();
    const log: string[] = [];
    const Slow = protocol('slow', { work: tell() });
    const ref = world.system.spawn(
      actor(Slow, {
        on: {
          async work(ctx) {
            ctx.after(1, async () => {
              log.push('timer begins');
              await Promise.resolve();
              log.push('timer ends');
            });
            await world.sleep(50);
            log.push('work ends');
          },
        },
      }),
    );
    ref.tell.work();
    ref.tell.work();
    await world.advance(49);
    expect(log).toEqual([]);
    await world.advance(500);
    expect(log.slice(0, 3)).toEqual(['work ends', 'timer begins', 'timer ends']);
  });

  test('the ctx.every iterator stays aligned to its interval and ends when the signal aborts', async () => {
    const world = new TestSystem();
    const at: number[] = [];
    const Ticking = protocol('ticking', { run: ask<void, string>() });
    const ref = world.system.spawn(
      actor(Ticking, {
        on: {
          async run(ctx) {
            for await (const tick of ctx.every(10)) {
              at.push(Math.floor(world.simulation.nowMs / 10) * 10);
              // This iteration is slower than the interval, so the missed ticks are skipped.
              if (tick === 2) await world.sleep(25);
            }
            return 'ended';
          },
        },
      }),
    );
    const asked = failure(ref.ask.run(undefined, { timeoutMs: 75 }));
    await world.advance(200);
    expect(await asked).toMatchObject({ code: 'ACTOR_ASK_TIMEOUT' });
    expect(at).toEqual([10, 20, 40, 50, 60, 70]);
    expect(world.system.stats().processed).toBe(1);
  });
});

describe('stash and become', () => {
  const Door = protocol('door', { open: tell(), shut: tell(), knock: ask<string, string>(), boom: tell() });
  const door = actor(Door, {
    stashMax: 2,
    supervise: restart({ backoffMinMs: 1 }),
    on: {
      open(ctx) {
        ctx.become({ knock: (_, who) => `come in, ${who}` });
        ctx.unstashAll();
      },
      shut: (ctx) => ctx.become(),
      knock(ctx) {
        ctx.stash();
        return '';
      },
      boom() {
        throw new Error('intentional failure');
      },
    },
  });

  test('unstashed messages are handled first, in order, by the new handlers', async () => {
    const world = new TestSystem();
    const ref = world.system.spawn(door);
    const answers: string[] = [];
    const knock = (who: string): void => void ref.ask.knock(who).then((answer) => answers.push(answer));
    knock('a');
    knock('b');
    ref.tell.open();
    knock('c');
    await world.advance();
    expect(answers).toEqual(['come in, a', 'come in, b', 'come in, c']);
    ref.tell.shut();
    const shut = failure(ref.ask.knock('d', { timeoutMs: 10 }));
    await world.advance(20);
    expect(await shut).toMatchObject({ code: 'ACTOR_ASK_TIMEOUT' });
  });

  test('stashing into a full stash fails the handler, and the caller gets ACTOR_STASH_FULL as the cause', async () => {
    const world = new TestSystem();
    const ref = world.system.spawn(door);
    const asked = ['a', 'b', 'c'].map((who) => failure(ref.ask.knock(who, { timeoutMs: 50 })));
    await world.advance(100);
    expect(await asked[2]).toMatchObject({ code: 'ACTOR_REMOTE', cause: { code: 'ACTOR_STASH_FULL' } });
  });

  test('a restart restores the initial handlers and unstashes all messages', async () => {
    const world = new TestSystem();
    const ref = world.system.spawn(door);
    const asked = ref.ask.knock('a');
    ref.tell.boom();
    await world.advance(10);
    ref.tell.open();
    expect(await world.value(asked)).toBe('come in, a');
  });

  test('stashed messages become dead letters when the actor stops', async () => {
    const world = new TestSystem();
    const letters = collect(world.system.deadLetters());
    const ref = world.system.spawn(door);
    const asked = failure(ref.ask.knock('a'));
    await world.advance();
    await world.value(world.system.stop());
    expect(await asked).toMatchObject({ code: 'ACTOR_TERMINATED' });
    expect(letters.map(({ reason }) => reason)).toEqual(['terminated']);
    expect(world.system.stats()).toEqual({ sent: 1, processed: 0, deadLettered: 1, reportedUnknown: 0 });
  });
});

describe('the handler context', () => {
  test('tells and asks carry the sending actor, even when they are sent after an await', async () => {
    const world = new TestSystem();
    const seen: (string | undefined)[] = [];
    const B = protocol('b', { hear: tell(), answer: ask<void, string | undefined>() });
    const b = world.system.spawn(
      actor(B, {
        on: { hear: (ctx) => void seen.push(ctx.sender?.path), answer: (ctx) => ctx.sender?.path },
      }),
    );
    const A = protocol('a', { go: tell(), quick: tell() });
    const a = world.system.spawn(
      actor(A, {
        on: {
          async go() {
            b.tell.hear();
            await Promise.resolve();
            b.tell.hear();
            seen.push(await b.ask.answer());
          },
          quick: () => void b.tell.hear(),
        },
      }),
      { name: 'a' },
    );
    a.tell.go();
    a.tell.quick();
    b.tell.hear();
    await world.advance();
    expect(seen.filter((path) => path === 'a')).toHaveLength(4);
    expect(seen.filter((path) => path === undefined)).toHaveLength(1);
  });

  test('a message sent from a promise callback never has another actor as its sender', async () => {
    const world = new TestSystem();
    const seen: (string | undefined)[] = [];
    const pause = (): Promise<void> => world.sleep(5);
    const Ear = protocol('ear', { hear: tell() });
    const ear = world.system.spawn(actor(Ear, { on: { hear: (ctx) => void seen.push(ctx.sender?.path) } }));
    const B = protocol('b', { go: tell() });
    const b = world.system.spawn(
      actor(B, {
        // These are not async functions, so the cell can't know in advance that they return promises.
        onStart: () => pause().then(() => void ear.tell.hear()),
        on: { go: () => pause().then(() => void ear.tell.hear()) },
      }),
      { name: 'b' },
    );
    const A = protocol('a', { start: tell() });
    const a = world.system.spawn(
      actor(A, {
        on: {
          async start() {
            await pause();
            b.tell.go();
            await pause();
            await pause();
          },
        },
      }),
      { name: 'a' },
    );
    a.tell.start();
    await world.advance(50);
    expect(seen).toHaveLength(2);
    expect(seen).not.toContain('a');
  });

  test('asking the sender of a tell is not reported as a deadlock, even while the sender’s handler is running', async () => {
    const world = new TestSystem();
    const pause = (): Promise<void> => world.sleep(5);
    const A = protocol('a', { start: tell<ActorRef>(), answer: ask<void, string>() });
    const B = protocol('b', { go: tell() });
    const a = world.system.spawn(
      actor(A, {
        on: {
          async start(_, to) {
            await pause();
            to.as(B).tell.go();
            await pause();
            await pause();
          },
          answer: () => 'answer',
        },
      }),
    );
    const answers: unknown[] = [];
    const b = world.system.spawn(
      actor(B, { on: { go: () => pause().then(async () => void answers.push(await a.ask.answer())) } }),
    );
    a.tell.start(b);
    await world.advance(50);
    expect(answers).toEqual(['answer']);
  });

  test('a ctx.every loop that outlives its handler ends when the actor stops', async () => {
    const world = new TestSystem();
    let ticks = 0;
    const Ticking = protocol('ticking', { run: tell() });
    const ref = world.system.spawn(
      actor(Ticking, {
        on: {
          run(ctx) {
            void (async () => {
              for await (const _ of ctx.every(10)) ticks += 1;
            })();
          },
        },
      }),
    );
    ref.tell.run();
    await world.advance(35);
    expect(ticks).toBe(3);
    await world.value(world.system.stop());
    await world.advance(100);
    expect(ticks).toBe(3);
  });

  test('ctx.stop stops a child and throws for an actor that is not a child', async () => {
    const world = new TestSystem();
    const Parent = protocol('parent', { go: ask<void, string>() });
    const Child = protocol('child', { hello: ask<void, string>() });
    const child = actor(Child, { on: { hello: (ctx) => ctx.path } });
    const stranger = world.system.spawn(child);
    const parent = world.system.spawn(
      actor(Parent, {
        supervise: { kind: 'resume' },
        on: {
          async go(ctx) {
            const ref = ctx.spawn(child, { name: 'c' });
            const path = await ref.ask.hello();
            ctx.stop(ref);
            ctx.stop(stranger);
            return path;
          },
        },
      }),
      { name: 'p' },
    );
    expect(await world.error(parent.ask.go())).toMatchObject({
      message: expect.stringContaining('not one of its children'),
    });
    await world.advance();
    expect(world.system.ref(Child, 'p/c').ask).toBeDefined();
    expect(world.system.send('p/c', message('hello'))).toBe('no-route');
  });

  test('an asynchronous handler finishes before the next message starts', async () => {
    const world = new TestSystem();
    const log: string[] = [];
    const Slow = protocol('slow', { work: tell<string>() });
    const ref = world.system.spawn(
      actor(Slow, {
        async onStart() {
          await world.sleep(5);
          log.push('started');
        },
        on: {
          async work(_, name) {
            log.push(`${name} begins`);
            await world.sleep(10);
            log.push(`${name} ends`);
          },
        },
      }),
    );
    ref.tell.work('a');
    ref.tell.work('b');
    await world.advance(100);
    expect(log).toEqual(['started', 'a begins', 'a ends', 'b begins', 'b ends']);
  });

  test('stopping an actor aborts ctx.signal, and throwing its reason is not a failure', async () => {
    const world = new TestSystem();
    const events = collect(world.system.events());
    const Waiting = protocol('waiting', { wait: tell() });
    const ref = world.system.spawn(
      actor(Waiting, {
        on: {
          wait: ({ signal }) =>
            new Promise<void>((_, reject) => {
              signal.addEventListener('abort', () => reject(signal.reason as Error));
            }),
        },
      }),
    );
    ref.tell.wait();
    await world.advance();
    await world.value(world.system.stopActor(ref));
    expect(events.map(({ kind }) => kind)).toEqual(['started', 'stopped']);
  });
});
