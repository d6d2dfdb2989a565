import { expect, test } from 'vitest';
import { actor, ask, bounded, protocol, refuse, restart, stop, stream, tell } from '../src/index.ts';
import { TestSystem } from './test-system.ts';

const Worker = protocol('worker', {
  work: tell<number>(),
  fail: tell<void>(),
  bid: ask<number, void, { tooLow: void }>(),
  count: stream<number, number>(),
});

function busyWorld() {
  const world = new TestSystem();
  const worker = actor(Worker, {
    supervise: stop(),
    on: {
      work: (_ctx, ms) => (ms > 0 ? world.sleep(ms) : undefined),
      fail() {
        throw new Error('no');
      },
      bid() {
        throw refuse(Worker, 'tooLow');
      },
      async *count(_ctx, to) {
        for (let value = 1; value <= to; value += 1) yield value;
      },
    },
  });
  return { world, worker };
}

test('inspect() reports the running actors and the queued, handled and failed messages of each protocol', async () => {
  const { world, worker } = busyWorld();
  const { system } = world;
  const [one, two] = [system.spawn(worker), system.spawn(worker)];
  one.tell.work(0);
  one.tell.work(100);
  one.tell.work(0);
  two.ask.bid(1).catch(() => {});
  for await (const value of two.stream.count(3)) if (value === 3) break;
  await world.advance();
  const inspected = (): unknown => system.inspect().protocols;
  expect(inspected()).toEqual([{ protocol: 'worker', actors: 2, waiting: 1, handled: 3, failed: 0 }]);
  two.tell.fail();
  const lastFailure = { actor: two.address, message: 'fail', error: 'Error', atMs: expect.any(Number) };
  await world.advance(100);
  expect(inspected()).toEqual([
    { protocol: 'worker', actors: 1, waiting: 0, handled: 6, failed: 1, lastFailure },
  ]);
  await world.value(system.stop());
  expect(inspected()).toEqual([
    { protocol: 'worker', actors: 0, waiting: 0, handled: 6, failed: 1, lastFailure },
  ]);
});

test('failures() includes errors from streams and hooks, but not refusals', async () => {
  const { world, worker } = busyWorld();
  const error = new Error('broken');
  const count = (): never => {
    throw error;
  };
  const streaming = world.system.spawn(actor(Worker, { on: { ...worker.definition.on, count } }));
  await world.error(streaming.ask.bid(1));
  await world.error(streaming.stream.count(1).next());
  await world.advance(1);
  const starting = world.system.spawn(actor(Worker, { ...worker.definition, onStart: count }));
  await world.advance(1);
  expect(world.system.failures()).toMatchObject([
    { actor: starting.address, message: undefined, error },
    { actor: streaming.address, message: 'count', error },
  ]);
});

test('inspect() lists the protocols with the most messages first', async () => {
  const world = new TestSystem();
  const { system } = world;
  for (const messages of [1, 3, 2]) {
    const ref = system.spawn(actor(protocol(`p${messages}`, { go: tell() }), { on: { go() {} } }));
    for (let count = 0; count < messages; count += 1) ref.tell.go();
  }
  await world.advance();
  expect(system.inspect().protocols.map(({ protocol: name }) => name)).toEqual(['p3', 'p2', 'p1']);
});

test('inspect() does not count dropped, stashed or discarded messages as waiting', async () => {
  const world = new TestSystem();
  const { system } = world;
  const Picky = protocol('picky', { take: tell<number>(), open: tell<void>() });
  const picky = actor(Picky, {
    mailbox: bounded(3, 'drop-oldest'),
    on: {
      take: (ctx) => ctx.stash(),
      open: (ctx) => (ctx.unstashAll(), world.sleep(100)),
    },
  });
  const ref = system.spawn(picky);
  for (let count = 0; count < 10; count += 1) ref.tell.take(count);
  const waiting = (): number | undefined => system.inspect().protocols[0]?.waiting;
  expect(waiting()).toBe(3);
  await world.advance();
  expect(waiting()).toBe(0);
  ref.tell.open();
  await world.advance();
  expect(waiting()).toBe(3);
  await world.value(system.stopActor(ref));
  expect(waiting()).toBe(0);
});

test('inspect() lists the fullest mailboxes first, for busy, scheduled and restarting actors alike', async () => {
  const { world, worker } = busyWorld();
  const { system } = world;
  const busy = system.spawn(worker, { name: 'busy' });
  const resting = system.spawn(worker, { name: 'resting', supervise: restart({ backoffMinMs: 1_000 }) });
  system.spawn(worker, { name: 'idle' });
  busy.tell.work(10_000);
  for (let count = 0; count < 3; count += 1) busy.tell.work(0);
  resting.tell.fail();
  for (let count = 0; count < 5; count += 1) resting.tell.work(0);
  await world.advance();
  const next = system.spawn(worker, { name: 'next' });
  for (let count = 0; count < 4; count += 1) next.tell.work(0);
  expect(system.inspect().mailboxes).toEqual([
    { actor: 'actor://test/resting', waiting: 5 },
    { actor: 'actor://test/next', waiting: 4 },
    { actor: 'actor://test/busy', waiting: 3 },
  ]);
  await world.advance(20_000);
  expect(system.inspect().mailboxes).toEqual([]);
});

test('inspect() measures a queued message’s age from the first inspection that saw it', async () => {
  const { world, worker } = busyWorld();
  const { system } = world;
  const ref = system.spawn(worker);
  const oldestMs = (): number | undefined => system.inspect().mailboxes[0]?.oldestMs;
  // One message is handled and one arrives every 10 s. At each sample, the oldest arrived 25 s ago and was
  // first seen 20 s ago.
  for (let count = 0; count < 3; count += 1) ref.tell.work(10_000);
  const ages: (number | undefined)[] = [];
  for (let count = 0; count < 100; count += 1) {
    ref.tell.work(10_000);
    await world.advance(5_000);
    ages.push(oldestMs());
    await world.advance(5_000);
  }
  expect(ages.slice(0, 5)).toEqual([undefined, 10_000, 20_000, 20_000, 20_000]);
  expect(new Set(ages.slice(5))).toEqual(new Set([20_000]));
});

test('the reported age of a stuck message keeps growing over many inspections', async () => {
  const { world, worker } = busyWorld();
  const { system } = world;
  const ref = system.spawn(worker);
  ref.tell.work(1_000_000);
  await world.advance();
  for (let count = 0; count < 200; count += 1) {
    ref.tell.work(0);
    system.inspect();
    await world.advance(1_000);
  }
  expect(system.inspect().mailboxes[0]).toMatchObject({ waiting: 200, oldestMs: 200_000 });
});

test('inspect() lists only the 20 fullest mailboxes', async () => {
  const { world, worker } = busyWorld();
  const { system } = world;
  for (let depth = 1; depth <= 100; depth += 1) {
    const ref = system.spawn(worker);
    for (let count = 0; count < (depth * 37) % 101; count += 1) ref.tell.work(0);
  }
  const depths = system.inspect().mailboxes.map(({ waiting }) => waiting);
  expect(depths).toEqual(Array.from({ length: 20 }, (_, at) => 100 - at));
  await world.value(system.stop());
});

test('inspect() lists asks that have waited for a second, with caller and receiver, oldest first', async () => {
  const world = new TestSystem();
  const { system } = world;
  const Echo = protocol('echo', { wait: ask<number>(), relay: ask<number>() });
  const echo = actor(Echo, {
    on: {
      wait: (_ctx, ms) => world.sleep(ms),
      relay: (_ctx, ms) => system.ref(Echo, 'slow').ask.wait(ms, { timeoutMs: 60_000 }),
    },
  });
  system.spawn(echo, { name: 'slow' });
  const relay = system.spawn(echo, { name: 'relay' });
  const asked = relay.ask.relay(5_000, { timeoutMs: 50_000 });
  await world.advance(900);
  expect(system.inspect().asks).toEqual([]);
  const late = relay.ask.wait(0);
  await world.advance(100);
  const [origin, forMs] = ['actor://test', expect.closeTo(1_000)];
  expect(system.inspect().asks).toEqual([
    { from: undefined, to: `${origin}/relay`, message: 'relay', forMs },
    { from: `${origin}/relay`, to: `${origin}/slow`, message: 'wait', forMs },
  ]);
  await world.value(Promise.all([asked, late]));
  expect(system.inspect().asks).toEqual([]);
});

test('inspect() leaves out an ask that declares itself a long poll, which still times out', async () => {
  const world = new TestSystem();
  const Gate = protocol('gate', { poll: ask(), pass: ask() });
  const gate = world.system.spawn(
    actor(Gate, { on: { poll: (ctx) => ctx.stash(), pass: (ctx) => ctx.stash() } }),
  );
  const asked = Promise.allSettled([gate.ask.poll(undefined, { longPoll: true }), gate.ask.pass()]);
  await world.advance(2_000);
  expect(world.system.inspect().asks).toMatchObject([{ message: 'pass' }]);
  const timedOut = { reason: { code: 'ACTOR_ASK_TIMEOUT' } };
  expect(await world.value(asked)).toMatchObject([timedOut, timedOut]);
});

test('inspect() counts dead letters by reason', async () => {
  const { world, worker } = busyWorld();
  const { system } = world;
  const ref = system.spawn(worker, { name: 'gone' });
  await world.value(system.stopActor(ref));
  ref.tell.work(0);
  ref.tell.work(0);
  system.ref(Worker, 'nobody').tell.work(0);
  expect(system.inspect().deadLetters).toEqual([
    { reason: 'terminated', count: 2 },
    { reason: 'no-such-actor', count: 1 },
  ]);
});
