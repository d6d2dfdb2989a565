// Tests that a deletion removes everything or fails, whichever way it is requested.

import {
  ActorError,
  ask,
  durable,
  memoryStateStore,
  message,
  protocol,
  reliable,
  type StateStore,
} from '@actor/core';
import { describe, expect, test } from 'vitest';
import { type EntityDeletion, replicatedState } from '../../src/index.ts';
import { World } from '../world.ts';
import { Box, type Context, Log, open } from './harness.ts';

type Opened = Awaited<ReturnType<typeof open>>;

const allItems = { from: Uint8Array.of(0), to: new Uint8Array(20).fill(0xff) };
async function countSecrets({ store, settle }: Opened): Promise<number> {
  const { items } = await settle(store.items!.range(allItems, { limit: 2_000, maxBytes: 1_000_000 }));
  return items.filter(({ value }) => Buffer.from(value).includes('secret')).length;
}

const askWithKey = (box: Opened, body: number, key: string) =>
  reliable(box.boxes.get('x')).ask.act(body, { key });
const tellSecret = (ctx: Context) => ((ctx.state.n += 1), 'secret');

const ways: [string, (box: Opened) => Promise<unknown>][] = [
  ['delete(id)', (box) => box.settle(box.boxes.delete('x'))],
  ['a handler', (box) => box.act((ctx) => ctx.delete())],
  ['expiry', (box) => box.act((ctx) => ctx.deleteAfter(60_000)).then(() => box.simulation.advance(90_000))],
];

describe.each(ways)('a deletion by %s', (_way, remove) => {
  test.each([1, 900])('erases %i stored replies, and still rejects their repeats', async (count) => {
    const box = await open();
    const body = box.register(tellSecret);
    await box.all(...Array.from({ length: count }, (_, at) => askWithKey(box, body, `key-${at}`)));
    expect(await countSecrets(box)).toBe(count);
    await remove(box);
    expect(await countSecrets(box)).toBe(0);
    await box.simulation.advance(1_200_000);
    expect(await box.all(askWithKey(box, body, 'key-0'))).toMatchObject([{ code: 'ACTOR_REPLY_EXPIRED' }]);
    expect(await box.settle(box.boxes.exists('x'))).toBe(false);
  });

  test("sends the hook's messages, with the entity's last state and items", async () => {
    async function beforeDelete({ id, readState, getItem, send }: EntityDeletion): Promise<void> {
      const { n } = readState() as { n: number };
      if (id === 'x') send(Box, 'heir', message('add', n + Number(await getItem(Log, 'bonus'))));
    }
    const box = await open({ options: { hooks: { beforeDelete } } });
    await box.act((ctx) => ((ctx.state.n = 5), ctx.collection(Log).put('bonus', 10)));
    await remove(box);
    await box.settle(box.boxes.delete('x'));
    expect((await box.stored('heir')).n).toBe(15);
  });
});

test('the deletion of a passivated entity succeeds although a call times out behind it', async () => {
  const beforeDelete = ({ id }: EntityDeletion): Promise<void> =>
    expect(box.boxes.get(id).ask.act(0, { timeoutMs: 1_000 })).rejects.toThrow(ActorError);
  const box: Opened = await open({ options: { hooks: { beforeDelete }, passivateAfterMs: 10_000 } });
  await box.act((ctx) => (ctx.state.n = 5));
  await box.simulation.advance(60_000);
  await box.settle(box.boxes.delete('x'));
  expect(await box.settle(box.boxes.exists('x'))).toBe(false);
});

test('the hook sees what the deleting handler has changed', async () => {
  const seen: unknown[] = [];
  const beforeDelete = async ({ readState, getItem }: EntityDeletion) =>
    void seen.push(readState(), await getItem(Log, 'last'));
  const { act } = await open({ options: { hooks: { beforeDelete } } });
  await act((ctx) => ((ctx.state.n = 7), ctx.collection(Log).put('last', 'word'), ctx.delete()));
  expect(seen).toEqual([{ n: 7, list: [] }, 'word']);
});

test('an entity stays if its hook rejects', async () => {
  const box = await open({
    options: { hooks: { beforeDelete: () => Promise.reject(new Error('not now')) } },
  });
  await box.act((ctx) => (ctx.state.n = 1));
  await expect(box.settle(box.boxes.delete('x'))).rejects.toThrow('not now');
  expect((await box.stored()).n).toBe(1);
});

test.each([1, 900])('the deleting call keeps its own reply beside %i erased ones', async (count) => {
  const box = await open();
  const body = box.register(tellSecret);
  await box.all(...Array.from({ length: count }, (_, at) => askWithKey(box, body, `key-${at}`)));
  const close = box.register((ctx) => (ctx.delete(), 'receipt'));
  for (const _attempt of [1, 2]) expect(await box.settle(askWithKey(box, close, 'close'))).toBe('receipt');
  expect(await countSecrets(box)).toBe(0);
});

/** Returns a store that rejects the saves for which `fails` returns an error code. */
function failingStore(fails: (options: { changes?: object } | undefined) => string | undefined): StateStore {
  const store = memoryStateStore()();
  const save = store.save.bind(store) as (...all: unknown[]) => Promise<void>;
  store.save = async (...all: unknown[]) => {
    const code = fails(
      all.find((one) => typeof one === 'object' && one !== null && 'changes' in one) as never,
    );
    if (code !== undefined) throw new ActorError(code as never, 'rejected', { outcome: 'none' });
    return save(...all);
  };
  return store;
}

test('the next load erases the replies that an interrupted deletion has left', async () => {
  let writesLeft = Infinity;
  const box = await open({ store: failingStore(() => (writesLeft-- > 0 ? undefined : 'ACTOR_STORAGE_IO')) });
  const body = box.register(tellSecret);
  await box.all(...Array.from({ length: 900 }, (_, at) => askWithKey(box, body, `key-${at}`)));
  writesLeft = 1;
  await box.all(box.boxes.delete('x'));
  expect(await countSecrets(box)).toBe(500);
  writesLeft = Infinity;
  await box.simulation.advance(30_000);
  expect(await countSecrets(box)).toBe(0);
});

test.each([0, 20_000])(
  'delete(id) fails while replies remain, %i ms after the last call, and a repeat erases them',
  async (idleMs) => {
    let writesLeft = Infinity;
    const box = await open({
      store: failingStore(() => (writesLeft-- > 0 ? undefined : 'ACTOR_STORAGE_IO')),
    });
    const body = box.register(tellSecret);
    await box.all(...Array.from({ length: 500 }, (_, at) => askWithKey(box, body, `key-${at}`)));
    await box.simulation.advance(idleMs);
    writesLeft = 1;
    expect(await box.all(box.boxes.delete('x'))).toMatchObject([{ retryable: true, outcome: 'unknown' }]);
    writesLeft = Infinity;
    expect(await box.act((ctx) => ctx.state.n)).toBe(0);
    await box.settle(box.boxes.delete('x'));
    expect(await countSecrets(box)).toBe(0);
  },
);

const starts: [string, (box: Opened) => unknown][] = [
  ['delete(id)', (box) => box.boxes.delete('x').catch(() => {})],
  ['a handler', (box) => box.call((ctx) => ctx.delete()).catch(() => {})],
  ['expiry', () => {}],
];

test.each(starts)(
  'after a crash, a deletion by %s erases the remaining replies by itself',
  async (way, start) => {
    let writesLeft = Infinity;
    const store = failingStore(() => (writesLeft-- > 0 ? undefined : 'ACTOR_STORAGE_IO'));
    // `open` ties these methods to the clock of its node.
    const unwrapped = Object.fromEntries(
      (['save', 'append', 'delete'] as const).map((name) => [name, store[name].bind(store)]),
    );
    const box = await open({ store });
    const body = box.register(tellSecret);
    await box.all(...Array.from({ length: 500 }, (_, at) => askWithKey(box, body, `key-${at}`)));
    if (way === 'expiry') await box.act((ctx) => ctx.deleteAfter(1_000));
    writesLeft = 1;
    start(box);
    await box.simulation.advance(3_000);
    expect(await countSecrets(box)).toBe(100);
    box.simulation.kill('a');
    writesLeft = Infinity;
    const restarted = await open({ store: Object.assign(store, unwrapped) });
    await restarted.simulation.advance(60_000);
    expect(await countSecrets(restarted)).toBe(0);
    expect(await restarted.settle(restarted.boxes.expiresAt('x'))).toBeUndefined();
    await restarted.act((ctx) => (ctx.state.n = 3));
    expect((await restarted.stored()).n).toBe(3);
  },
);

test('a deletion fails if a full store rejects the request to remove the items', async () => {
  let isFull = false;
  const store = failingStore((options) => (isFull && options?.changes ? 'ACTOR_STORAGE_FULL' : undefined));
  const box = await open({ store });
  await box.act((ctx) => ctx.collection(Log).append('secret'));
  isFull = true;
  expect(await box.all(box.boxes.delete('x'))).toMatchObject([{ code: 'ACTOR_STORAGE_FULL' }]);
  expect(await box.items()).toEqual(['secret']);
  isFull = false;
  await box.settle(box.boxes.delete('x'));
  await box.simulation.advance(30_000);
  expect(await countSecrets(box)).toBe(0);
});

test('no function of the application can prevent a deletion or an expiry', async () => {
  let isBroken = false;
  function unlessBroken<T>(value: T): T {
    if (isBroken) throw new Error('broken');
    return value;
  }
  const box = await open({
    definition: {
      state: () => unlessBroken({ n: 0, list: [] }),
      local: () => unlessBroken({}),
      apply: (state, n) => void (state.n += unlessBroken(n)),
      onStart: () => unlessBroken(undefined),
    },
    options: { index: { fields: ({ n }) => unlessBroken({ n }) } },
  });
  await box.act((ctx) => ctx.record(1), 'deleted');
  await box.act((ctx) => (ctx.record(1), ctx.deleteAfter(60_000)), 'expired');
  await box.simulation.advance(20_000);
  isBroken = true;
  await box.settle(box.boxes.delete('deleted'));
  await box.simulation.advance(90_000);
  expect(await box.all(box.boxes.exists('deleted'), box.boxes.exists('expired'))).toEqual([false, false]);
});

test.each([0, 1_000])(
  'an entity is deleted while its onStart hangs, %i ms after an earlier message',
  async (ms) => {
    const onStart = async (ctx: Context) => void (ctx.state.n > 0 && (await new Promise(() => {})));
    const box = await open({ definition: { onStart } });
    await box.act((ctx) => (ctx.state.n = 5));
    await box.simulation.advance(20_000);
    const earlier = box.call((ctx) => (ctx.state.n += 1)).catch((error: unknown) => error);
    if (ms > 0) await box.simulation.advance(ms);
    await box.settle(box.boxes.delete('x'));
    expect(await earlier).toMatchObject({ outcome: 'none', message: expect.stringContaining('deleted') });
    expect(await box.settle(box.boxes.exists('x'))).toBe(false);
  },
);

test('a deletion waits for the messages before it if onStart is only slow', async () => {
  const box: Opened = await open({ definition: { onStart: async () => box.pause(1_000) } });
  expect(
    await box.all(
      box.call((ctx) => (ctx.state.n += 1)),
      box.boxes.delete('x'),
    ),
  ).toEqual([1, undefined]);
  expect(await box.settle(box.boxes.exists('x'))).toBe(false);
});

test('a store without an index erases many replies too', async () => {
  const box = await open({
    store: Object.defineProperty(memoryStateStore()(), 'index', { value: undefined }),
  });
  const body = box.register(tellSecret);
  await box.all(...Array.from({ length: 500 }, (_, at) => askWithKey(box, body, `key-${at}`)));
  await box.settle(box.boxes.delete('x'));
  expect(await countSecrets(box)).toBe(0);
  await box.act((ctx) => (ctx.state.n = 3));
  expect((await box.stored()).n).toBe(3);
});

test('an entity with many stored replies is deleted although the log entries are small', async () => {
  const world = new World();
  const { simulation } = world;
  const cluster = await world.start('a', { ...world.withRaft('a'), joinAddresses: [] });
  const till = durable(protocol('till', { pay: ask<void, number>() }), {
    state: () => ({ n: 0 }),
    on: { pay: (ctx) => (ctx.state.n += 1) },
  });
  const tills = cluster.entities(till, { store: replicatedState(), shards: 1 });
  const pay = (key: number) => reliable(tills.get('x')).ask.pay(undefined, { key: `${key}` });
  for (let from = 0; from < 420; from += 20)
    await simulation.settle(Promise.all(Array.from({ length: 20 }, (_, at) => pay(from + at))));
  await simulation.settle(tills.delete('x'));
  await expect(simulation.settle(pay(419))).rejects.toMatchObject({ code: 'ACTOR_REPLY_EXPIRED' });
});
