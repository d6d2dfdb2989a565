// Tests that a restart preserves only an actor's ref, messages, watches and watchers, and that code from
// before the restart can't affect the new state.
import {
  actor,
  ask,
  escalate,
  message,
  protocol,
  restart,
  resume,
  stream,
  tell,
  type HandlerContext,
  type Directive,
} from '@actor/core';
import { describe, expect, test } from 'vitest';
import { collect, failure, TestSystem } from './test-system.ts';

const Unit = protocol('unit', { boom: tell(), add: tell(), total: ask<void, number>() });
type UnitContext = HandlerContext<(typeof Unit)['messages'], { total: number }, void>;

/** Creates an actor that leaks its context, as code that isn't awaited does. */
const leakyActor = (contexts: UnitContext[], onStop?: (ctx: UnitContext) => void) =>
  actor(Unit, {
    state: () => ({ total: 0 }),
    supervise: restart({ backoffMinMs: 10, backoffMaxMs: 10 }),
    onStart: (ctx) => void contexts.push(ctx),
    onStop: (ctx) => onStop?.(ctx),
    on: {
      boom() {
        throw new Error('intentional failure');
      },
      add: (ctx) => void (ctx.state.total += 1),
      total: (ctx) => ctx.state.total,
    },
  });

describe('a context from before a restart or stop', () => {
  const restarted = async () => {
    const world = new TestSystem();
    const contexts: UnitContext[] = [];
    const ref = world.system.spawn(leakyActor(contexts), { name: 'u' });
    ref.tell.add();
    ref.tell.boom();
    await world.advance(50);
    const [old] = contexts;
    if (old === undefined || contexts.length !== 2) throw new Error('The actor has not restarted.');
    return { world, old, ref };
  };

  test('a stale context keeps the old state and cannot change the new one', async () => {
    const { world, old, ref } = await restarted();
    expect(old.state).toEqual({ total: 1 });
    old.state.total = 98;
    old.state = { total: 99 };
    expect(await world.value(ref.ask.total())).toBe(0);
  });

  test('a stale context cannot set timers, spawn children, replace handlers or stop the actor', async () => {
    const { world, old, ref } = await restarted();
    const fired: string[] = [];
    old.after(1, () => void fired.push('after'));
    old.every(1, () => void fired.push('every'));
    old.every(1, message('add'));
    old.become({ total: () => -1 });
    old.stop();
    expect(() => old.spawn(leakyActor([]))).toThrow(expect.objectContaining({ code: 'ACTOR_TERMINATED' }));
    await world.advance(20);
    expect(fired).toEqual([]);
    expect(await world.value(ref.ask.total())).toBe(0);
    expect(old.signal.aborted).toBe(true);
    expect(await old.every(1).next()).toEqual({ value: undefined, done: true });
    expect([old.path, old.self.address]).toEqual(['u', 'actor://test/u']);
  });

  test('a stale context cannot stash the current message or see its sender', async () => {
    const world = new TestSystem();
    const contexts: HandlerContext<(typeof Waiting)['messages'], undefined, void>[] = [];
    const Waiting = protocol('waiting', { wait: ask<void, string>(), boom: tell() });
    const ref = world.system.spawn(
      actor(Waiting, {
        supervise: restart({ backoffMinMs: 1 }),
        onStart: (ctx) => void contexts.push(ctx),
        on: {
          async wait(ctx) {
            const [old] = contexts;
            if (old !== ctx) old?.stash();
            return old === ctx || old?.sender === undefined ? 'done' : 'leaked';
          },
          boom() {
            throw new Error('intentional failure');
          },
        },
      }),
    );
    ref.tell.boom();
    expect(await world.value(ref.ask.wait())).toBe('done');
  });

  test('the context of a stopped actor cannot set timers', async () => {
    const world = new TestSystem();
    const contexts: UnitContext[] = [];
    const ref = world.system.spawn(leakyActor(contexts));
    await world.advance();
    await world.value(world.system.stopActor(ref));
    let fired = 0;
    contexts[0]?.every(1, () => void (fired += 1));
    contexts[0]?.watch(ref);
    await world.advance(20);
    expect(fired).toBe(0);
    await world.value(world.system.stop());
    await world.advance(1);
    const { events } = world.simulation;
    await world.advance(1_000);
    expect(world.simulation.events).toBe(events);
  });
});

describe('onStop before a restart', () => {
  test('timers that onStop sets before a restart never fire', async () => {
    const world = new TestSystem();
    let fired = 0;
    const contexts: UnitContext[] = [];
    const ref = world.system.spawn(
      leakyActor(contexts, (ctx) => {
        ctx.after(1, () => void (fired += 1));
        ctx.every(100, () => void (fired += 1));
      }),
    );
    ref.tell.boom();
    await world.advance(1_000);
    expect([contexts.length, fired]).toEqual([2, 0]);
  });

  test('onStop cannot spawn a child before a restart', async () => {
    const world = new TestSystem();
    const errors: unknown[] = [];
    const contexts: UnitContext[] = [];
    const ref = world.system.spawn(
      leakyActor(contexts, (ctx) => {
        try {
          ctx.spawn(leakyActor([]), { name: 'child' });
        } catch (error) {
          errors.push(error);
        }
      }),
      { name: 'u' },
    );
    ref.tell.boom();
    await world.advance(100);
    expect(errors).toMatchObject([{ code: 'ACTOR_TERMINATED' }]);
    expect(world.system.send('u/child', message('add'))).toBe('no-route');
  });

  test('a message that onStop sends has its actor as the sender', async () => {
    const world = new TestSystem();
    const seen: (string | undefined)[] = [];
    const Ear = protocol('ear', { hear: tell() });
    const ear = world.system.spawn(actor(Ear, { on: { hear: (ctx) => void seen.push(ctx.sender?.path) } }));
    const Failing = protocol('failing', { fail: ask<void, void>() });
    const failing = world.system.spawn(
      actor(Failing, {
        on: {
          async fail() {
            await Promise.resolve();
            throw new Error('intentional failure');
          },
        },
        onStop: () => void ear.tell.hear(),
      }),
      { name: 'f' },
    );
    await world.error(failing.ask.fail());
    await world.advance();
    expect(seen).toEqual(['f']);
  });
});

describe('a stream that fails while a handler is running', () => {
  const start = (supervise: Directive) => {
    const world = new TestSystem();
    const aborted: unknown[] = [];
    const Both = protocol('both', { work: ask<void, string>(), broken: stream<void, number>() });
    const ref = world.system.spawn(
      actor(Both, {
        supervise,
        stopTimeoutMs: 200,
        on: {
          async work(ctx) {
            ctx.signal.addEventListener('abort', () => aborted.push(ctx.signal.reason));
            await world.sleep(100);
            return 'done';
          },
          async *broken() {
            yield 1;
            await world.sleep(50);
            throw new Error('intentional failure');
          },
        },
      }),
    );
    return { world, aborted, ref };
  };

  test('a failing stream does not abort the running handler if the actor resumes', async () => {
    const { world, aborted, ref } = start(resume());
    const values = ref.stream.broken();
    void values.next();
    const asked = ref.ask.work();
    expect(await world.error(values.next())).toMatchObject({ code: 'ACTOR_REMOTE' });
    expect(await world.value(asked)).toBe('done');
    expect(aborted).toEqual([]);
  });

  test("a failing stream aborts the running handler's signal, and the restart waits for that handler", async () => {
    const { world, aborted, ref } = start(restart({ backoffMinMs: 1 }));
    const values = ref.stream.broken();
    void values.next();
    const asked = ref.ask.work();
    expect(await world.error(values.next())).toMatchObject({ code: 'ACTOR_REMOTE' });
    expect(await world.value(asked)).toBe('done');
    expect(aborted).toHaveLength(1);
  });
});

describe('a child that escalates while its parent starts', () => {
  test("an escalating child restarts its parent even if the parent's onStart never finishes", async () => {
    const world = new TestSystem();
    let starts = 0;
    const Child = protocol('child', { boom: tell() });
    const child = actor(Child, {
      supervise: escalate(),
      on: {
        boom() {
          throw new Error('intentional failure');
        },
      },
    });
    const Parent = protocol('parent', { ping: ask<void, string>() });
    const parent = world.system.spawn(
      actor(Parent, {
        supervise: restart({ backoffMinMs: 1 }),
        stopTimeoutMs: 10,
        async onStart(ctx) {
          starts += 1;
          if (starts > 1) return;
          ctx.spawn(child, { name: 'child' }).tell.boom();
          await new Promise<void>(() => {});
        },
        on: { ping: () => 'pong' },
      }),
    );
    expect(await world.value(parent.ask.ping())).toBe('pong');
    expect(starts).toBe(2);
  });
});

describe('an abandoned handler', () => {
  test('an abandoned handler that fails later does not affect the restarted actor', async () => {
    const world = new TestSystem();
    const events = collect(world.system.events());
    let finish: () => void = () => {};
    const Child = protocol('child', { boom: tell() });
    const child = actor(Child, {
      supervise: escalate(),
      on: {
        boom() {
          throw new Error('intentional failure');
        },
      },
    });
    const Parent = protocol('parent', { hang: ask<void, string>(), quick: ask<void, string>() });
    const parent = world.system.spawn(
      actor(Parent, {
        supervise: restart({ backoffMinMs: 1 }),
        stopTimeoutMs: 10,
        onStart: (ctx) => void ctx.spawn(child, { name: 'child' }),
        on: {
          hang: () =>
            new Promise((_, reject) => {
              finish = () => reject(new Error('much later'));
            }),
          quick: () => 'quick',
        },
      }),
      { name: 'p' },
    );
    const hanging = failure(parent.ask.hang());
    await world.advance();
    world.system.ref(Child, 'p/child').tell.boom();
    await world.advance(100);
    expect(await hanging).toMatchObject({ code: 'ACTOR_STOP_TIMEOUT', outcome: 'unknown' });
    finish();
    await world.advance(100);
    expect(await world.value(parent.ask.quick())).toBe('quick');
    expect(events.filter(({ kind, actor: at }) => kind === 'failed' && at.endsWith('/p'))).toHaveLength(1);
    const { sent, processed, deadLettered, reportedUnknown } = world.system.stats();
    expect(sent).toBe(processed + deadLettered + reportedUnknown);
  });
});
