// Tests that a handler which has changed nothing has no effect, and what a real rollback does to `ctx.local`.

import { FeedSource, reliable } from '@actor/core';
import { expect, test } from 'vitest';
import { type Context, decline, openPurse, Purse, type PurseState } from './purses.ts';

const declineAfterReading = (ctx: Context): unknown => ctx.state.balance > 0 && decline();
const debitAndDecline = (ctx: Context): never => {
  ctx.state.balance -= 30;
  return decline();
};

test.each<[string, (ctx: Context) => unknown]>([
  ['has changed nothing', declineAfterReading],
  ['has changed the state', debitAndDecline],
])('an index in ctx.local reaches the state after the refusal of a handler that %s', async (_, handler) => {
  const { act, receive, simulation } = await openPurse({ local: () => ({ line: undefined }) });
  const add = (ctx: Context): Promise<void> => {
    const local = ctx.local as { line?: PurseState['lines'][0] };
    (local.line ??= ctx.state.lines[0]).count += 1;
    return ctx.save();
  };
  await act(add);
  await receive(handler);
  await act(add);
  await simulation.advance(30_000);
  expect(await act((ctx) => ctx.state)).toEqual({ balance: 100, lines: [{ count: 2 }] });
});

test('a rollback does not restart an entity whose ctx.local holds only feeds and primitives', async () => {
  let starts = 0;
  const { act, receive } = await openPurse({
    local: () => ({ feed: new FeedSource(), start: (starts += 1) }),
  });
  await receive(debitAndDecline);
  expect([await act((ctx) => ctx.state.balance), starts]).toEqual([100, 1]);
});

test('a refusal that has changed nothing keeps the timers and the unsaved changes of onStart', async () => {
  let starts = 0;
  const onStart = (ctx: Context): void => void (ctx.state.balance += starts += 1);
  const { simulation, act, receive, rings } = await openPurse({ onStart });
  await act((ctx) => void ctx.after(1_000, () => void rings.push('closed')));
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

test('a refusal that has changed nothing keeps the unsaved keys of reliable messages', async () => {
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
  await act((ctx) => ctx.save());
  expect(starts).toBe(1);
  expect([await storedBalance(), rings]).toEqual([100, []]);
});

test('an outbox message that changes nothing is handled once, and leaves no record of its receiver', async () => {
  const { simulation, store, receive, rings } = await openPurse();
  await receive((ctx) => rings.push(`read ${ctx.state.balance}`));
  await simulation.advance(30_000);
  expect([rings, (await store.read?.('purse/ada'))?.value]).toEqual([['read 100'], undefined]);
  await receive((ctx) => (ctx.state.balance += 1));
  expect((await store.read?.('purse/ada'))?.value).toBeDefined();
});
