// Tests the detection of handlers that wait for each other through separate call chains, in one system.
import { actor, ask, isActorError, protocol, reliable, tell, type ActorRef } from '@actor/core';
import type { DeadlockProbe, ReplySink } from '@actor/core/internal';
import { beforeEach, expect, test } from 'vitest';
import { collect, TestSystem } from './test-system.ts';

interface Stash {
  stash(): void;
}
type Job = (ctx: Stash) => unknown;
const Worker = protocol('worker', { run: ask<Job, unknown>(), note: tell() });
const patient = { timeoutMs: 20_000 };

let world: TestSystem;
let pinged: string[];
beforeEach(() => {
  world = new TestSystem();
  pinged = [];
  for (const name of 'abcd') spawn(name);
});

const worker = actor(Worker, {
  detectDeadlocks: true,
  supervise: { kind: 'resume' },
  on: { run: async (ctx, job) => job(ctx), note() {} },
});
const spawn = (name: string): unknown => world.system.spawn(worker, { name });
const ref = (name: string): ActorRef<typeof Worker> => world.system.ref(Worker, name);
const run = (name: string, job: Job): Promise<unknown> => ref(name).ask.run(job, patient);
const codeOf = (error: unknown): unknown => (isActorError(error) ? error.code : error);
/** Resolves with "ok" or the error code. */
const ping = (name: string): Promise<unknown> => run(name, () => pinged.push(name)).then(() => 'ok', codeOf);
/** Runs `job` in a handler of the actor, once the handlers that start at the same time are running. */
const start = (name: string, job: Job): Promise<unknown> =>
  run(name, (ctx) => world.sleep(1).then(() => job(ctx)));
const all = (...results: Promise<unknown>[]): Promise<unknown[]> => world.value(Promise.all(results));
const ring = (names: readonly string[]): Promise<unknown>[] =>
  names.map((name, index) => start(name, () => ping(names[(index + 1) % names.length] ?? '')));

test.each(['ab', 'abc', 'cba'])(
  'when the actors %s ask each other in a cycle, exactly one ask is rejected and its handler never runs',
  async (names) => {
    const letters = collect(world.system.deadLetters());
    const results = await all(...ring([...names]));
    expect(results.filter((result) => result !== 'ok')).toEqual(['ACTOR_CALL_CYCLE']);
    expect(world.simulation.nowMs).toBeLessThan(1_300);
    await world.advance(5_000);
    expect(pinged).toHaveLength(names.length - 1);
    expect(letters.map(({ reason }) => reason)).toEqual(['call-cycle']);
  },
);

test('a deadlocked reliable tell fails without a retry, and its error lists the actors in the cycle and suggests ctx.outbox', async () => {
  const send = (to: string) => () =>
    reliable(ref(to))
      .tell.note()
      .catch((error: unknown) => error);
  const [error, other] = await all(start('a', send('b')), start('b', send('a')));
  const cycle = ['actor://test/b', 'actor://test/a', 'actor://test/b'];
  expect(error).toMatchObject({ code: 'ACTOR_CALL_CYCLE', outcome: 'none', details: { cycle } });
  expect((error as Error).message).toContain(cycle.join(' → '));
  expect((error as Error).message).toContain('ctx.outbox');
  expect(other).toBeUndefined();
});

test('a deadlock is broken by rejecting a request that is still in a mailbox, not one whose handler is running', async () => {
  // The actor with the highest address, d, is handling the request of a.
  const results = await all(
    start('a', () => run('d', () => ping('b'))),
    start('b', () => ping('a')),
  );
  expect(results).toEqual(['ACTOR_CALL_CYCLE', 'ok']);
});

test('an ask to a deadlocked actor from outside the cycle succeeds once the deadlock is broken', async () => {
  const results = await all(
    ...ring(['a', 'b']),
    start('d', () => ping('a')),
    start('c', () => ping('d')),
  );
  expect(results).toEqual(['ACTOR_CALL_CYCLE', 'ok', 'ok', 'ok']);
});

test('when three handlers each await asks to the other two, the deadlock is broken before any ask times out', async () => {
  const names = ['a', 'b', 'c'];
  const pingOthers = (name: string): Promise<unknown> =>
    Promise.all(names.filter((other) => other !== name).map(ping));
  const results = await all(...names.map((name) => start(name, () => pingOthers(name))));
  expect(new Set(results.flat())).toEqual(new Set(['ok', 'ACTOR_CALL_CYCLE']));
});

test('a chain of slow handlers is not a deadlock', async () => {
  const results = await all(
    start('a', () => ping('b')),
    start('b', () => ping('c')),
    start('c', () => run('d', () => world.sleep(10_000))),
  );
  expect(results).toEqual(['ok', 'ok', undefined]);
});

const afterUnawaitedAsk: Record<string, () => unknown> = {
  returns: () => {},
  'finishes within a second': () => world.sleep(990),
  'awaits a slow ask to another actor, and then a timer': async () => {
    await run('c', () => world.sleep(5_000));
    await world.sleep(900);
  },
  'keeps making other asks': async () => {
    for (let round = 0; round < 10; round += 1) await ping('c').then(() => world.sleep(600));
  },
};

test.each(Object.keys(afterUnawaitedAsk))(
  'no deadlock is reported for a cycle in which one handler starts an ask without awaiting it and then %s',
  async (name) => {
    let unawaited: Promise<unknown> | undefined;
    const first = start('a', () => {
      unawaited = ping('b');
      return afterUnawaitedAsk[name]?.();
    });
    const [, , result] = await all(
      first,
      run('a', () => world.sleep(3_000)),
      start('b', () => ping('a')),
    );
    expect([result, await world.value(Promise.resolve(unawaited))]).toEqual(['ok', 'ok']);
  },
);

test.each([
  [undefined, ['ACTOR_CALL_CYCLE', 'ok']],
  [false, ['ACTOR_ASK_TIMEOUT', 'ACTOR_ASK_TIMEOUT']],
])(
  'with detectDeadlocks %s, two asks that wait for each other end with %j',
  async (detectDeadlocks, codes) => {
    const { on, supervise } = worker.definition;
    for (const name of ['x', 'y'])
      world.system.spawn(actor(Worker, { on, supervise, detectDeadlocks }), { name });
    const ask = (name: string) => () =>
      ref(name)
        .ask.run(() => 'ok')
        .catch(codeOf);
    const results = await all(start('x', ask('y')), start('y', ask('x')));
    expect(results).toEqual(codes);
    expect(world.simulation.nowMs).toBeGreaterThan(4_000);
  },
);

test('by default, an actor whose handler sleeps for three seconds after an ask that it does not await is not reported as deadlocked', async () => {
  world.system.spawn(actor(Worker, { on: worker.definition.on }), { name: 'plain' });
  let unawaited: Promise<unknown> | undefined;
  const sleeping = start('plain', () => {
    unawaited = ping('b');
    return world.sleep(3_000);
  });
  const [, result] = await all(
    sleeping,
    start('b', () => ping('plain')),
  );
  expect([result, await world.value(Promise.resolve(unawaited))]).toEqual(['ok', 'ok']);
});

test('two actors that ask each other are not reported as deadlocked if one of the asks has already timed out', async () => {
  const impatient = async (): Promise<unknown> => {
    const result = await ref('b')
      .ask.run(() => {}, { timeoutMs: 500 })
      .catch(codeOf);
    await run('c', () => world.sleep(5_000));
    return result;
  };
  const results = await all(
    start('a', impatient),
    start('b', () => ping('a')),
  );
  expect(results).toEqual(['ACTOR_ASK_TIMEOUT', 'ok']);
});

test('the deadlock detector does not reject an ask that its receiver has stashed', async () => {
  const stashed = start('a', () =>
    ref('b')
      .ask.run((ctx) => ctx.stash())
      .catch(codeOf),
  );
  await world.advance(10);
  const results = await all(
    stashed,
    start('b', () => ping('a')),
  );
  expect(results).toEqual(['ACTOR_ASK_TIMEOUT', 'ok']);
});

test('150 simultaneous deadlocks are all detected, although the detector checks only 100 handlers at a time', async () => {
  const pairs = Array.from({ length: 150 }, (_, index) => [`x${index}`, `y${index}`]);
  for (const name of pairs.flat()) spawn(name);
  const results = await all(...pairs.flatMap(ring));
  expect(results.filter((result) => result === 'ACTOR_CALL_CYCLE')).toHaveLength(150);
  expect(world.simulation.nowMs).toBeLessThan(3_000);
});

test('an outdated deadlock detection message from another node does not cause an ask to be rejected', async () => {
  const remote = 'test://other/z';
  const port = world.system.attach({
    origin: 'test://here',
    recipient: (address, uid) => ({ address, uid, send: () => 'accepted', watch() {}, unwatch() {} }),
  });
  const probes: DeadlockProbe[] = [];
  port.deadlockProbes?.onOutgoing((probe) => probes.push(probe));
  void start('a', () => ref(remote).ask.run(() => {}, patient)).catch(() => {});
  await world.advance(10);
  const errors: unknown[] = [];
  const reply: ReplySink = {
    kind: 'ask',
    key: undefined,
    cause: { address: remote, run: 7, parent: undefined },
    deadlineMs: Infinity,
    stage: 'delivered',
    withdrawn: undefined,
    closed: false,
    onAbort: undefined,
    resolve() {},
    reject: (error) => errors.push(error.code),
  };
  const unused = { uid: undefined, sender: undefined, headers: undefined };
  port.deliver({ path: 'a', kind: 'ask', method: 'run', payload: () => {}, reply, ...unused });
  await world.advance(3_000);
  const sendBack = (probe: DeadlockProbe | undefined, runId: number): void => {
    if (probe === undefined) throw new Error('no probe was sent');
    const path = [...probe.path, { address: remote, run: runId }];
    port.deadlockProbes?.receive({ ...probe, target: 'test://here/a', path });
  };
  sendBack(probes[0], 7);
  sendBack(probes.at(-1), 8);
  expect(errors).toEqual([]);
  sendBack(probes.at(-1), 7);
  expect(errors).toEqual(['ACTOR_CALL_CYCLE']);
});
