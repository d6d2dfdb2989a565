// Tests handlers that end halfway through a change, because of a cancellation or another actor's refusal.

import { describe, expect, test } from 'vitest';
import { checkLimit, type Context, openPurse, Purse } from './purses.ts';

type Pause = (ms: number, signal: AbortSignal) => Promise<void>;
const creditOne = (ctx: Context): number => (ctx.state.balance += 1);

describe.each<[string, (ctx: Context, pause: Pause) => Promise<void>, string]>([
  ['is cancelled', (ctx, pause) => pause(5_000, ctx.signal), 'ACTOR_ASK_TIMEOUT'],
  ["passes on another actor's refusal", checkLimit, 'ACTOR_REFUSED'],
])('a handler that %s', (_, interrupt, code) => {
  const open = async (...options: Parameters<typeof openPurse>) => {
    const purse = await openPurse(...options);
    const debit = async (): Promise<void> => {
      let balance: number | undefined;
      const result = await purse.act(async (ctx) => {
        balance = ctx.state.balance -= 30;
        await interrupt(ctx, purse.pause);
      }, 300);
      expect([result, balance]).toEqual([code, expect.any(Number)]);
    };
    return { ...purse, debit };
  };

  test('is rolled back without a restart', async () => {
    let starts = 0;
    const { act, debit, storedBalance } = await open({ onStart: () => void (starts += 1) });
    await debit();
    await act(creditOne);
    expect([starts, await storedBalance()]).toEqual([1, 101]);
  });

  test('is rolled back to the state of a write that was in flight when its message arrived', async () => {
    const { simulation, purses, script, act, debit, faults, storedBalance } = await open();
    await act(creditOne);
    faults.delayMs = 100;
    faults.saves = 0;
    script.receive = creditOne;
    purses.get('ada').tell.receive();
    await simulation.runUntil(() => faults.saves === 1, { what: 'the write starts' });
    await debit();
    await act(creditOne);
    expect(await storedBalance()).toBe(103);
  });
});

test('a remaining branch of a handler that was cut short cannot send the credit for its lost debit', async () => {
  const { act, pause, rings, storedBalance } = await openPurse();
  let credit: Promise<void> | undefined;
  await act((ctx) => {
    ctx.state.balance -= 30;
    credit = pause(100).then(() => ctx.outbox(Purse, 'bob').tell.ring('credit'));
    return Promise.all([checkLimit(ctx), credit]);
  });
  expect([await storedBalance(), rings]).toEqual([100, []]);
  await expect(credit).rejects.toThrow('The handler has ended');
});
