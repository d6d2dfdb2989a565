// Tests that the calls of a durable() entity share writes, without seeing or harming each other's unstored changes.

import { ActorError, live, memoryStateStore, message, refuse, reliable } from '@actor/core';
import { describe, expect, test } from 'vitest';
import { Box, type Context, Log, open, writeMs } from './harness.ts';

const add = (ctx: Context): number => (ctx.state.n += 1);
const times = <T>(count: number, create: (at: number) => T): T[] =>
  Array.from({ length: count }, (_, at) => create(at));

/** Opens an entity that is loaded, and whose store is known to accept items and reminders. */
async function openWarm(setup?: Parameters<typeof open>[0]) {
  const box = await open(setup);
  await box.act((ctx) => (ctx.outbox(Box, 'x').tell.add(0), ctx.deleteAfter(1e9)));
  await box.simulation.advance(100);
  box.control.writes.length = 0;
  /** Starts a call, and returns when its write is in flight. */
  const startWrite = async (body = add) => {
    const reply = box.call(body);
    reply.catch(() => {});
    await box.simulation.runUntil(() => box.control.writes.length > 0, { what: 'the write starts' });
    return { reply };
  };
  return { ...box, startWrite };
}

test('calls that finish during a write share the next one, with their items in order', async () => {
  const { call, all, control, startWrite, items } = await openWarm();
  await startWrite();
  const keys = await all(...times(100, (at) => call((ctx) => Number(ctx.collection(Log).append(at)))));
  expect([control.writes.length, keys]).toEqual([2, times(100, (at) => at + 1)]);
  expect(await items()).toEqual(times(100, (at) => at));
});

test('a group has at most 256 calls', async () => {
  const { call, all, control, startWrite } = await openWarm();
  await startWrite();
  expect(await all(...times(1_000, () => call(add)))).toEqual(times(1_000, (at) => at + 2));
  expect(control.writes.length).toBe(1 + Math.ceil(1_000 / 256));
});

test('each handler may use the whole limit of a write, whatever its neighbours have staged', async () => {
  const { call, all, actAsync } = await openWarm();
  const append = (count: number) => call((ctx) => times(count, () => ctx.collection(Log).append(0)).length);
  const results = await all(append(300), append(1_000), append(1_001), append(300));
  expect(results).toMatchObject([300, 1_000, { details: { remote: { code: 'ACTOR_STORAGE_FULL' } } }, 300]);
  const last = await actAsync((ctx) => ctx.collection(Log).range({ reverse: true, limit: 1 }));
  expect(Number(last.items[0].key)).toBe(1_600);
});

test.each<[string, (ctx: Context) => unknown, string]>([
  ['a function', (ctx) => ctx.state.list.push({ f() {} }), 'state.list[0].f'],
  ['a class instance', (ctx) => ctx.state.list.push(new URL('https://example.com')), 'state.list[0]'],
  ['too large a state', (ctx) => ctx.state.list.push('x'.repeat(200_000)), '100000'],
  ['an invalid index field', (ctx) => (ctx.state.n = {} as never), 'index.fields'],
  ['too large an index row', (ctx) => (ctx.state.n = 'x'.repeat(70_000) as never), 'index.fields'],
  [
    'too large a reminder',
    (ctx) => ctx.remind('r', { afterMs: 1 }, message('failed', 'x'.repeat(20_000))),
    'large',
  ],
  [
    'too many reminders',
    (ctx) => times(999, (at) => ctx.remind(`r${at}`, { afterMs: 1 }, message('add', 1))),
    'many',
  ],
])('%s fails only its own call, and reloads nothing', async (_, body, cause) => {
  const { call, all, control, stored, seen } = await openWarm({
    store: memoryStateStore({ valueMaxBytes: 100_000 })(),
    options: { index: { fields: ({ n }) => ({ n }) } },
  });
  const [first, error, last] = await all(call(add), call(body), call(add));
  expect([first, last, control.writes.length, seen.starts]).toEqual([1, 2, 1, 1]);
  expect(error.message).toContain(cause);
  expect(await stored()).toEqual({ n: 2, list: [] });
});

test('calls that together pass the size limit fail from the first one that does not fit', async () => {
  const { call, all, stored } = await openWarm({ store: memoryStateStore({ valueMaxBytes: 10_500 })() });
  const results = await all(...times(15, () => call((ctx) => ctx.state.list.push('x'.repeat(1_000)))));
  expect(results.map((one) => one.code ?? one)).toEqual(
    times(15, (at) => (at < 10 ? at + 1 : 'ACTOR_REMOTE')),
  );
  expect((await stored()).list).toHaveLength(10);
});

test('reminders that together pass their limit fail from the first one that does not fit', async () => {
  const { call, all, boxes, settle } = await openWarm({
    store: memoryStateStore({ valueMaxBytes: 100_000 })(),
  });
  const big = message('failed', 'x'.repeat(11_000));
  const results = await all(...times(6, (at) => call((ctx) => ctx.remind(`r${at}`, { afterMs: 1e6 }, big))));
  expect(results.map((one) => one?.code)).toEqual([
    ...times(4, () => undefined),
    'ACTOR_REMOTE',
    'ACTOR_REMOTE',
  ]);
  expect(await settle(boxes.reminders('x'))).toHaveLength(4);
});

test('a call whose state, reminders and items may not fit into one write together is written alone', async () => {
  const store = memoryStateStore({ valueMaxBytes: 100_000 })();
  const save = store.save.bind(store);
  store.save = (key, value, fence, options) =>
    value.length + (options?.times?.wake?.notes.length ?? 0) > 100_000
      ? Promise.reject(
          new ActorError('ACTOR_STORAGE_FULL', 'too large', { details: { isValueTooLarge: true } }),
        )
      : save(key, value, fence, options);
  const { call, all, stored } = await openWarm({ store });
  const large = (ctx: Context): void => {
    ctx.state.list.push('x'.repeat(90_000));
    ctx.remind('r', { afterMs: 1 }, message('failed', 'x'.repeat(11_000)));
  };
  expect(await all(call(add), call(large), call(add))).toMatchObject([1, { code: 'ACTOR_REMOTE' }, 2]);
  expect(await stored()).toEqual({ n: 2, list: [] });
});

test('reads, refusals and duplicates wait until what they saw is stored', async () => {
  const { call, boxes, simulation, control } = await openWarm();
  const ended: string[] = [];
  const note = (name: string, reply: Promise<unknown>) => reply.catch(() => {}).then(() => ended.push(name));
  void note('first', reliable(boxes.get('x')).tell.add(1, { key: 'k' }));
  await simulation.runUntil(() => control.writes.length > 0, { what: 'the write starts' });
  void note(
    'read',
    call((ctx) => ctx.state.n),
  );
  void note(
    'refusal',
    call(() => {
      throw refuse(Box, 'no', {});
    }),
  );
  void note('duplicate', reliable(boxes.get('x')).tell.add(1, { key: 'k' }));
  await simulation.advance(writeMs - 1);
  expect(ended).toEqual([]);
  await simulation.advance(2);
  expect([ended.toSorted(), control.writes.length]).toEqual([['duplicate', 'first', 'read', 'refusal'], 1]);
});

test.each([true, false])('an async handler starts from stored data (runAhead: %s)', async (runAhead) => {
  const { call, callAsync, all, startWrite, cluster } = await openWarm({ definition: { runAhead } });
  const startMs = cluster.system.runtime.monotonicMs();
  await startWrite();
  const [waitedMs] = await all(
    (runAhead ? callAsync : call)(() => cluster.system.runtime.monotonicMs() - startMs),
  );
  expect(waitedMs).toBeGreaterThanOrEqual(writeMs);
});

test('views and streams show only stored data', async () => {
  const { boxes, settle, follow, startWrite, simulation, call, pause } = await openWarm();
  const values = follow(async function* (ctx) {
    for (const waitMs of [5, 20]) {
      await pause(waitMs);
      yield [ctx.state, (await ctx.collection(Log).range()).items.length];
    }
  });
  const first = values.next();
  await simulation.advance(1);
  await startWrite((ctx) => (ctx.collection(Log).append(1), add(ctx)));
  void call((ctx) => ctx.state.list.length);
  expect(await settle(live(boxes.get('x')).n().get())).toBe(0);
  const { value } = await settle(first);
  expect(structuredClone(value)).toEqual([{ n: 0, list: [] }, 0]);
  expect((await settle(values.next())).value).toEqual([{ n: 1, list: [] }, 1]);
  expect(await settle(live(boxes.get('x')).n().get())).toBe(1);
});

test('a stream sees the tells that were sent before it', async () => {
  const { boxes, settle, follow } = await openWarm();
  boxes.get('x').tell.add(1);
  const values = follow(async function* (ctx) {
    yield ctx.state.n;
  });
  expect((await settle(values.next())).value).toBe(1);
});

test('thousands of reliable tells in groups are all recognized after a reload', async () => {
  const { boxes, all, stored } = await openWarm();
  const send = () => all(...times(3_000, (at) => reliable(boxes.get('x')).tell.add(1, { key: `k${at}` })));
  await send();
  expect((await stored()).n).toBe(3_000);
  await send();
  expect((await stored()).n).toBe(3_000);
});

test('a hot receiver keeps up with 1,000 outbox messages a second', async () => {
  const { call, simulation, act, control } = await openWarm();
  const calls: Promise<unknown>[] = [];
  for (let round = 0; round < 20; round += 1) {
    calls.push(...times(100, (at) => call((ctx) => ctx.outbox(Box, 'x').tell.add(1), `cart${at}`)));
    await simulation.advance(100);
  }
  await Promise.all(calls);
  expect(await act((ctx) => ctx.state.n)).toBe(2_000);
  expect(control.writes.filter((write) => write === 'save x').length).toBeLessThan(100);
});

describe.each(['none', 'unknown'] as const)('after a write has failed with the outcome %s', (outcome) => {
  test("its calls get the store's error, those that ran ahead a retryable one, and nothing leaves", async () => {
    const { call, callAsync, all, control, startWrite, stored, seen, witness } = await openWarm();
    const addAndTell = (ctx: Context): number => (witness.tell.note(1), add(ctx));
    control.failure = outcome;
    const { reply } = await startWrite(addAndTell);
    void reply.catch(() => (control.failure = undefined));
    const results = await all(
      reply,
      call(addAndTell),
      call((ctx) => ctx.state.n),
      callAsync((ctx) => ctx.state.n),
    );
    const ranAhead = { code: 'ACTOR_SHARD_MOVING', outcome: 'none', retryable: true };
    const n = outcome === 'none' ? 0 : 1;
    // The async handler had not started, so it runs in the next activation.
    expect(results).toMatchObject([{ code: 'ACTOR_STORAGE_UNAVAILABLE', outcome }, ranAhead, ranAhead, n]);
    expect([seen.notes, seen.starts, (await stored()).n]).toEqual([[], 2, n]);
  });

  test('its plain tells, and those that ran ahead, become dead letters', async () => {
    const { boxes, cluster, control, simulation } = await openWarm();
    const reasons: string[] = [];
    void (async () => {
      for await (const { reason } of cluster.system.deadLetters()) reasons.push(reason);
    })();
    control.failure = outcome;
    boxes.get('x').tell.add(1);
    await simulation.advance(1);
    boxes.get('x').tell.add(2);
    await simulation.advance(10_000);
    expect(reasons).toEqual([outcome === 'none' ? 'terminated' : 'stop-timeout', 'terminated']);
  });

  test('outbox messages, reminders and reliable tells take effect once, and use up no attempt', async () => {
    const { act, all, boxes, control, simulation, stored, register, seen, store, settle } = await openWarm();
    const push = (n: number) => register((ctx: Context) => ctx.state.list.push(n));
    await act((ctx) => ctx.remind('r', { afterMs: 100 }, message('add', 1)));
    await act(
      (ctx) => times(5, (at) => ctx.outbox(Box, 'x').tell.run(push(at), { onFailure: 'failed' })),
      'y',
    );
    control.failure = outcome;
    const sent = reliable(boxes.get('x')).tell.add(10, { timeoutMs: 120_000 });
    await simulation.advance(60_000);
    const queued = await store.queue?.read('box/x', { limit: 10, maxBytes: 1e6 });
    const reminders = await settle(boxes.reminders('x'));
    expect([queued?.filter((one) => one.attempts > 0), reminders.filter((one) => one.failures > 0)]).toEqual([
      [],
      [],
    ]);
    control.failure = undefined;
    await all(sent);
    await simulation.advance(60_000);
    expect([await stored(), seen.failures]).toEqual([{ n: 11, list: [0, 1, 2, 3, 4] }, []]);
  });
});

test.each(['a failed write', 'ctx.stop()'])(
  'calls that arrive while the entity stops after %s stay behind those in its mailbox',
  async (cause) => {
    let onStop = (): Promise<void> => Promise.resolve();
    const box = await openWarm({ definition: { onStop: () => onStop() } });
    const push = (name: string) => box.callAsync((ctx) => ctx.state.list.push(name));
    const later = new Promise((resolve) => {
      onStop = async () => {
        box.control.failure = undefined;
        onStop = () => Promise.resolve();
        resolve(box.pause(1).then(() => push('second')));
        await box.pause(5);
      };
    });
    if (cause === 'a failed write') box.control.failure = 'none';
    await box.startWrite((ctx) => (cause === 'ctx.stop()' && ctx.stop(), add(ctx)));
    await box.all(push('first'), later);
    expect((await box.stored()).list).toEqual(['first', 'second']);
  },
);

test('a graceful stop stores and answers every call that has run', async () => {
  const { call, all, cluster, startWrite, simulation } = await openWarm();
  const { reply } = await startWrite();
  const later = times(3, () => call(add));
  await simulation.advance(1);
  expect(await all(reply, ...later, cluster.stop())).toEqual([1, 2, 3, 4, undefined]);
});
