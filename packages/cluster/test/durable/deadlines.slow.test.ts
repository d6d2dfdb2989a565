// Tests `handlerTimeoutMs`: a handler that misses its deadline has failed, and can't affect later ones.

import { actor, ask, durable, memoryStateStore, message, protocol, reliable, tell, topic } from '@actor/core';
import { describe, expect, test } from 'vitest';
import { Box, type Context, Log, open, writeMs } from './harness.ts';

const options = { handlerTimeoutMs: 1_000 };
const hang = (): Promise<never> => new Promise(() => {});
const timeout = { code: 'ACTOR_HANDLER_TIMEOUT' };
const timedOut = { code: 'ACTOR_REMOTE', outcome: 'unknown', details: { remote: timeout } };

const Product = protocol('product', {
  byAsk: ask(),
  byTell: ask(),
  byTimer: ask(),
  byReminder: ask(),
  byOutbox: ask(),
  refresh: tell(),
  read: ask<void, number>(),
});

/** Hosts a product whose first `hangs` refreshes wait with `wait`, after they have changed the state. */
async function openProduct(hangs: number, wait: (signal: AbortSignal) => Promise<unknown>) {
  const box = await open();
  const signals: AbortSignal[] = [];
  const refresh = async (ctx: { state: { n: number }; signal: AbortSignal }): Promise<void> => {
    ctx.state.n += 1;
    if (signals.push(ctx.signal) <= hangs) await wait(ctx.signal);
  };
  const product = durable(Product, {
    state: () => ({ n: 0 }),
    on: {
      refresh,
      byAsk: refresh,
      byTell: (ctx) => void ctx.self.tell.refresh(),
      byTimer: (ctx) => void ctx.after(10, message('refresh')),
      byReminder: (ctx) => ctx.remind('refresh', { afterMs: 10 }, message('refresh')),
      byOutbox: (ctx) => ctx.outbox(Product, 'p').tell.refresh(),
      read: (ctx) => ctx.state.n,
    },
  });
  const products = box.cluster.entities(product, {
    store: memoryStateStore(),
    stateLoss: 'accepted',
    shards: 1,
    ...options,
  });
  return { ...box, products, ref: products.get('p'), signals };
}

describe('a hung handler', () => {
  const aborted = (signal: AbortSignal) =>
    new Promise((resolve) => signal.addEventListener('abort', resolve));
  describe.each([
    ['ignores its signal', hang],
    [
      'rethrows the abort reason',
      (signal: AbortSignal) => aborted(signal).then(() => signal.throwIfAborted()),
    ],
    ['continues after the abort', aborted],
  ])('that %s', (_, wait) => {
    test.each([
      ['byAsk', 0],
      ['byTell', 0],
      ['byTimer', 0],
      ['byReminder', 1],
      ['byOutbox', 1],
    ] as const)('fails and frees the entity: %s, with %i retries', async (way, retries) => {
      const { ref, products, signals, warnings, all, settle, simulation } = await openProduct(1, wait);
      expect(await all(ref.ask[way]())).toMatchObject([way === 'byAsk' ? timedOut : undefined]);
      await simulation.advance(20_000);
      expect(signals[0]?.reason).toMatchObject(timeout);
      expect(warnings.filter((line) => line['message'] === 'actor failed')).toMatchObject([{ err: timeout }]);
      expect(await settle(ref.ask.read())).toBe(retries);
      await settle(products.delete('p'));
    });
  });

  test.each(['byReminder', 'byOutbox'] as const)(
    'is retried with the backoff of one that throws: %s',
    async (way) => {
      const run = async (wait: () => Promise<never>) => {
        const { ref, signals, settle, simulation } = await openProduct(Infinity, wait);
        await settle(ref.ask[way]());
        await simulation.advance(55_000);
        return signals.length;
      };
      expect(await run(hang)).toEqual(await run(() => Promise.reject(new Error('broken'))));
    },
  );

  test('does not use up the key of a reliable message', async () => {
    const { ref, all } = await openProduct(1, hang);
    const send = () => reliable(ref).tell.refresh(undefined, { key: 'k' });
    expect(await all(send())).toMatchObject([timedOut]);
    await all(send(), send());
    expect(await all(ref.ask.read())).toEqual([1]);
  });
});

test('a handler that wakes up during a later transaction neither adds to it nor undoes it', async () => {
  const { act, callAsync, all, pause, stored, items, seen, cluster, witness } = await open({ options });
  const News = topic<string>('news');
  const published = cluster.subscribe(News)[Symbol.asyncIterator]().next();
  let timer: ReturnType<Context['after']> | undefined;
  await act((ctx) => void (timer = ctx.after(3_000, message('add', 10))));
  let results: PromiseSettledResult<unknown>[] = [];
  const late = callAsync(async (ctx) => {
    const [{ list }, log, outbox] = [ctx.state, ctx.collection(Log), ctx.outbox(Box, 'x')];
    const changes = [
      () => list.push('late'),
      () => (ctx.state = { n: 100, list: [] }),
      () => log.append('late'),
      () => outbox.tell.add(100),
      () => ctx.remind('r', { afterMs: 1 }, message('add', 100)),
      () => ctx.joinCommit(hang, hang),
      () => ctx.delete(),
    ];
    for (const change of changes) change();
    await pause(1_200);
    results = await Promise.allSettled(changes.map(async (change) => change()));
    witness.tell.note('late');
    ctx.publish(News, 'late');
    timer?.cancel();
  });
  const next = callAsync(async (ctx) => {
    ctx.state.list.push('next');
    ctx.collection(Log).append('next');
    ctx.remind('r', { afterMs: 1 }, message('add', 1));
    ctx.publish(News, 'next');
    await pause(500);
  });
  expect(await all(late, next)).toMatchObject([timedOut, undefined]);
  expect(new Set(results.map(({ status }) => status))).toEqual(new Set(['rejected']));
  expect([await stored(), await items(), seen.notes]).toEqual([{ n: 11, list: ['next'] }, ['next'], []]);
  expect((await published).value).toBe('next');
});

test('a handler that ignores the timeout of its ask still has a deadline, so a waiting deletion succeeds', async () => {
  const { callAsync, all, boxes } = await open({ options });
  expect(await all(callAsync(hang, 'x', { timeoutMs: 100 }), boxes.delete('x'))).toMatchObject([
    { code: 'ACTOR_ASK_TIMEOUT' },
    undefined,
  ]);
});

test('the deadline covers an interceptor that hangs after its handler has returned', async () => {
  let hangs = 1;
  const handle = async (_: unknown, next: () => unknown) => {
    const result = await next();
    return hangs-- > 0 ? hang() : result;
  };
  const { call, all, stored } = await open({ options, definition: { interceptors: [{ handle }] } });
  expect(await all(call((ctx) => (ctx.state.n = 1)))).toMatchObject([timedOut]);
  expect((await stored()).n).toBe(0);
});

test('a hung onStart fails the activation, and a later one succeeds', async () => {
  let hangs = 1;
  const onStart = async (ctx: Context) => {
    if (hangs-- <= 0) return;
    ctx.state.n = 1;
    await hang();
  };
  const { call, all, stored } = await open({ options, definition: { onStart } });
  expect(await all(call(() => {}))).toMatchObject([{ outcome: 'none', cause: timeout }]);
  expect((await stored()).n).toBe(0);
});

test('writes, streams and background work have no deadline', async () => {
  const { actAsync, follow, pause, settle, seen, warnings } = await open({
    options: { handlerTimeoutMs: writeMs / 2 },
    definition: { onStart: async (ctx) => void (ctx.state.n += 1) },
  });
  await actAsync((ctx) => {
    ctx.state.n += 1;
    ctx.afterCommit(async () => pause(100).then(() => seen.notes.push('done')));
  });
  const values = follow(async function* (ctx) {
    await pause(200);
    yield ctx.state.n;
  });
  expect((await settle(values[Symbol.asyncIterator]().next())).value).toBe(2);
  expect([seen.notes, warnings]).toEqual([['done'], []]);
});

test.each([
  ['the host removes the deadline', { options: { handlerTimeoutMs: Infinity } }],
  ['the definition has a longer deadline', { options, definition: { handlerTimeoutMs: 50_000 } }],
  ['the definition removes the deadline', { options, definition: { handlerTimeoutMs: Infinity } }],
])('a long handler succeeds if %s', async (_, setup) => {
  const { actAsync, pause } = await open(setup);
  expect(await actAsync(() => pause(40_000).then(() => 'done'))).toBe('done');
});

test('entities with hung handlers move to a node that joins, and their node can stop', async () => {
  const { world, cluster, simulation, settle, store } = await open();
  const Job = protocol('job', { run: tell(), where: ask<void, string>() });
  const host = (node: typeof cluster, name: string) =>
    node.entities(
      durable(Job, { stopTimeoutMs: 3_600_000, on: { run: async () => hang(), where: () => name } }),
      { store: () => store, stateLoss: 'accepted', shards: 8, handlerTimeoutMs: 10_000 },
    );
  const jobs = host(cluster, 'a');
  const refs = Array.from({ length: 16 }, (_, id) => jobs.get(String(id)));
  for (const ref of refs) ref.tell.run();
  host(await world.start('b'), 'b');
  await simulation.advance(15_000);
  expect(new Set(await settle(Promise.all(refs.map((ref) => ref.ask.where()))))).toEqual(new Set(['a', 'b']));
  for (const ref of refs) ref.tell.run();
  await simulation.advance(100);
  await simulation.settle(cluster.stop(), { withinMs: 20_000 });
});

test('a singleton of actor() takes the deadline', async () => {
  const { cluster, all } = await open();
  const job = actor(protocol('job', { run: ask() }), { on: { run: hang } });
  expect(await all(cluster.singleton(job, { name: 'one', ...options }).ask.run())).toMatchObject([timedOut]);
});

test('an invalid deadline is rejected', async () => {
  await expect(open({ options: { handlerTimeoutMs: 0 } })).rejects.toThrow('handlerTimeoutMs');
  await expect(open({ definition: { handlerTimeoutMs: NaN } })).rejects.toThrow('handlerTimeoutMs');
});

test('a part of the state stays readable after its handler has missed its deadline', async () => {
  const box = await open({ options });
  await box.act((ctx) => ctx.state.list.push('EUR'));
  let list: unknown[] = [];
  const hung = box.actAsync((ctx) => ((list = ctx.state.list), hang()));
  await expect(hung).rejects.toMatchObject(timedOut);
  expect(await box.act(() => list[0])).toBe('EUR');
  await expect(box.act(() => list.push('USD'))).rejects.toThrow('The handler has ended');
});
