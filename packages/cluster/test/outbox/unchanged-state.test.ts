// Tests that a handler which has changed nothing has no effect.

import { message, reliable } from '@actor/core';
import { expect, test } from 'vitest';
import { type Context, decline, openPurse, Purse } from './purses.ts';

const declineAfterReading = (ctx: Context): unknown => ctx.state.balance > 0 && decline();

test('a refusal that has changed nothing keeps the timers and the changes of onStart', async () => {
  let starts = 0;
  const onStart = (ctx: Context): void => void (ctx.state.balance += starts += 1);
  const { simulation, act, receive, rings } = await openPurse({ onStart });
  await act((ctx) => void ctx.after(1_000, message('ring', 'closed')));
  await receive(declineAfterReading);
  await simulation.advance(1_000);
  expect([rings, starts, await act((ctx) => ctx.state.balance)]).toEqual([['closed'], 1, 101]);
});

test('a refusal that has changed nothing keeps an initial state that differs on each start', async () => {
  let states = 0;
  const { act, receive } = await openPurse({ state: () => ({ balance: (states += 1) }) });
  const before = await act((ctx) => ctx.state.balance);
  await receive(declineAfterReading);
  expect(await act((ctx) => ctx.state.balance)).toBe(before);
});

test('a refusal that has changed nothing keeps the keys of reliable messages', async () => {
  const { simulation, purses, receive, rings } = await openPurse();
  const ring = (): Promise<void> =>
    simulation.settle(reliable(purses.get('ada')).tell.ring('once', { key: '7' }));
  await ring();
  await receive(decline);
  await ring();
  expect(rings).toEqual(['once']);
});

test('a handler that has only staged a message loses it without a restart', async () => {
  let starts = 0;
  const { act, rings, storedBalance } = await openPurse({ onStart: () => void (starts += 1) });
  await act((ctx) => {
    ctx.outbox(Purse, 'ada').tell.ring('staged');
    decline();
  });
  await act((ctx) => (ctx.state.balance += 1));
  expect(starts).toBe(1);
  expect([await storedBalance(), rings]).toEqual([101, []]);
});

test('an outbox message that changes nothing is handled once, and leaves no record of its receiver', async () => {
  const { simulation, store, receive, rings } = await openPurse();
  await receive((ctx) => rings.push(`read ${ctx.state.balance}`));
  await simulation.advance(30_000);
  expect([rings, (await store.read?.('purse/ada'))?.value]).toEqual([['read 100'], undefined]);
  await receive((ctx) => (ctx.state.balance += 1));
  expect((await store.read?.('purse/ada'))?.value).toBeDefined();
});
