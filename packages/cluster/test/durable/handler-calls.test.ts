// Tests that a handler changes other entities only with its transaction or with a key.

import {
  actor,
  type ActorRef,
  ask,
  durable,
  memoryStateStore,
  message,
  protocol,
  refuse,
  reliable,
  stream,
  tell,
  topic,
} from '@actor/core';
import { describe, expect, test } from 'vitest';
import { World } from '../world.ts';
import { Box, type Context, Log, open, type Setup } from './harness.ts';

type Body = (ctx: Context) => unknown;

const rejection = {
  code: 'ACTOR_CONFIG_INVALID',
  outcome: 'none',
  message: expect.stringMatching(
    /^entity:\/\/\w+.* rejected .* a handler of entity:\/\/box\/x .*ctx\.outbox/,
  ),
};
const caught = (call: Promise<unknown>): Promise<unknown> => call.catch((error: unknown) => error);
const add: Body = (ctx) => (ctx.state.n += 1);

async function openBoxes(setup?: Setup) {
  const box = await open(setup);
  /** Returns a handler that makes the box `id` run `body`, with a plain ask. */
  const asking = (id: string, body: Body) => (ctx: Context) =>
    ctx.entities(Box).get(id).ask.actAsync(box.register(body));
  /** Runs a handler of box "x", and returns its result or the error that it would throw. */
  const attempt = (body: Body) =>
    box.actAsync((ctx) => caught((async () => body(ctx))()).then(describeResult));
  return { ...box, asking, attempt };
}

function describeResult(result: unknown): unknown {
  if (!(result instanceof Error)) return result;
  const { code, outcome } = result as { code?: string; outcome?: string };
  return { code, outcome, message: result.message };
}

describe("a handler's plain ask", () => {
  test.each<[string, Body]>([
    ['its state', add],
    ['an item', (ctx) => ctx.collection(Log).append(1)],
    ['its outbox', (ctx) => ctx.outbox(Box, 'y').tell.add(1)],
    ['a reminder', (ctx) => ctx.remind('r', { afterMs: 1 }, message('add', 1))],
    ['its expiry', (ctx) => ctx.deleteAfter(1)],
    ['a deletion', (ctx) => ctx.delete()],
    [
      'statements',
      (ctx) =>
        ctx.joinCommit(
          () => expect.unreachable(),
          () => {},
        ),
    ],
    ['afterCommit', (ctx) => ctx.afterCommit(() => ctx.self.tell.add(1))],
    ['a timer', (ctx) => void ctx.after(1, message('add', 1))],
    ['a tell to itself', (ctx) => ctx.self.tell.add(1)],
    ['a topic', (ctx) => ctx.publish(topic<number>('news'), 1)],
  ])('rejects if the receiver makes a change through %s', async (_, change) => {
    const { act, attempt, asking, stored, items, control } = await openBoxes();
    await act(add, 'y');
    expect(await attempt(asking('y', change))).toEqual(rejection);
    expect([(await stored('y')).n, await items('y'), control.writes]).toEqual([1, [], ['save y']]);
  });

  test('rejects if the receiver records an event', async () => {
    const { attempt, asking, stored } = await openBoxes({
      definition: { apply: (state, n: number) => void (state.n += n) },
    });
    expect(await attempt(asking('y', (ctx) => ctx.record(1)))).toEqual(rejection);
    expect((await stored('y')).n).toBe(0);
  });

  test('gets the reply or the refusal of a receiver that reads, and uses ctx.local', async () => {
    const { act, attempt, asking } = await openBoxes();
    await act(add, 'y');
    expect(await attempt(asking('y', (ctx) => (ctx.local.cached = ctx.state.n)))).toBe(1);
    const refusing: Body = (ctx) => (add(ctx), Promise.reject(refuse(Box, 'no', {})));
    expect(await attempt(asking('y', refusing))).toMatchObject({ code: 'ACTOR_REFUSED' });
  });

  test('may activate an entity whose onStart writes', async () => {
    const onStart = (ctx: Context): void => {
      add(ctx);
      ctx.afterCommit(() => ctx.self.tell.add(10));
    };
    const { attempt, asking, act } = await openBoxes({ definition: { onStart } });
    expect(await attempt(asking('y', (ctx) => ctx.state.n > 0))).toBe(true);
    expect(await act((ctx) => ctx.state.n, 'y')).toBe(11);
  });

  test('may be the first call of an entity whose state is migrated', async () => {
    const store = memoryStateStore()();
    await (await open({ store })).act(add, 'y');
    const migrate = { 1: { state: (old: { n: number }) => ({ n: old.n + 10, list: [] }) } };
    const { attempt, asking } = await openBoxes({ store, definition: { migrate } });
    expect(await attempt(asking('y', (ctx) => ctx.state.n))).toBe(11);
  });

  test('only reads in every entity that it reaches, even with a key', async () => {
    const { attempt, asking, register, stored } = await openBoxes();
    const withKey: Body = (ctx) => reliable(ctx.entities(Box).get('z')).ask.act(register(add), { key: 'a' });
    for (const relay of [asking('z', add), withKey])
      expect(
        await attempt(asking('y', (ctx) => caught(relay(ctx) as Promise<unknown>).then(describeResult))),
      ).toEqual(rejection);
    expect((await stored('z')).n).toBe(0);
  });

  test('only reads through a plain actor and a stream, but not in what the actor does later', async () => {
    const { attempt, cluster, boxes, register, pause, stored } = await openBoxes();
    const change = () => caught(boxes.get('y').ask.act(register(add))).then(describeResult);
    const relay = cluster.system.spawn(
      actor(protocol('relay', { now: ask<void, unknown>(), later: ask(), all: stream<void, unknown>() }), {
        on: {
          now: async () => change(),
          later: async () => void pause(50).then(change),
          async *all() {
            yield await change();
          },
        },
      }),
    );
    expect(await attempt(() => relay.ask.now())).toEqual(rejection);
    expect(await attempt(async () => (await relay.stream.all().next()).value)).toEqual(rejection);
    expect((await stored('y')).n).toBe(0);
    await attempt(() => relay.ask.later());
    expect((await stored('y')).n).toBe(1);
  });

  test('only reads if it is reliable but has no key', async () => {
    const { attempt, boxes, register } = await openBoxes();
    expect(await attempt(() => reliable(boxes.get('y')).ask.act(register(add)))).toEqual(rejection);
    expect(await attempt(() => reliable(boxes.get('y')).ask.act(register((ctx) => ctx.state.n)))).toBe(0);
  });

  test("can't delete an entity or change its reminders through a handle, but can list them", async () => {
    const { act, attempt, boxes, stored, settle } = await openBoxes();
    await act(add, 'y');
    await settle(boxes.remind('y', 'far', { afterMs: 1e9 }, message('add', 1)));
    expect(await attempt(() => boxes.delete('y'))).toEqual(rejection);
    expect(await attempt(() => boxes.forget('y', 'far'))).toEqual(rejection);
    expect(await attempt(() => boxes.remind('y', 'r', { afterMs: 1 }, message('add', 1)))).toEqual(rejection);
    expect(await attempt(() => boxes.reminders('y'))).toMatchObject([{ name: 'far' }]);
    expect((await stored('y')).n).toBe(1);
  });

  test('only reads in onStart, a reminder and a timer', async () => {
    const results: unknown[] = [];
    const change = async (ctx: Context): Promise<void> => {
      if (ctx.entityId === 'x') results.push(describeResult(await caught(box.asking('y', add)(ctx))));
    };
    const on = { add: change, act: (ctx: Context) => void ctx.after(1, message('add', 1)) };
    const box = await openBoxes({
      definition: {
        onStart: change,
        on: { ...on, actAsync: add, run() {}, failed() {}, async *follow() {} },
      },
    });
    await box.act(() => {});
    await box.settle(box.boxes.remind('x', 'r', { afterMs: 1 }, message('add', 1)));
    await box.simulation.advance(2_000);
    expect(results).toEqual([rejection, rejection, rejection]);
  });

  test('only reads in a singleton on another node, whose handler sees no added header', async () => {
    const Till = protocol('till', { add: ask<number, unknown>() });
    const Clerk = protocol('clerk', { add: ask<{ till: ActorRef<typeof Till>; n: number }, unknown>() });
    const till = durable(Till, {
      state: () => ({ n: 0 }),
      on: { add: (ctx, n) => [(ctx.state.n += n), ctx.headers ?? 'no headers'] },
    });
    const clerk = durable(Clerk, {
      on: { add: async (_, { till: ref, n }) => caught(ref.as(Till).ask.add(n)).then(describeResult) },
    });
    const world = new World();
    const [a, b] = [await world.start('a'), await world.start('b')];
    const hosting = { store: memoryStateStore(), stateLoss: 'accepted' } as const;
    const ref = a.singleton(till, { name: 'main', ...hosting });
    const { ask: clerks } = b.entities(clerk, hosting).get('ada');
    await world.simulation.advance(5_000);
    expect(await world.simulation.settle(clerks.add({ till: ref, n: 1 }))).toMatchObject({
      code: 'ACTOR_CONFIG_INVALID',
      outcome: 'none',
      message: expect.stringMatching(/^entity:\/\/till.main\/main rejected "add".* entity:\/\/clerk\/ada /),
    });
    expect(await world.simulation.settle(clerks.add({ till: ref, n: 0 }))).toEqual([0, 'no headers']);
  });
});

test('a keyed call, the outbox and afterCommit change another entity', async () => {
  const { actAsync, register, stored } = await openBoxes();
  await actAsync(async (ctx) => {
    const other = ctx.entities(Box).get('y');
    await reliable(other).ask.act(register(add), { key: 'a' });
    await reliable(other).tell.add(10, { key: 'b' });
    ctx.outbox(Box, 'y').tell.add(100);
    ctx.afterCommit(async () => other.ask.act(register((one) => (one.state.n += 1_000))));
  });
  expect((await stored('y')).n).toBe(1_111);
});

test("a handler's tell to another entity throws unless it has a key, whichever ref it uses", async () => {
  const { attempt, boxes, cluster, stored } = await openBoxes();
  const tells: Body[] = [
    // @ts-expect-error a handler has no plain tell
    (ctx) => ctx.entities(Box).get('y').tell.add(1),
    () => boxes.get('y').tell.add(1),
    () => cluster.system.send('entity://box/y', message('add', 1)),
    () => reliable(boxes.get('y')).tell.add(1),
  ];
  for (const send of tells)
    expect(await attempt(send)).toMatchObject({
      code: 'ACTOR_CONFIG_INVALID',
      message: expect.stringMatching(/box\/x can't tell "add" to entity:\/\/box\/y.*ctx\.outbox/),
    });
  expect((await stored('y')).n).toBe(0);
});

describe('a handler that was rolled back', () => {
  test.each(['throws', 'misses its deadline'])('sends no keyed call after it %s', async (how) => {
    const { callAsync, all, pause, boxes, stored } = await openBoxes({ options: { handlerTimeoutMs: 100 } });
    let result: unknown;
    const late = async (): Promise<void> => {
      await pause(200);
      result = await caught(reliable(boxes.get('y')).tell.add(1, { key: 'a' }));
    };
    await all(callAsync(() => Promise.all([late(), how === 'throws' && Promise.reject(new Error('no'))])));
    expect((await stored('y')).n).toBe(0);
    expect(result).toMatchObject({ outcome: 'none', message: expect.stringContaining('was rolled back') });
  });

  test('stops retrying a keyed call', async () => {
    const { callAsync, all, cluster, simulation } = await openBoxes({ options: { handlerTimeoutMs: 100 } });
    const Late = protocol('late', { add: tell() });
    await all(callAsync((ctx) => reliable(ctx.entities(Late).get('a')).tell.add(undefined, { key: 'a' })));
    // The first attempt waits this long for a host.
    await simulation.advance(11_000);
    let calls = 0;
    cluster.entities(actor(Late, { on: { add: () => void (calls += 1) } }));
    await simulation.advance(30_000);
    expect(calls).toBe(0);
  });
});

test("a receiver's outage has the outcome none, unless a keyed call may have had an effect", async () => {
  const { callAsync, all, asking, register } = await openBoxes();
  const Absent = protocol('absent', { read: ask() });
  const failAfter = (first: Body) =>
    callAsync(async (ctx) => {
      await first(ctx);
      await ctx.entities(Absent).get('a').ask.read(undefined, { timeoutMs: 100 });
    });
  const keyed = (key: string, body: Body) => (ctx: Context) =>
    caught(reliable(ctx.entities(Box).get('y')).ask.act(register(body), { key }));
  const errors = await all(
    failAfter(asking('y', (ctx) => ctx.state.n)),
    failAfter(
      keyed('a', () => {
        throw refuse(Box, 'no', {});
      }),
    ),
    failAfter(keyed('b', add)),
  );
  expect(errors.map(({ code, outcome }) => `${code} ${outcome}`)).toEqual([
    'ACTOR_NO_ROUTE none',
    'ACTOR_NO_ROUTE none',
    'ACTOR_REMOTE unknown',
  ]);
});

test("a reliable call doesn't repeat a handler that has asked a plain actor before an outage", async () => {
  const { all, boxes, cluster, register } = await openBoxes();
  const Absent = protocol('absent', { read: ask() });
  let sentCount = 0;
  const mailer = cluster.system.spawn(
    actor(protocol('mailer', { send: ask() }), { on: { send: () => void (sentCount += 1) } }),
  );
  const body = register(async (ctx) => {
    await mailer.ask.send();
    await ctx.entities(Absent).get('a').ask.read(undefined, { timeoutMs: 100 });
  });
  const [error] = await all(reliable(boxes.get('x')).ask.actAsync(body));
  expect([sentCount, error.code, error.outcome]).toEqual([1, 'ACTOR_REMOTE', 'unknown']);
});
