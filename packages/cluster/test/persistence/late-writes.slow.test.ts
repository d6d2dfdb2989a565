// Tests that a write which has timed out can't change an entity after its next load in the same epoch.

import { ActorError, live, memoryStateStore, message, silentLogger } from '@actor/core';
import { memoryStorage, raft } from '@actor/raft';
import { describe, expect, test, vi } from 'vitest';
import { OpenWrites } from '../../src/entity-engine/persistence/open-writes.ts';
import { type Context, Log, open, type Setup, type State } from '../durable/harness.ts';

async function openWithLateWrites({ definition, options }: Setup = {}) {
  const store = memoryStateStore()();
  const faults = { holdsNext: undefined as string | undefined, beforeWrite: (): unknown => undefined };
  let held: () => Promise<void>;
  const delay =
    <A extends [string, ...unknown[]]>(write: (...all: A) => Promise<void>) =>
    async (...all: A) => {
      await faults.beforeWrite();
      if (faults.holdsNext !== all[0]) return write(...all);
      [faults.holdsNext, held] = [undefined, () => write(...all)];
      return new Promise<void>(() => {});
    };
  store.save = delay(store.save.bind(store));
  store.append = delay(store.append.bind(store));
  store.delete = delay(store.delete.bind(store));
  store.index.putTimes = delay(store.index.putTimes.bind(store.index));
  const index = { fields: ({ n }: State) => ({ n }), lists: [['n']] } as const;
  const node = await open({
    ...(definition && { definition }),
    store,
    config: { consensus: raft({ storage: memoryStorage() }) },
    options: { shards: 1, index, ...options },
  });
  return {
    ...node,
    faults,
    read: () => node.act((ctx) => ctx.state.n),
    arrive: () => held().catch(() => {}),
    timeOut: async (call: () => Promise<unknown>): Promise<void> => {
      faults.holdsNext = 'box/x';
      expect(await node.all(call())).toMatchObject([{ outcome: 'unknown' }]);
    },
  };
}

const apply = (state: State, n: number): void => void (state.n += n);

describe.each([
  ['snapshots', {}, (ctx: Context) => apply(ctx.state, 1)],
  ['events', { apply }, (ctx: Context) => ctx.record(1)],
])('with %s', (_, definition, add) => {
  async function afterTimeout(late = add) {
    const node = await openWithLateWrites({ definition });
    await node.act((ctx) => (add(ctx), ctx.collection(Log).append('item')));
    await node.act(add);
    const epoch: unknown = await node.act((ctx) => ctx.epoch);
    await node.timeOut(() => node.call(late));
    return { ...node, epoch };
  }

  test.each([
    ['change', add],
    ['deletion', (ctx: Context) => ctx.delete()],
    ['deadline', (ctx: Context) => ctx.deleteAfter(1_000)],
  ])('a load fences a late %s, and keeps the epoch, the items and the index row', async (__, late) => {
    const { read, arrive, stored, act, epoch, items, boxes, settle } = await afterTimeout(late);
    expect(await read()).toBe(2);
    await arrive();
    expect(await settle(boxes.count({ where: { n: 2 } }))).toBe(1);
    expect([(await stored()).n, await items(), await act((ctx) => ctx.epoch)]).toEqual([2, ['item'], epoch]);
  });

  test('a load sees a write that arrives just before its fence', async () => {
    const { read, arrive, faults } = await afterTimeout();
    faults.beforeWrite = arrive;
    expect(await read()).toBe(3);
  });

  test('a call has no effect while the fence fails', async () => {
    const { read, faults } = await afterTimeout();
    faults.beforeWrite = () => Promise.reject(new Error('ECONNRESET'));
    await expect(read()).rejects.toMatchObject({ code: 'ACTOR_STORAGE_UNAVAILABLE', outcome: 'none' });
    faults.beforeWrite = () => {};
    expect(await read()).toBe(2);
  });

  test('a new epoch fences the write if the store is full', async () => {
    const { read, arrive, stored, faults } = await afterTimeout();
    faults.beforeWrite = () => Promise.reject(new ActorError('ACTOR_STORAGE_FULL', 'full'));
    expect(await read()).toBe(2);
    await arrive();
    expect((await stored()).n).toBe(2);
  });
});

test("an entity whose first write is fenced doesn't count as deleted", async () => {
  let starts = 0;
  const onStart = (ctx: Context): void => void (ctx.state.n ||= starts += 1);
  const { all, call, faults, boxes, settle, arrive, stored } = await openWithLateWrites({
    definition: { onStart },
  });
  faults.holdsNext = 'box/x';
  await all(call(() => {}));
  expect(await settle(live(boxes.get('x')).n().get())).toBe(2);
  await arrive();
  expect((await stored()).n).toBe(2);
});

test.each([1_000, 600_000])(
  'a late reminder stays cancelled, with passivateAfterMs: %i',
  async (passivateAfterMs) => {
    const { read, timeOut, boxes, settle, arrive, stored, simulation } = await openWithLateWrites({
      options: { passivateAfterMs },
    });
    await read();
    await timeOut(() => boxes.remind('x', 'add', { afterMs: 20_000 }, message('add', 1)));
    await simulation.advance(10_000);
    await settle(boxes.forget('x', 'add'));
    await arrive();
    expect([await settle(boxes.reminders('x')), (await stored()).n]).toEqual([[], 0]);
  },
);

test("a late write to a shard's list is fenced in the same epoch", async () => {
  const { act, faults, arrive, store } = await openWithLateWrites({ options: { remember: true } });
  const epoch: unknown = await act((ctx) => ctx.epoch);
  faults.holdsNext = 'box:0';
  expect(await act((ctx) => ctx.epoch, 'other')).toBe(epoch);
  const list = await store.read?.('box:0');
  await arrive();
  expect(await store.read?.('box:0')).toEqual(list);
  expect(Buffer.from(list?.value ?? []).includes('x')).toBe(true);
});

test('writes that are too many to track need a higher epoch', () => {
  const warn = vi.fn();
  const writes = new OpenWrites({ ...silentLogger, warn });
  for (let at = 0; at <= 100_000; at += 1) {
    const write = { epoch: at === 5 ? 9 : 3, base: 0 };
    writes.start(`box/${at}`, write);
    writes.abandon(`box/${at}`, write);
  }
  expect([writes.untrackedEpoch, writes.find('box/5'), warn.mock.calls.length]).toEqual([9, undefined, 1]);
});
