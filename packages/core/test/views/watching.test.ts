import { actor, ask, live, protocol, restart, stream, tell, view, withHeaders } from '@actor/core';
import { type ViewPosition, ViewReader } from '@actor/core/internal';
import { describe, expect, test } from 'vitest';
import { TestSystem } from '../test-system.ts';
import { List, ListSystem, record } from './list.ts';

describe('reading a view', () => {
  test('get() returns a copy of the value for its parameters', async () => {
    const t = new ListSystem();
    const list = t.spawn();
    for (const item of ['pen', 'ink']) list.tell.add(item);
    await t.advance();
    (await t.value(live(list).items().get())).push('changed');
    expect(await t.value(live(list).items().get())).toEqual(['pen', 'ink']);
    expect(await t.value(live(list).startingWith('i').get())).toEqual(['ink']);
  });

  test('a read does not wait for a running handler', async () => {
    const t = new ListSystem();
    const list = t.spawn();
    void list.ask.block(3_000);
    await t.advance();
    expect(await t.value(live(list).items().get({ timeoutMs: 1 }))).toEqual([]);
  });

  test('a read waits for onStart', async () => {
    const t = new ListSystem();
    const list = t.spawn({ onStart: (ctx) => t.sleep(100).then(() => void ctx.state.push('ready')) });
    expect(await t.value(live(list).items().get())).toEqual(['ready']);
  });

  test('a read fails when the actor stops before it has started', async () => {
    const t = new ListSystem();
    const list = t.spawn({ onStart: (ctx) => t.sleep(100).then(() => ctx.stop()) });
    const watch = record(live(list).items());
    await t.advance(1_000);
    expect(watch.last()).toMatchObject({ status: 'failed', error: { code: 'ACTOR_TERMINATED' } });
    expect(await t.error(live(list).items().get())).toMatchObject({ code: 'ACTOR_TERMINATED' });
  });

  test('a handler can read a view of its own actor, and onStart gets a deadlock error', async () => {
    const t = new TestSystem();
    const Own = protocol('own', { read: ask<void, number>(), value: view<void, number>() });
    let startError: unknown;
    const own = t.system.spawn(
      actor(Own, {
        views: { value: () => 7 },
        on: { read: async (ctx) => live(ctx.self).value().get() },
        async onStart(ctx) {
          startError = await live(ctx.self)
            .value()
            .get()
            .catch((error: unknown) => error);
        },
      }),
    );
    expect(await t.value(own.ask.read())).toBe(7);
    expect(startError).toMatchObject({ code: 'ACTOR_CALL_CYCLE' });
  });

  test('ref.stream yields whole values, also for a protocol that declares a plain stream', async () => {
    const t = new ListSystem();
    const list = t.spawn();
    const items = list.as(protocol('list', { items: stream<void, string[]>() })).stream.items();
    expect((await t.value(items.next())).value).toEqual([]);
    list.tell.add('pen');
    expect((await t.value(items.next())).value).toEqual(['pen']);
  });

  test('a view that the actor lacks is an unknown message', async () => {
    const t = new ListSystem();
    const other = t.spawn().as(protocol('list', { size: view<void, number>() }));
    expect(await t.error(live(other).size().get())).toMatchObject({
      code: 'ACTOR_UNKNOWN_MESSAGE',
      message: expect.stringContaining('has no view named "size"'),
    });
  });
});

describe('watching a view', () => {
  test('a subscriber is called at once, and then only when the value changes', async () => {
    const t = new ListSystem();
    const list = t.spawn();
    const watch = record(live(list).startingWith('p'));
    expect(watch.statuses()).toEqual(['pending']);
    for (const item of ['pen', 'ink', 'pad']) {
      await t.advance(100);
      list.tell.add(item);
    }
    await t.advance(100);
    expect(watch.states.map(({ value }) => value)).toEqual([undefined, [], ['pen'], ['pen', 'pad']]);
  });

  test('all watchers share one evaluation for each 50 ms, and an unwatched view is not computed', async () => {
    const t = new ListSystem();
    const list = t.spawn();
    const watches = Array.from({ length: 20 }, () => record(live(list).items()));
    for (let ms = 0; ms < 2_000; ms += 5) {
      if (ms === 1_000) t.evaluations = 0;
      list.tell.add('pen');
      await t.advance(5);
    }
    // The check for mutations adds one call.
    expect(t.evaluations).toBe(21);
    await t.advance(50);
    for (const watch of watches) expect(watch.last()?.value).toHaveLength(400);
    for (const watch of watches) watch.unsubscribe();
    await t.advance();
    t.evaluations = 0;
    list.tell.add('ink');
    await t.advance(100);
    expect(t.evaluations).toBe(0);
  });

  test('a slow loop skips to the newest value, and break ends its watch', async () => {
    const t = new ListSystem();
    const list = t.spawn({ viewStreamsMax: 1 });
    const lengths: number[] = [];
    const loop = (async () => {
      for await (const items of live(list).items()) {
        if (lengths.push(items.length) === 2) break;
        await t.sleep(1_000);
      }
    })();
    for (let count = 0; count < 5; count += 1) {
      await t.advance(100);
      list.tell.add('pen');
    }
    await t.value(loop);
    expect(lengths).toEqual([0, 5]);
    const next = record(live(list).items());
    await t.advance(100);
    expect(next.last()?.status).toBe('live');
  });

  test('a watch is stale during a restart, and reconnects by itself', async () => {
    const t = new ListSystem();
    const list = t.spawn({ supervise: restart() });
    list.tell.add('pen');
    await t.advance();
    const watch = record(live(list).items());
    await t.advance(100);
    list.tell.crash();
    await t.advance(5_000);
    expect(watch.states.slice(1)).toEqual([
      { status: 'live', value: ['pen'] },
      { status: 'stale', value: ['pen'] },
      { status: 'live', value: [] },
    ]);
  });

  test('a watch fails with its last value when the system stops or its signal aborts', async () => {
    const t = new ListSystem();
    const list = t.spawn();
    const controller = new AbortController();
    const aborted = record(live(list, { signal: controller.signal }).items());
    const stopped = record(live(list).items());
    await t.advance();
    controller.abort('enough');
    await t.advance();
    expect(aborted.last()).toEqual({ status: 'failed', value: [], error: 'enough' });
    await t.value(t.system.stop());
    await t.advance();
    expect(stopped.last()).toMatchObject({
      status: 'failed',
      value: [],
      error: { code: 'ACTOR_TERMINATED' },
    });
  });

  test('a subscriber that throws affects no other, and subscribing again at once keeps the watch', async () => {
    const t = new ListSystem();
    const items = live(t.spawn()).items();
    const unsubscribe = items.subscribe(() => {
      throw new Error('broken');
    });
    const first = record(items);
    await t.advance();
    unsubscribe();
    first.unsubscribe();
    const second = record(items);
    await t.advance();
    expect([first.statuses(), second.statuses()]).toEqual([['pending', 'live'], ['live']]);
    second.unsubscribe();
    await t.advance();
    expect(items.current.status).toBe('pending');
    const third = record(items);
    await t.advance();
    expect(third.last()).toEqual({ status: 'live', value: [] });
  });

  test('watches beyond viewStreamsMax wait for a free place, while reads succeed', async () => {
    const t = new ListSystem();
    const list = t.spawn({ viewStreamsMax: 1 });
    await t.advance();
    const [first, second] = [record(live(list).items()), record(live(list).items())];
    await t.advance(1_000);
    expect(second.statuses()).toEqual(['pending']);
    expect(await t.error(list.stream.items().next())).toMatchObject({
      code: 'ACTOR_STREAMS_FULL',
      message: expect.stringContaining('raise viewStreamsMax'),
    });
    expect(await t.value(live(list).items().get())).toEqual([]);
    first.unsubscribe();
    await t.advance(2_000);
    expect(second.last()?.status).toBe('live');
  });
});

describe("an actor's watch of another actor", () => {
  const Mirror = protocol('mirror', { follow: ask(), stop: tell(), relay: stream<void, string[]>() });
  const start = () => {
    const t = new ListSystem();
    const list = t.spawn({ viewStreamsMax: 1 });
    const mirror = t.system.spawn(
      actor(Mirror, {
        on: {
          follow: async () =>
            void (
              await t.sleep(1),
              live(list)
                .items()
                .subscribe(() => {})
            ),
          stop: (ctx) => ctx.stop(),
          async *relay() {
            yield* live(list).items();
          },
        },
      }),
    );
    const isWatched = async (): Promise<boolean> => {
      await t.advance(100);
      const items = list.stream.items();
      const outcome = await t.outcome(items.next());
      await items.return?.();
      return 'error' in outcome;
    };
    return { t, mirror, isWatched };
  };

  test('it outlives its handler, and ends when the watching actor stops', async () => {
    const { t, mirror, isWatched } = start();
    await t.value(mirror.ask.follow());
    expect(await isWatched()).toBe(true);
    mirror.tell.stop();
    expect(await isWatched()).toBe(false);
  });

  test('in a stream handler, it ends with the stream', async () => {
    const { t, mirror, isWatched } = start();
    const relayed = mirror.stream.relay();
    await t.value(relayed.next());
    expect(await isWatched()).toBe(true);
    await relayed.return?.();
    expect(await isWatched()).toBe(false);
  });
});

describe('a userView', () => {
  test('each user sees their own value, and a refusal ends only their watch', async () => {
    const t = new ListSystem();
    const list = t.spawn();
    const [ada, bob] = ['ada', 'bob'].map((subject) => record(live(withHeaders(list, { subject })).mine()));
    for (const item of ['ada 1', 'bob 1']) list.tell.add(item);
    await t.advance(100);
    for (const item of ['ada 2', 'bob 2', 'ban bob']) list.tell.add(item);
    await t.advance(100);
    expect(ada?.last()).toEqual({ status: 'live', value: ['ada 1', 'ada 2'] });
    expect(bob?.last()).toMatchObject({
      status: 'failed',
      value: ['bob 1'],
      error: { refusal: { name: 'banned' } },
    });
  });

  test('a read without a subject is rejected', async () => {
    const t = new ListSystem();
    expect(await t.error(live(t.spawn()).mine().get())).toMatchObject({
      code: 'ACTOR_PAYLOAD_INVALID',
      message: expect.stringContaining('withHeaders(ref, { subject })'),
    });
  });

  test('a shared view does not receive the subject', async () => {
    const t = new TestSystem();
    const Keys = protocol('keys', { keys: view<void, string[]>() });
    const keys = t.system.spawn(actor(Keys, { views: { keys: (ctx) => Object.keys(ctx) }, on: {} }));
    const read = live(withHeaders(keys, { subject: 'ada' }))
      .keys()
      .get();
    expect(await t.value(read)).toEqual(['state', 'local', 'entityId']);
  });
});

describe('the position of a view', () => {
  test('it includes the latest change at once, and its life ends with the stream', async () => {
    const t = new ListSystem();
    const list = t.spawn();
    const reader = new ViewReader(list, List.methods.get('items')!, undefined);
    const controller = new AbortController();
    const seen: ViewPosition[] = [];
    void reader.watch(controller.signal, { onValue: (position) => seen.push(position), onStale() {} });
    await t.advance(100);
    for (const item of ['pen', 'ink']) {
      list.tell.add(item);
      await t.advance(1);
    }
    expect(reader.source.value).toEqual(['pen']);
    const position = await t.value(reader.position());
    await t.advance();
    expect([seen.at(-1), reader.source.value]).toEqual([position, ['pen', 'ink']]);
    controller.abort();
    expect(await t.value(reader.position())).toEqual({ life: '', seq: 0 });
  });
});
