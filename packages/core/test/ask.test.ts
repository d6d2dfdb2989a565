import { actor, ask, isActorError, protocol, tell, type ActorError } from '@actor/core';
import { causesMax, type Cause } from '@actor/core/internal';
import { describe, expect, test, vi } from 'vitest';
import { findCallCycle, Run } from '../src/kernel/run.ts';
import { collect, failure, TestSystem } from './test-system.ts';

const Worker = protocol('worker', {
  echo: ask<string, string>(),
  slow: ask<number, string>(),
  hang: ask<void, void>(),
  fail: ask<string, void>(),
  log: ask<void, readonly string[]>(),
});

const worker = (world: TestSystem, aborted: unknown[] = []) =>
  actor(Worker, {
    state: () => ({ ran: [] as string[] }),
    supervise: { kind: 'resume' },
    on: {
      echo(ctx, text) {
        ctx.state.ran.push(text);
        return text;
      },
      slow: (ctx, ms) =>
        new Promise((resolve) => {
          world.simulation.after(ms, () => resolve(`after ${ms}`));
          ctx.signal.addEventListener('abort', () => aborted.push(ctx.signal.reason));
        }),
      hang: (ctx) =>
        new Promise((_, reject) => {
          const { signal } = ctx;
          signal.addEventListener('abort', () => {
            aborted.push(signal.reason);
            reject(signal.reason as Error);
          });
        }),
      fail(_, text) {
        throw new TypeError(text);
      },
      log: (ctx) => ctx.state.ran,
    },
  });

test('asks that share an abort signal add only one listener to it', async () => {
  const world = new TestSystem();
  const ref = world.system.spawn(worker(world));
  const controller = new AbortController();
  const { signal } = controller;
  const [add, remove] = [vi.spyOn(signal, 'addEventListener'), vi.spyOn(signal, 'removeEventListener')];
  const ask = (): Promise<unknown> => failure(ref.ask.hang(undefined, { signal }));
  const answered = world.value(Promise.all(Array.from({ length: 100 }, () => ref.ask.echo('x', { signal }))));
  expect(await answered).toHaveLength(100);
  expect([add.mock.calls.length, remove.mock.calls.length]).toEqual([1, 1]);
  const all = [ask(), ask(), ask()];
  await world.advance();
  controller.abort('enough');
  expect(await Promise.all(all)).toEqual(['enough', 'enough', 'enough']);
  expect(add).toHaveBeenCalledTimes(2);
});

describe('the result of an ask', () => {
  test('an ask resolves with the reply of a synchronous or an asynchronous handler', async () => {
    const world = new TestSystem();
    const ref = world.system.spawn(worker(world));
    expect(await world.value(ref.ask.echo('hello'))).toBe('hello');
    expect(await world.value(ref.ask.slow(20))).toBe('after 20');
  });

  test('an ask rejects with ACTOR_REMOTE when the handler throws', async () => {
    const world = new TestSystem();
    const ref = world.system.spawn(worker(world), { name: 'w' });
    const error = (await world.error(ref.ask.fail('intentional failure'))) as ActorError;
    expect(error).toMatchObject({
      code: 'ACTOR_REMOTE',
      outcome: 'unknown',
      details: {
        actor: 'actor://test/w',
        method: 'fail',
        remote: { name: 'TypeError', message: 'intentional failure' },
      },
    });
    expect(error.cause).toBeInstanceOf(TypeError);
  });

  test('a reply that arrives after the ask has timed out is ignored', async () => {
    const world = new TestSystem();
    const ref = world.system.spawn(worker(world));
    expect(await world.error(ref.ask.slow(200, { timeoutMs: 100 }))).toMatchObject({
      code: 'ACTOR_ASK_TIMEOUT',
    });
    await world.advance(200);
    expect(await world.value(ref.ask.slow(50, { timeoutMs: 100 }))).toBe('after 50');
    expect(world.system.stats()).toMatchObject({ sent: 2, processed: 2, deadLettered: 0 });
  });

  test("an ask rejects with ACTOR_ASK_TIMEOUT at its deadline and aborts the handler's signal", async () => {
    const world = new TestSystem();
    const aborted: unknown[] = [];
    const ref = world.system.spawn(worker(world, aborted));
    const before = world.simulation.nowMs;
    const error = (await world.error(ref.ask.hang(undefined, { timeoutMs: 250 }))) as ActorError;
    expect(world.simulation.nowMs - before).toBe(250);
    expect(error).toMatchObject({
      code: 'ACTOR_ASK_TIMEOUT',
      outcome: 'unknown',
      details: { stage: 'started' },
    });
    await world.advance();
    expect(aborted).toEqual([error]);
    expect(world.system.stats()).toMatchObject({ sent: 1, processed: 1 });
  });

  test('an ask times out after 5 seconds by default', async () => {
    const world = new TestSystem();
    const ref = world.system.spawn(worker(world));
    await world.error(ref.ask.hang());
    expect(world.simulation.nowMs).toBe(5_000);
  });

  test('an ask that times out in the mailbox has the outcome "none" and never runs', async () => {
    const world = new TestSystem();
    const letters = collect(world.system.deadLetters());
    const ref = world.system.spawn(worker(world));
    const slow = ref.ask.slow(400);
    const error = await world.error(ref.ask.echo('late', { timeoutMs: 100 }));
    expect(error).toMatchObject({ code: 'ACTOR_ASK_TIMEOUT', outcome: 'none', details: { stage: 'queued' } });
    await world.value(slow);
    expect(await world.value(ref.ask.log())).toEqual([]);
    expect(letters.map(({ reason, message }) => [reason, message.name])).toEqual([['expired', 'echo']]);
  });

  test('an aborted ask rejects with the exact reason of its signal', async () => {
    const world = new TestSystem();
    const letters = collect(world.system.deadLetters());
    const aborted: unknown[] = [];
    const ref = world.system.spawn(worker(world, aborted));
    const running = new AbortController();
    const queued = new AbortController();
    const reason = new Error('changed my mind');
    const first = failure(ref.ask.hang(undefined, { signal: running.signal }));
    const second = failure(ref.ask.echo('never', { signal: queued.signal }));
    await world.advance();
    queued.abort(reason);
    expect(await second).toBe(reason);
    running.abort(reason);
    expect(await first).toBe(reason);
    await world.advance();
    expect(aborted).toEqual([reason]);
    expect(await world.value(ref.ask.log())).toEqual([]);
    expect(letters.map((letter) => [letter.reason, letter.message.name])).toEqual([['cancelled', 'echo']]);
  });

  test('an ask with an already aborted signal rejects immediately and sends nothing', async () => {
    const world = new TestSystem();
    const ref = world.system.spawn(worker(world));
    const reason = new Error('too late');
    expect(await world.error(ref.ask.echo('x', { signal: AbortSignal.abort(reason) }))).toBe(reason);
    expect(world.system.stats().sent).toBe(0);
  });

  test.each([0, -1, Number.NaN, Infinity, '5' as never])(
    'an ask rejects with ACTOR_CONFIG_INVALID for a timeout of %o',
    async (timeoutMs) => {
      const world = new TestSystem();
      const ref = world.system.spawn(worker(world));
      const error = await world.error(ref.ask.echo('x', { timeoutMs }));
      expect(isActorError(error, 'ACTOR_CONFIG_INVALID')).toBe(true);
    },
  );

  test('an ask rejects if its actor has stopped, stops while it is queued, or has no handler for it', async () => {
    const world = new TestSystem();
    const ref = world.system.spawn(worker(world));
    const slow = ref.ask.slow(10);
    const waiting = failure(ref.ask.echo('x'));
    await world.advance();
    await world.value(world.system.stopActor(ref));
    expect(await slow).toBe('after 10');
    expect(await waiting).toMatchObject({ code: 'ACTOR_TERMINATED', outcome: 'none' });
    expect(await world.error(ref.ask.echo('x'))).toMatchObject({ code: 'ACTOR_TERMINATED' });
    const nobody = world.system.ref(Worker, 'nobody');
    expect(await world.error(nobody.ask.echo('x'))).toMatchObject({ code: 'ACTOR_NO_ROUTE' });
    const Other = protocol('other', { other: ask<void, void>() });
    const wrong = world.system.spawn(worker(world)).as(Other);
    expect(await world.error(wrong.ask.other())).toMatchObject({ code: 'ACTOR_UNKNOWN_MESSAGE' });
  });

  test('asks with different timeouts each time out at their own deadline', async () => {
    const world = new TestSystem();
    const ref = world.system.spawn(worker(world));
    const deadlines = [1, 15, 16, 17, 100, 8_191, 8_192, 8_193, 20_000, 100_000];
    const seen = await Promise.all([
      ...deadlines.map((timeoutMs) =>
        ref.ask.hang(undefined, { timeoutMs }).catch(() => Math.round(world.simulation.nowMs)),
      ),
      world.advance(100_001),
    ]);
    expect(seen.slice(0, -1)).toEqual(deadlines);
  });
});

describe('call cycle detection', () => {
  const Chain = protocol('chain', {
    next: ask<readonly string[], string>(),
    self: ask<void, string>(),
    go: tell<readonly string[]>(),
  });
  const link = (world: TestSystem, errors: unknown[] = []) =>
    actor(Chain, {
      supervise: { kind: 'resume' },
      on: {
        async next(_, [first, ...rest]) {
          await Promise.resolve();
          return first === undefined ? 'end' : world.system.ref(Chain, first).ask.next(rest);
        },
        self: (ctx) => ctx.self.ask.self(),
        async go(_, path) {
          await world.system
            .ref(Chain, path[0] ?? '')
            .ask.next(path.slice(1))
            .catch((error: unknown) => errors.push(error));
        },
      },
    });

  test('an ask that closes a cycle rejects immediately, and the error lists the actors in the cycle', async () => {
    const world = new TestSystem();
    for (const name of ['a', 'b', 'c']) world.system.spawn(link(world), { name });
    const error = (await world.error(world.system.ref(Chain, 'a').ask.next(['b', 'c', 'a']))) as ActorError;
    expect(world.simulation.nowMs).toBeLessThan(1);
    let root: unknown = error;
    while (isActorError(root) && root.cause !== undefined) root = root.cause;
    expect(root).toMatchObject({ code: 'ACTOR_CALL_CYCLE', outcome: 'none' });
    expect((root as Error).message).toContain(
      'actor://test/a → actor://test/b → actor://test/c → actor://test/a',
    );
  });

  test('a cycle through onStart rejects the original caller with ACTOR_CALL_CYCLE', async () => {
    const world = new TestSystem();
    const Room = protocol('room', {
      open: ask<void, number>(),
      late: ask<void, number>(),
      name: ask<void, string>(),
    });
    const Chat = protocol('chat', { size: ask<void, number>() });
    const pause = (): Promise<void> => world.sleep(5);
    const chat = actor(Chat, {
      state: () => ({ name: '' }),
      async onStart(ctx) {
        ctx.state.name = await room.ask.name();
      },
      on: { size: (ctx) => ctx.state.name.length },
    });
    const room = world.system.spawn(
      actor(Room, {
        supervise: { kind: 'resume' },
        on: {
          open: (ctx) => ctx.spawn(chat, { name: 'chat' }).ask.size(),
          // This is the opposite order: the child's onStart is already waiting when the room asks the child.
          async late(ctx) {
            const ref = ctx.spawn(chat, { name: 'later' });
            await pause();
            return ref.ask.size();
          },
          name: () => 'lobby',
        },
      }),
      { name: 'room' },
    );
    const cycle = ['actor://test/room', 'actor://test/room/chat', 'actor://test/room'];
    expect(await world.error(room.ask.open())).toMatchObject({
      code: 'ACTOR_CALL_CYCLE',
      details: { cycle },
    });
    expect(world.simulation.nowMs).toBeLessThan(50);
    // Once the room's ask is rejected, the child can finish starting.
    expect(await world.value(world.system.ref(Chat, 'room/chat').ask.size())).toBe(5);
    const fromMs = world.simulation.nowMs;
    expect(await world.error(room.ask.late())).toMatchObject({ code: 'ACTOR_CALL_CYCLE' });
    expect(world.simulation.nowMs).toBeLessThan(fromMs + 50);
  });

  test('a cycle is detected when its first handler was started by a tell', async () => {
    const world = new TestSystem();
    const errors: unknown[] = [];
    for (const name of ['a', 'b']) world.system.spawn(link(world, errors), { name });
    world.system.ref(Chain, 'a').tell.go(['b', 'a']);
    await world.advance(10);
    expect(errors).toHaveLength(1);
  });

  test('an actor that asks itself gets ACTOR_CALL_CYCLE', async () => {
    const world = new TestSystem();
    const letters = collect(world.system.deadLetters());
    const ref = world.system.spawn(link(world), { name: 'a' });
    const error = (await world.error(ref.ask.self())) as ActorError;
    expect(letters.map((letter) => [letter.reason, letter.sender])).toEqual([['call-cycle', ref.address]]);
    expect(error.cause).toMatchObject({ details: { cycle: ['actor://test/a', 'actor://test/a'] } });
  });

  test('two actors that ask each other are not reported as a cycle if the first handler has already returned', async () => {
    const world = new TestSystem();
    const One = protocol('one', { start: tell(), slow: tell(), get: ask<void, string>() });
    const Two = protocol('two', { back: ask<void, string>() });
    const answers: string[] = [];
    const two = world.system.spawn(
      actor(Two, {
        on: {
          async back() {
            await world.sleep(5);
            return world.system.ref(One, 'one').ask.get();
          },
        },
      }),
    );
    const one = world.system.spawn(
      actor(One, {
        on: {
          start: () => void two.ask.back().then((answer) => answers.push(answer)),
          slow: () => world.sleep(10),
          get: () => 'got',
        },
      }),
      { name: 'one' },
    );
    one.tell.start();
    one.tell.slow();
    await world.advance(50);
    expect(answers).toEqual(['got']);
  });

  test('cycle detection remembers only the most recent asks of a very long chain', () => {
    const { system } = new TestSystem();
    const self = system.spawn(actor(Chain, { on: { next: () => '', self: () => '', go() {} } }));
    let run: Cause | undefined;
    for (let n = 1; n <= 1_000; n += 1)
      run = new Run({ self, tenure: undefined, headers: undefined }, n, { cause: run });
    let length = 0;
    for (let link = run; link !== undefined; link = link.parent) length += 1;
    expect(length).toBeLessThanOrEqual(2 * causesMax);
    if (run === undefined) throw new Error('unreachable');
    expect(findCallCycle(run, self.address, 1_000 - causesMax + 1)).toHaveLength(causesMax + 1);
    expect(findCallCycle(run, self.address, 1_000)).toHaveLength(2);
    expect(findCallCycle(run, self.address, 1)).toBeUndefined();
  });

  test('sequential asks through the same actors are not reported as a cycle', async () => {
    const world = new TestSystem();
    for (const name of ['a', 'b']) world.system.spawn(link(world), { name });
    const a = world.system.ref(Chain, 'a');
    expect(await world.value(a.ask.next(['b']))).toBe('end');
    expect(await world.value(a.ask.next(['b']))).toBe('end');
  });
});
