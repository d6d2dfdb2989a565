// Tests the activation and passivation of entities, as their callers observe them.
import {
  actor,
  ask,
  durable,
  memoryStateStore,
  message,
  protocol,
  restart,
  stop,
  stream,
  tell,
  type Timer,
} from '@actor/core';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import { World } from '../world.ts';

let world: World;
beforeEach(() => (world = new World()));
afterEach(() => world.stop());

const { settle } = simulatedTime(() => world.simulation);
const pause = (ms: number): Promise<void> =>
  new Promise((resolve) => void world.simulation.after(ms, resolve));

test('an entity is not passivated until its open streams and running handlers have finished', async () => {
  const node = await world.start('a', { joinAddresses: [] });
  const Clock = protocol('clock', { ticks: stream<void, number>(), work: ask<void, string>() });
  let stops = 0;
  const clock = actor(Clock, {
    stopTimeoutMs: 100,
    onStop: () => void (stops += 1),
    on: {
      async *ticks() {
        for (let tick = 1; tick <= 5; tick += 1) {
          await pause(300);
          yield tick;
        }
      },
      async work() {
        await pause(1_500);
        return 'done';
      },
    },
  });
  const ref = node.entities(clock, { passivateAfterMs: 200 }).get('x');
  const ticks: number[] = [];
  const reading = (async () => {
    for await (const tick of ref.stream.ticks()) ticks.push(tick);
  })();
  await settle(reading);
  expect(ticks).toEqual([1, 2, 3, 4, 5]);
  expect(await settle(ref.ask.work())).toBe('done');
  expect(stops).toBe(0);
  await world.simulation.advance(300);
  expect(stops).toBe(1);
});

const Clerk = protocol('clerk', { hello: ask<void, string>(), note: tell<void>() });

/** Returns an actor whose `onStart` throws while the fault is active. */
function clerk(fault: { isActive: boolean }, supervise = restart()) {
  return actor(Clerk, {
    supervise,
    onStart() {
      if (fault.isActive) throw new Error('no database');
    },
    on: { hello: () => 'hello', note() {} },
  });
}

test('an ask to an entity that fails to start rejects with the cause before it times out', async () => {
  await world.of('ab');
  const fault = { isActive: true };
  world.node('a').entities(clerk(fault));
  await world.simulation.advance(1_000);
  for (const name of 'ab') {
    const ref = world.node(name).entities(Clerk).get('x');
    for (const timeoutMs of [500, 5_000])
      await expect(settle(ref.ask.hello(undefined, { timeoutMs }))).rejects.toMatchObject({
        code: 'ACTOR_REMOTE',
        message: expect.stringContaining('no database') as string,
        outcome: 'none',
      });
  }
  const patient = world.node('b').entities(Clerk).get('y').ask.hello();
  await world.simulation.advance(300);
  fault.isActive = false;
  expect(await settle(patient)).toBe('hello');
});

test('an entity with the stop strategy rejects its messages when it fails to start, and is not reactivated in a loop', async () => {
  const node = await world.start('a', { joinAddresses: [] });
  const fault = { isActive: true };
  const ref = node.entities(clerk(fault, stop())).get('x');
  ref.tell.note();
  await expect(settle(ref.ask.hello())).rejects.toThrow('no database');
  fault.isActive = false;
  expect(await settle(ref.ask.hello())).toBe('hello');
});

test.each([
  ['stops', 10, (ctx: { stop: () => void }) => ctx.stop()],
  ['deletes itself', 1, (ctx: { delete: () => void }) => ctx.delete()],
])('an entity that %s in onStart is activated once for each message', async (_, tries, onStart) => {
  const node = await world.start('a', { joinAddresses: [] });
  let startCount = 0;
  const brief = durable(Clerk, {
    state: () => ({}),
    on: { hello: () => 'hello', note: () => {} },
    onStart(ctx) {
      startCount += 1;
      onStart(ctx);
    },
  });
  const clerks = node.entities(brief, { store: memoryStateStore(), stateLoss: 'accepted' });
  clerks.get('x').tell.note();
  await world.simulation.advance(60_000);
  expect(startCount).toBe(1);
  await expect(settle(clerks.get('x').ask.hello())).rejects.toMatchObject({ code: 'ACTOR_TERMINATED' });
  expect(startCount).toBe(2);
  // The reminder is retried like any failing one, unless a deletion removes it.
  await settle(clerks.remind('x', 'later', { afterMs: 0 }, message('note')));
  await world.simulation.advance(7_200_000);
  expect(startCount).toBe(2 + tries);
});

test('a message to a singleton that is stopping itself activates it again', async () => {
  const node = await world.start('a', { joinAddresses: [] });
  const brief = actor(Clerk, {
    on: { hello: () => 'hello', note: () => {} },
    onStart: (ctx) => void ctx.after(10, () => ctx.stop()),
    onStop: () => pause(100),
  });
  const clerk = node.singleton(brief, { name: 'one' });
  await world.simulation.advance(50);
  expect(await settle(clerk.ask.hello())).toBe('hello');
});

test('an ask to an entity that no node hosts rejects with ACTOR_SHARD_MOVING before it times out', async () => {
  const node = await world.start('a', { joinAddresses: [] });
  await expect(settle(node.entities(Clerk).get('x').ask.hello())).rejects.toMatchObject({
    code: 'ACTOR_SHARD_MOVING',
    outcome: 'none',
  });
});

const Printer = protocol('printer', {
  print: ask<number, void>(),
  /** Sends an ask to an actor that never replies. */
  order: ask<void, void>(),
});
const stops: string[] = [];
const Supplier = protocol('supplier', { send: ask<void, void>() });
const supplier = actor(Supplier, { on: { send: () => new Promise(() => {}) } });
const printer = actor(Printer, {
  onStop: (ctx, { kind }) => void stops.push(`${ctx.entityId} ${kind}`),
  on: {
    print: (ctx, ms) => ctx.work(pause(ms)),
    order() {
      const supply = world.node('a').ref(Supplier, 'supplier').ask;
      void supply.send(undefined, { timeoutMs: 60_000 }).catch(() => {});
    },
  },
});

test('an entity is not passivated while its background work is running', async () => {
  const node = await world.start('a', { joinAddresses: [] });
  const ref = node.entities(printer, { passivateAfterMs: 200 }).get('x');
  stops.length = 0;
  await settle(ref.ask.print(1_500));
  await world.simulation.advance(1_400);
  expect(stops).toEqual([]);
  await world.simulation.advance(500);
  expect(stops).toEqual(['x passivated']);
});

test('an entity stops gracefully when its node leaves, even if one of its asks is never answered', async () => {
  const node = await world.start('a', { joinAddresses: [] });
  node.registerActor(supplier, { name: 'supplier' });
  const ref = node.entities(printer).get('y');
  stops.length = 0;
  await settle(ref.ask.order());
  await settle(node.leave());
  expect(stops).toEqual(['y moved']);
});

test('a one-time timer prevents passivation, and a repeating timer does so only with keepAlive', async () => {
  const node = await world.start('a', { joinAddresses: [] });
  const Auction = protocol('auction', { open: ask<string, void>() });
  const log: string[] = [];
  const auction = actor(Auction, {
    onStop: (ctx) => void log.push(`${ctx.entityId} passivated`),
    on: {
      open(ctx, how) {
        const note = (): void => void log.push(`${ctx.entityId} ticks`);
        if (how === 'once') ctx.after(2_500, note);
        else if (how === 'message') ctx.after(2_500, message('open', 'no more'));
        else if (how === 'loose') ctx.every(2_500, note);
        else if (how === 'kept') timer = ctx.every(2_500, note, { keepAlive: true });
      },
    },
  });
  let timer: Timer | undefined;
  const auctions = node.entities(auction, { passivateAfterMs: 1_000 });
  for (const how of ['once', 'loose', 'kept', 'message']) await settle(auctions.get(how).ask.open(how));
  await world.simulation.advance(2_400);
  expect(log).toEqual(['loose passivated']);
  await world.simulation.advance(200);
  expect(log.splice(0)).toEqual(['loose passivated', 'once ticks', 'kept ticks']);
  await world.simulation.advance(2_400);
  expect(log.splice(0).sort()).toEqual(['kept ticks', 'message passivated', 'once passivated']);
  timer?.cancel();
  await world.simulation.advance(2_000);
  expect(log).toEqual(['kept passivated']);
});

test('an entity’s timer is cancelled when the entity moves, and does not delay the move', async () => {
  const [a, b] = await world.of('ab');
  const Auction = protocol('auction', { open: ask<void, string>() });
  const log: string[] = [];
  const auction = (nodeName: string) =>
    actor(Auction, {
      on: {
        open(ctx) {
          ctx.after(10_000, () => void log.push(nodeName));
          return nodeName;
        },
      },
    });
  a?.entities(auction('a'), { shards: 4 });
  b?.entities(auction('b'), { shards: 4 });
  await world.simulation.advance(2_000);
  const ids = ['one', 'two', 'three', 'four', 'five', 'six'];
  const open = (): Promise<string[]> =>
    settle(Promise.all(ids.map(async (id) => a?.entities(Auction).get(id).ask.open() ?? '')));
  const owners = await open();
  expect(new Set(owners)).toEqual(new Set(['a', 'b']));
  const fromMs = world.simulation.nowMs;
  await settle(b?.stop() ?? Promise.resolve());
  expect(world.simulation.nowMs - fromMs).toBeLessThan(4_000);
  await world.simulation.advance(20_000);
  expect(log).toHaveLength(owners.filter((nodeName) => nodeName === 'a').length);
  expect(log).not.toContain('b');
});
