// Tests the warning for a reliable message or a reminder whose change is confirmed, but not saved.

import { message, reliable } from '@actor/core';
import { describe, expect, test } from 'vitest';
import { type Context, openPurse } from './purses.ts';

describe.each(['a reliable message', 'a reminder'])('%s', (way) => {
  async function open() {
    const purse = await openPurse();
    const { simulation, purses, script } = purse;
    const send = async (handler: (ctx: Context) => unknown): Promise<void> => {
      script.receive = handler;
      await simulation.settle(
        way === 'a reminder'
          ? purses.remind('ada', 'due', { afterMs: 10 }, message('receive'))
          : reliable(purses.get('ada')).tell.receive(),
      );
      await simulation.advance(200);
    };
    return { ...purse, send };
  }
  const read = (ctx: Context): number => ctx.state.balance;
  const debit = (ctx: Context): number => (ctx.state.balance -= 30);

  test('that changes the state without saving causes one warning at once', async () => {
    const { send, storedBalance, warnings } = await open();
    await send(debit);
    expect(warnings()).toEqual([expect.stringContaining('confirmed without a save')]);
    await send(debit);
    expect([await storedBalance(), warnings().length]).toEqual([100, 1]);
  });

  test('that is not the first of its activation causes the warning when the change is lost', async () => {
    const { send, storedBalance, warnings } = await open();
    await send(read);
    await send(debit);
    expect([await storedBalance(), warnings().length]).toEqual([100, 1]);
  });

  test('causes no warning if it changes nothing, or if its change is saved', async () => {
    const { send, act, storedBalance, warnings } = await open();
    await send(read);
    await send((ctx) => debit(ctx) > 0 && ctx.save());
    await send(debit);
    await act((ctx) => ctx.save());
    expect([await storedBalance(), warnings()]).toEqual([40, []]);
  });
});
