import {
  actor,
  type ActorRef,
  ask,
  escalate,
  protocol,
  restart,
  resume,
  stop,
  stream,
  tell,
  type Supervision,
} from '@actor/core';
import { pause } from '@actor/core/plugin';
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { decideOnFailure, defaultSupervision } from '../src/contract/supervision.ts';
import { collect, failure, TestSystem } from './test-system.ts';

const failureAt = (nowMs: number, random = 0.5) => ({
  error: new Error('x'),
  mayResume: true,
  nowMs,
  random: random,
});

describe('the supervision decision', () => {
  test('restart() stops the actor at its limit, and restarts again once the window has passed', () => {
    const strategy = restart({ max: 2, withinMs: 1_000, backoffMinMs: 0 });
    const first = decideOnFailure(strategy, [], failureAt(0));
    const second = decideOnFailure(strategy, first.kind === 'restart' ? first.history : [], failureAt(500));
    const history = second.kind === 'restart' ? second.history : [];
    expect(history).toEqual([0, 500]);
    expect(decideOnFailure(strategy, history, failureAt(999))).toEqual({
      kind: 'stop',
      isLimitReached: true,
    });
    expect(decideOnFailure(strategy, history, failureAt(1_000)).kind).toBe('restart');
  });

  test('the restart backoff stays within its exponential bounds for any history and jitter', () => {
    fc.assert(
      fc.property(
        fc.nat(20),
        fc.double({ min: 0, max: 1, maxExcluded: true, noNaN: true }),
        (failures, random) => {
          const strategy = restart({ max: 100, withinMs: 1e9, backoffMinMs: 50, backoffMaxMs: 5_000 });
          const decision = decideOnFailure(
            strategy,
            Array.from({ length: failures }, () => 0),
            failureAt(1, random),
          );
          if (decision.kind !== 'restart') return false;
          const ceiling = Math.min(5_000, 50 * 2 ** (failures + 1));
          return decision.delayMs >= Math.max(50, ceiling / 2) && decision.delayMs <= ceiling;
        },
      ),
    );
  });

  test('a supervision function chooses the directive, and an error in it means stop', () => {
    const byType: Supervision = (error) => (error instanceof TypeError ? resume() : escalate());
    expect(decideOnFailure(byType, [], { ...failureAt(0), error: new TypeError('x') }).kind).toBe('resume');
    expect(decideOnFailure(byType, [], failureAt(0)).kind).toBe('escalate');
    const broken: Supervision = () => {
      throw new Error('broken');
    };
    expect(decideOnFailure(broken, [], failureAt(0)).kind).toBe('stop');
  });

  test('the default strategy skips the backoff if the caller got the error', () => {
    const reported = { isReported: true };
    const history = Array.from({ length: 10 }, () => 0);
    expect(decideOnFailure(defaultSupervision, history, { ...failureAt(1), ...reported })).toEqual({
      kind: 'restart',
      delayMs: 0,
      history,
    });
    expect(decideOnFailure(restart(), [], { ...failureAt(1), ...reported })).toMatchObject({
      delayMs: 75,
      history: [1],
    });
    const unstarted = { ...failureAt(1), mayResume: false, ...reported };
    expect(decideOnFailure(defaultSupervision, [], unstarted)).toMatchObject({ delayMs: 75, history: [1] });
  });

  test.each([{ max: -1 }, { withinMs: 0 }, { backoffMinMs: 10, backoffMaxMs: 5 }, { max: Number.NaN }])(
    'restart() rejects %o',
    (options) => {
      expect(() => restart(options)).toThrow(expect.objectContaining({ code: 'ACTOR_CONFIG_INVALID' }));
    },
  );
});

const Unit = protocol('unit', { boom: tell(), add: tell(), total: ask<void, number>(), grow: tell() });
const unit = (supervise: Supervision, log: string[] = []) =>
  actor(Unit, {
    state: () => ({ total: 0 }),
    supervise,
    on: {
      boom() {
        throw new Error('intentional failure');
      },
      add(ctx) {
        ctx.state.total += 1;
      },
      total: (ctx) => ctx.state.total,
      grow(ctx) {
        ctx.spawn(unit(escalate(), log), { name: 'child' });
      },
    },
    onStart(ctx) {
      log.push(`start ${ctx.path}`);
    },
    onStop(ctx, reason) {
      log.push(`stop ${ctx.path} ${reason.kind}`);
    },
  });

describe('an actor that fails', () => {
  test('a restarted actor gets a new state after the backoff, and keeps its mailbox and ref', async () => {
    const world = new TestSystem();
    const log: string[] = [];
    const ref = world.system.spawn(unit(restart({ backoffMinMs: 100 }), log), { name: 'u' });
    ref.tell.add();
    ref.tell.boom();
    ref.tell.add();
    const total = ref.ask.total();
    await world.advance(99);
    expect(log).toEqual(['start u', 'stop u restarting']);
    expect(await world.value(total)).toBe(1);
    expect(log).toEqual(['start u', 'stop u restarting', 'start u']);
    expect(world.simulation.nowMs).toBeLessThanOrEqual(200);
  });

  test('an ask fails immediately if it would time out before the failed actor restarts', async () => {
    const world = new TestSystem();
    const ref = world.system.spawn(unit(restart({ backoffMinMs: 100 })), { name: 'u' });
    ref.tell.boom();
    const [before, patient] = [ref.ask.total(undefined, { timeoutMs: 50 }), ref.ask.total()];
    const early = failure(before);
    await world.advance(10);
    expect(await early).toMatchObject({ code: 'ACTOR_REMOTE', outcome: 'none' });
    await expect(ref.ask.total(undefined, { timeoutMs: 50 })).rejects.toThrow('intentional failure');
    expect(world.simulation.nowMs).toBeLessThan(20);
    expect(await world.value(patient)).toBe(0);
  });

  test("a restart stops the actor's children before its own onStop runs", async () => {
    const world = new TestSystem();
    const log: string[] = [];
    const ref = world.system.spawn(unit(restart({ backoffMinMs: 10 }), log), { name: 'u' });
    ref.tell.grow();
    await world.advance();
    ref.tell.boom();
    await world.advance(50);
    expect(log).toEqual([
      'start u',
      'start u/child',
      'stop u/child parent-stopped',
      'stop u restarting',
      'start u',
    ]);
  });

  test('an actor stops when it reaches its restart limit', async () => {
    const world = new TestSystem();
    const events = collect(world.system.events());
    const ref = world.system.spawn(unit(restart({ max: 2, backoffMinMs: 1 })));
    for (let n = 0; n < 3; n += 1) ref.tell.boom();
    await world.advance(1_000);
    expect(events.map((event) => event.kind)).toEqual([
      'started',
      'failed',
      'restarted',
      'failed',
      'restarted',
      'failed',
      'stopped',
    ]);
    expect(ref.tell.add()).toBe('no-route');
  });

  test('each actor has its own restart limit, separate from its siblings', async () => {
    const world = new TestSystem();
    const [weak, strong, other] = [1, 3, 3].map((max) =>
      world.system.spawn(unit(resume()), { supervise: restart({ max, backoffMinMs: 1 }) }),
    );
    for (let n = 0; n < 2; n += 1) for (const ref of [weak, strong]) ref?.tell.boom();
    await world.advance(1_000);
    expect([weak, strong, other].map((ref) => ref?.tell.add())).toEqual(['no-route', 'accepted', 'accepted']);
  });

  test('with resume(), a failed actor keeps its state', async () => {
    const world = new TestSystem();
    const ref = world.system.spawn(unit(resume()));
    ref.tell.add();
    ref.tell.boom();
    ref.tell.add();
    expect(await world.value(ref.ask.total())).toBe(2);
  });

  test('with stop(), a failed actor stops and its queued asks reject', async () => {
    const world = new TestSystem();
    const log: string[] = [];
    const ref = world.system.spawn(unit(stop(), log), { name: 'u' });
    ref.tell.boom();
    const waiting = failure(ref.ask.total());
    await world.advance();
    expect(await waiting).toMatchObject({ code: 'ACTOR_TERMINATED' });
    expect(log).toEqual(['start u', 'stop u failed']);
  });

  test('with escalate(), a failed actor stops and its parent fails too', async () => {
    const world = new TestSystem();
    const log: string[] = [];
    const ref = world.system.spawn(unit(restart({ backoffMinMs: 1 }), log), { name: 'u' });
    ref.tell.grow();
    await world.advance();
    world.system.ref(Unit, 'u/child').tell.boom();
    await world.advance(10);
    expect(log).toEqual(['start u', 'start u/child', 'stop u/child failed', 'stop u restarting', 'start u']);
  });

  test('with escalate(), a failed top-level actor stops without affecting others', async () => {
    const world = new TestSystem();
    const other = world.system.spawn(unit(stop()));
    world.system.spawn(unit(escalate()), { name: 'u' }).tell.boom();
    await world.advance(10);
    expect(await world.value(other.ask.total())).toBe(0);
  });

  test('an actor that fails while starting is restarted, or stops if its strategy is resume()', async () => {
    const world = new TestSystem();
    let starts = 0;
    const failingStart = (supervise: Supervision) =>
      actor(Unit, {
        supervise,
        state: () => {
          starts += 1;
          if (starts < 3) throw new Error('not yet');
          return { total: 7 };
        },
        on: { boom() {}, add() {}, grow() {}, total: (ctx) => ctx.state.total },
      });
    const ref = world.system.spawn(failingStart(restart({ backoffMinMs: 1 })));
    expect(await world.value(ref.ask.total())).toBe(7);
    starts = 0;
    const gone = world.system.spawn(failingStart(resume()));
    expect(await world.error(gone.ask.total())).toMatchObject({ code: 'ACTOR_TERMINATED' });
  });

  test('an actor that is stopped during its backoff does not restart', async () => {
    const world = new TestSystem();
    const log: string[] = [];
    const ref = world.system.spawn(unit(restart({ backoffMinMs: 100 }), log), { name: 'u' });
    ref.tell.boom();
    await world.advance(10);
    await world.value(world.system.stopActor(ref));
    await world.advance(1_000);
    expect(log).toEqual(['start u', 'stop u restarting']);
  });

  test('the supervise option of spawn overrides that of the definition', async () => {
    const world = new TestSystem();
    const ref = world.system.spawn(unit(stop()), { supervise: resume() });
    ref.tell.boom();
    expect(await world.value(ref.ask.total())).toBe(0);
  });
});

describe('the default supervision strategy', () => {
  const Till = protocol('till', {
    pay: ask<number, number>(),
    watch: stream<void, number>(),
    told: tell(),
    total: ask<void, number>(),
  });
  const broken = (): never => {
    throw new Error('broken');
  };
  const till = (supervise?: Supervision, onStart: () => void = () => {}) =>
    actor(Till, {
      ...(supervise && { supervise }),
      state: () => ({ total: 0 }),
      on: {
        pay: (ctx, sum) => (sum < 0 ? broken() : (ctx.state.total += sum)),
        async *watch() {
          yield 1;
          broken();
        },
        told: broken,
        total: (ctx) => ctx.state.total,
      },
      onStart,
    });

  test('by default, an actor restarts without backoff or limit if its error was returned to a caller', async () => {
    const world = new TestSystem();
    const events = collect(world.system.events());
    const ref = world.system.spawn(till());
    await world.value(ref.ask.pay(5));
    for (let times = 0; times < 15; times += 1) {
      expect(await world.error(ref.ask.pay(-1))).toMatchObject({ code: 'ACTOR_REMOTE' });
      const values = ref.stream.watch();
      await world.value(values.next());
      expect(await world.error(values.next())).toMatchObject({ code: 'ACTOR_REMOTE' });
    }
    expect(await world.value(ref.ask.total())).toBe(0);
    expect(world.simulation.nowMs).toBe(0);
    expect(events.filter(({ kind }) => kind === 'failed')).toHaveLength(30);
    expect(events.filter(({ kind }) => kind === 'restarted')).toHaveLength(30);
  });

  test.each<[string, Supervision | undefined, (ref: ActorRef<typeof Till>) => unknown]>([
    ['an error that no caller received', undefined, (ref) => ref.tell.told()],
    ['any error under an explicit restart()', restart(), (ref) => failure(ref.ask.pay(-1))],
  ])('an actor waits before it restarts after %s', async (_, supervise, fail) => {
    const world = new TestSystem();
    const ref = world.system.spawn(till(supervise));
    void fail(ref);
    await world.value(ref.ask.total());
    expect(world.simulation.nowMs).toBeGreaterThanOrEqual(50);
  });

  test('by default, an actor restarts with backoff if it throws after its caller has timed out', async () => {
    const world = new TestSystem();
    const Slow = protocol('slow', { ask: ask(), quick: ask() });
    const ask100 = (): Promise<never> => pause(world.runtime, 100).then(broken);
    const ref = world.system.spawn(actor(Slow, { on: { ask: ask100, quick() {} } }));
    await world.error(ref.ask.ask(undefined, { timeoutMs: 50 }));
    await world.value(ref.ask.quick());
    expect(world.simulation.nowMs).toBeGreaterThanOrEqual(150);
  });

  test('by default, an actor backs off if onStart fails during an immediate restart', async () => {
    const world = new TestSystem();
    let starts = 0;
    const ref = world.system.spawn(till(undefined, () => void ((starts += 1) === 2 && broken())));
    await world.error(ref.ask.pay(-1));
    await world.value(ref.ask.total());
    expect([starts, world.simulation.nowMs >= 50]).toEqual([3, true]);
  });

  test('by default, a parent restarts without backoff if its child’s escalated error was returned to a caller', async () => {
    const world = new TestSystem();
    const Parent = protocol('parent', { grow: ask() });
    const parent = actor(Parent, {
      on: { grow: (ctx) => void ctx.spawn(till(escalate()), { name: 'child' }) },
    });
    const ref = world.system.spawn(parent, { name: 'p' });
    for (let times = 0; times < 15; times += 1) {
      await world.value(ref.ask.grow());
      await world.error(world.system.ref(Till, 'p/child').ask.pay(-1));
      await world.advance();
    }
    await world.value(ref.ask.grow());
    expect(world.simulation.nowMs).toBe(0);
  });
});
