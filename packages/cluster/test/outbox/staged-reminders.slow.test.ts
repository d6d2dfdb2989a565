// Tests that the reminders of an all-or-nothing handler are stored or discarded with its other changes.

import { memoryStateStore, message, type StateStore } from '@actor/core';
import { describe, expect, test } from 'vitest';
import { type Context, decline, openPurse, Purse } from './purses.ts';

const remind = (ctx: Context, name: string): Promise<void> =>
  ctx.remind(name, { afterMs: 5_000 }, message('ring', name));

async function replaceReminder(ctx: Context): Promise<void> {
  await ctx.forget('old');
  await remind(ctx, 'new');
}

function storeWithoutIndex(): StateStore {
  const store = memoryStateStore()();
  return {
    start: (...call) => store.start(...call),
    stop: () => store.stop(),
    load: (...call) => store.load(...call),
    save: (...call) => store.save(...call),
    append: (...call) => store.append(...call),
    delete: (...call) => store.delete(...call),
  } as StateStore;
}

describe.each([
  ['with an index', () => memoryStateStore()()],
  ['without an index', storeWithoutIndex],
])('in a store %s', (_, createStore) => {
  test.each<[string, () => unknown, string]>([
    ['returns stores', () => {}, 'new'],
    ['refuses discards', decline, 'old'],
  ])('the handler of an outbox message that %s its reminder changes', async (__, end, fired) => {
    const { simulation, act, receive, rings } = await openPurse({}, { store: createStore() });
    await act((ctx) => remind(ctx, 'old'));
    await receive((ctx) => replaceReminder(ctx).then(end));
    await act((ctx) => ctx.save());
    await simulation.advance(30_000);
    expect(rings).toEqual([fired]);
  });
});

test('a handler that has staged a message loses its later reminder changes in a rollback', async () => {
  const { simulation, act, rings } = await openPurse();
  await act((ctx) => remind(ctx, 'old'));
  await act(async (ctx) => {
    ctx.state.balance -= 30;
    ctx.outbox(Purse, 'bob').tell.ring('credit');
    await replaceReminder(ctx);
    decline();
  });
  await act((ctx) => ctx.save());
  await simulation.advance(30_000);
  expect(rings).toEqual(['old']);
});

test('staged reminders are not stored if the write fails', async () => {
  const { simulation, act, faults, rings } = await openPurse();
  faults.isAway = true;
  await act(async (ctx) => {
    ctx.outbox(Purse, 'bob').tell.ring('credit');
    await remind(ctx, 'new');
  });
  faults.isAway = false;
  await act((ctx) => ctx.save());
  await simulation.advance(30_000);
  expect(rings).toEqual([]);
});

test('a recorded event stores the staged reminders', async () => {
  const { simulation, receive, rings } = await openPurse({ apply() {} });
  await receive(async (ctx) => {
    await remind(ctx, 'new');
    await ctx.record('paid');
  });
  await simulation.advance(30_000);
  expect(rings).toEqual(['new']);
});

test('a handler sees its staged reminders, and an invalid one is rejected at once', async () => {
  const { act, receive } = await openPurse();
  await act((ctx) => remind(ctx, 'old'));
  let seen: unknown;
  await receive(async (ctx) => {
    await replaceReminder(ctx);
    const error = await ctx
      .remind('bad', { cron: 'never' }, message('ring', ''))
      .catch((why: unknown) => why);
    seen = { error, reminders: await ctx.reminders() };
  });
  expect(seen).toMatchObject({ error: { code: 'ACTOR_CONFIG_INVALID' }, reminders: [{ name: 'new' }] });
});

test('a remaining branch of a refused handler cannot set a reminder', async () => {
  const { simulation, receive, pause, rings } = await openPurse();
  await receive((ctx) => Promise.all([pause(50).then(() => remind(ctx, 'late')), pause(10).then(decline)]));
  await simulation.advance(30_000);
  expect(rings).toEqual([]);
});
