// Tests that the callback of `db.onCommit` is part of its handler. Each test also runs with a handler that throws.

import { AsyncLocalStorage } from 'node:async_hooks';
import { ClusterManager } from '@actor/cluster';
import {
  ask,
  collection,
  durable,
  type DurableContext,
  message,
  protocol,
  refuse,
  reliable,
  silentLogger,
  tell,
  type Timer,
  type Undelivered,
  withHeaders,
} from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { memory, memoryFabric } from '@actor/transport-memory';
import { describe, expect, test } from 'vitest';
import { fakePostgres } from '../src/index.ts';

const messages = {
  run: ask<string, unknown, { taken: void }>(),
  post: tell<string, { taken: void }>(),
  returned: tell<Undelivered<string, { taken: void }>>(),
};
const Show = protocol('show', messages);
const Log = collection<string>('log');
type Context = DurableContext<typeof messages, { seen: string[] }, void>;

/** Hosts shows whose handlers add their payload to the state, and then run the script of that name. */
async function open(scripts: Record<string, (ctx: Context) => unknown>, db = fakePostgres()) {
  const simulation = new Simulation({ seed: 1 });
  const cluster = new ClusterManager({
    enableConsensus: false,
    clusterName: 'test',
    nodeName: 'one',
    logger: silentLogger,
    runtime: simulation.runtime('one'),
    transport: memory({ fabric: memoryFabric() }),
  });
  const starts: unknown[] = [];
  const run = (ctx: Context, name: string): unknown => {
    if (name !== 'read') ctx.state.seen.push(name);
    return scripts[name]?.(ctx) ?? ctx.state.seen;
  };
  const show = durable(Show, {
    state: () => ({ seen: [] as string[] }),
    onStart: (ctx) => void starts.push(ctx.entityId),
    on: { run, post: (ctx, name) => void run(ctx, name), returned: (ctx) => void run(ctx, 'returned') },
  });
  const shows = cluster.entities(show, { store: db.state, shards: 1 });
  await simulation.settle(cluster.start());
  const call = (name: string, key?: string) =>
    simulation.settle(
      key === undefined ? shows.get('a').ask.run(name) : reliable(shows.get('a')).ask.run(name, { key }),
    );
  return { simulation, cluster, shows, starts, call };
}

describe.each(['handler', 'statements'])('a failure of the %s', (where) => {
  const refused = { code: 'ACTOR_REFUSED' };
  /** Returns a database, and a script that fails the first time. */
  function failingOnce(error: Error = refuse(Show, 'taken')) {
    const db = fakePostgres();
    let runs = 0;
    const body = (): void => {
      if ((runs += 1) === 1) throw error;
    };
    return {
      db,
      fail: (ctx: Context) => (where === 'handler' ? body() : db.onCommit(ctx, async () => body())),
    };
  }

  test.each([0, 1, 31, 40])(
    'is stored under its key if it is a refusal, after %i other keys',
    async (count) => {
      const { db, fail } = failingOnce();
      const first = await open({ fail }, db);
      for (let at = 0; at < count; at += 1) await first.call('other', `key-${at}`);
      await expect(first.call('fail', 'k')).rejects.toMatchObject(refused);
      await expect(first.call('fail', 'k')).rejects.toMatchObject(refused);
      expect(first.starts).toEqual(['a']);
      await first.simulation.settle(first.cluster.stop());
      const second = await open({ fail }, db);
      await expect(second.call('fail', 'k')).rejects.toMatchObject(refused);
      expect(await second.call('read')).toHaveLength(count);
    },
  );

  test('leaves its key unused if it is an error', async () => {
    const { db, fail } = failingOnce(new Error('duplicate'));
    const { call, starts } = await open({ fail }, db);
    await expect(call('fail', 'k')).rejects.toMatchObject({ code: 'ACTOR_REMOTE' });
    expect([await call('fail', 'k'), await call('fail', 'k'), starts]).toEqual([['fail'], ['fail'], ['a']]);
  });

  test.each(['stop', 'delete'] as const)('undoes all effects, including ctx.%s()', async (end) => {
    const { db, fail } = failingOnce();
    let timer: Timer | undefined;
    const keys: string[] = [];
    const append = (ctx: Context) => void keys.push(ctx.collection(Log).append('line'));
    const scripts = {
      append,
      set: (ctx: Context) => void (timer = ctx.after(1_000, message('post', 'timer'))),
      all(ctx: Context) {
        timer?.cancel();
        append(ctx);
        ctx.outbox(Show, 'a').tell.post('outbox', { onFailure: 'returned' });
        ctx.self.tell.post('tell');
        ctx.remind('later', { afterMs: 10 }, message('post', 'reminder'));
        ctx[end]();
        fail(ctx);
      },
    };
    const { call, starts, simulation } = await open(scripts, db);
    await call('set');
    await expect(call('all', 'k')).rejects.toMatchObject(refused);
    await simulation.advance(5_000);
    expect([await call('append'), keys[1], starts]).toEqual([['set', 'timer', 'append'], keys[0], ['a']]);
  });

  test.each([
    ['returns a refused', undefined, ['send', 'first', 'last', 'returned']],
    ['retries a failed', new Error('duplicate'), ['send', 'first', 'fail', 'last']],
  ])('%s outbox message, and keeps the order', async (_, error, seen) => {
    const { db, fail } = failingOnce(error);
    const send = (ctx: Context): void => {
      for (const name of ['first', 'fail', 'last'])
        ctx.outbox(Show, 'a').tell.post(name, { onFailure: 'returned' });
    };
    const { call, starts, simulation } = await open({ fail, send }, db);
    await call('send');
    await simulation.advance(20_000);
    expect([await call('read'), starts]).toEqual([seen, ['a']]);
  });

  test('lets a reminder run again', async () => {
    const { db, fail } = failingOnce(new Error('duplicate'));
    const set = (ctx: Context) => ctx.remind('later', { afterMs: 10 }, message('post', 'fail'));
    const { call, starts, simulation } = await open({ fail, set }, db);
    await call('set');
    await simulation.advance(20_000);
    expect([await call('read'), starts]).toEqual([['set', 'fail'], ['a']]);
  });
});

describe('traces', () => {
  test("db.onCommit and ctx.afterCommit run in their handler's async context", async () => {
    const [db, trace, seen] = [fakePostgres(), new AsyncLocalStorage<string>(), [] as unknown[]];
    const see = () => void seen.push(trace.getStore());
    const sell = (ctx: Context) =>
      trace.run('request', () => {
        // oxlint-disable-next-line unicorn/no-thenable -- an ORM's query runs when it is awaited
        const query = { then: (resolve: (value: unknown) => void) => resolve(see()) };
        db.onCommit(ctx, () => query as unknown as Promise<void>);
        ctx.afterCommit(see);
        ctx.afterCommit(async () => see());
      });
    await (await open({ sell }, db)).call('sell');
    expect(seen).toEqual(['request', 'request', 'request']);
  });

  test('a recurring reminder has all headers but the trace, which a single one continues', async () => {
    const seen: unknown[] = [];
    const { shows, simulation } = await open({
      see: (ctx) => seen.push(ctx.headers),
      set(ctx) {
        ctx.remind('once', { afterMs: 10 }, message('post', 'see'));
        ctx.remind('often', { cron: '* * * * * *' }, message('post', 'see'));
      },
    });
    const headers = { traceparent: 'parent', tracestate: 'state', tenant: 'acme' };
    await simulation.settle(withHeaders(shows.get('a'), headers).ask.run('set'));
    await simulation.advance(3_000);
    expect(seen.slice(0, 3)).toEqual([headers, { tenant: 'acme' }, { tenant: 'acme' }]);
  });
});
