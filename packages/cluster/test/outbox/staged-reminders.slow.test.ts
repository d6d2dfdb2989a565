// Tests that the reminders of a handler are stored or discarded with its other changes.

import { message } from '@actor/core';
import { expect, test } from 'vitest';
import { type Context, decline, openPurse, Purse } from './purses.ts';

const remind = (ctx: Context, name: string): void =>
  ctx.remind(name, { afterMs: 5_000 }, message('ring', name));

function replaceReminder(ctx: Context): void {
  ctx.forget('old');
  remind(ctx, 'new');
}

const creditOne = (ctx: Context): number => (ctx.state.balance += 1);

test.each<[string, () => unknown, string]>([
  ['returns stores', () => {}, 'new'],
  ['refuses discards', decline, 'old'],
])('the handler of an outbox message that %s its reminder changes', async (_, end, fired) => {
  const { simulation, act, receive, rings } = await openPurse();
  await act((ctx) => remind(ctx, 'old'));
  await receive((ctx) => {
    replaceReminder(ctx);
    end();
  });
  await act(creditOne);
  await simulation.advance(30_000);
  expect(rings).toEqual([fired]);
});

test('a rollback discards the outbox message and the reminder changes of a handler', async () => {
  const { simulation, act, rings } = await openPurse();
  await act((ctx) => remind(ctx, 'old'));
  await act((ctx) => {
    ctx.state.balance -= 30;
    ctx.outbox(Purse, 'bob').tell.ring('credit');
    replaceReminder(ctx);
    decline();
  });
  await act(creditOne);
  await simulation.advance(30_000);
  expect(rings).toEqual(['old']);
});

test('a reminder is not stored if the write fails', async () => {
  const { simulation, act, faults, rings } = await openPurse();
  faults.isAway = true;
  const result = await act((ctx) => {
    ctx.outbox(Purse, 'bob').tell.ring('credit');
    remind(ctx, 'new');
  });
  faults.isAway = false;
  await act(creditOne);
  await simulation.advance(30_000);
  expect([result, rings]).toEqual(['ACTOR_STORAGE_UNAVAILABLE', []]);
});

test('a reminder is stored together with a recorded event', async () => {
  const { simulation, act, receive, rings, store } = await openPurse({ apply() {} });
  await act((ctx) => ctx.record('opened'));
  await receive((ctx) => {
    remind(ctx, 'new');
    ctx.record('paid');
  });
  expect((await store.read?.('purse/ada'))?.events).toHaveLength(1);
  await simulation.advance(30_000);
  expect(rings).toEqual(['new']);
});

test('a handler lists the reminders that were stored before it started, and an invalid reminder is rejected at once', async () => {
  const { act, receive } = await openPurse();
  await act((ctx) => remind(ctx, 'old'));
  let seen: unknown;
  await receive(async (ctx) => {
    replaceReminder(ctx);
    try {
      ctx.remind('bad', { cron: 'never' }, message('ring', ''));
    } catch (error) {
      seen = { error, reminders: await ctx.reminders() };
    }
  });
  expect(seen).toMatchObject({ error: { code: 'ACTOR_CONFIG_INVALID' }, reminders: [{ name: 'old' }] });
});

test('a remaining branch of a refused handler cannot set a reminder', async () => {
  const { simulation, receive, pause, rings } = await openPurse();
  let late: Promise<void> | undefined;
  await receive((ctx) => {
    late = pause(50).then(() => remind(ctx, 'late'));
    return Promise.all([late, pause(10).then(decline)]);
  });
  await simulation.advance(30_000);
  expect(rings).toEqual([]);
  await expect(late).rejects.toThrow('The handler has ended');
});
