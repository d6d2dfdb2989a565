// Tests handlers that end halfway through a change, because of a cancellation, another actor's refusal or a rejected save.

import { actor, entity, resume } from '@actor/core';
import { describe, expect, test } from 'vitest';
import { checkLimit, type Context, decline, openPurse, Purse } from './purses.ts';

type Pause = (ms: number, signal: AbortSignal) => Promise<void>;
const save = (ctx: Context): Promise<void> => ctx.save();

describe.each<[string, (ctx: Context, pause: Pause) => Promise<void>]>([
  ['is cancelled', (ctx, pause) => pause(5_000, ctx.signal)],
  ["passes on another actor's refusal", checkLimit],
])('a handler that %s', (_, interrupt) => {
  const open = async (...options: Parameters<typeof openPurse>) => {
    const purse = await openPurse(...options);
    const debit = (): Promise<unknown> =>
      purse.act(async (ctx) => {
        ctx.state.balance -= 30;
        await interrupt(ctx, purse.pause);
      }, 300);
    return { ...purse, debit };
  };

  test.each([
    ['entity()', entity],
    ['actor()', actor],
  ])('is rolled back in an %s', async (__, define) => {
    const { act, debit, storedBalance, warnings } = await open({}, { define });
    await debit();
    await act(save);
    expect([await storedBalance(), warnings()]).toEqual([100, [expect.stringContaining('rolled back')]]);
  });

  test('is rolled back to the state of a write that was in flight', async () => {
    const { act, debit, faults, storedBalance } = await open();
    faults.delayMs = 1_000;
    await act((ctx) => {
      ctx.state.balance += 1;
      void ctx.save();
    });
    await debit();
    await act(save);
    expect(await storedBalance()).toBe(101);
  });

  test('causes no restart and no warning if it has only read the state', async () => {
    let starts = 0;
    const { act, pause, warnings } = await open({ onStart: () => void (starts += 1) });
    await act((ctx) => ctx.state.balance > 0 && interrupt(ctx, pause), 300);
    await act(save);
    expect([starts, warnings()]).toEqual([1, []]);
  });

  test('keeps the unsaved changes of earlier handlers if it has not used the state', async () => {
    const { act, pause } = await open();
    await act((ctx) => (ctx.state.balance += 1));
    await act((ctx) => interrupt(ctx, pause), 300);
    expect(await act((ctx) => ctx.state.balance)).toBe(101);
  });

  test('keeps the unsaved changes of earlier handlers, without a warning, if it has only read the state', async () => {
    const { act, pause, warnings } = await open();
    await act((ctx) => (ctx.state.balance += 1));
    await act((ctx) => ctx.state.balance > 0 && interrupt(ctx, pause), 300);
    expect([await act((ctx) => ctx.state.balance), warnings()]).toEqual([101, []]);
  });

  test('is rolled back if earlier handlers have only read the state', async () => {
    const { act, debit } = await open();
    await act((ctx) => ctx.state.balance);
    await debit();
    expect(await act((ctx) => ctx.state.balance)).toBe(100);
  });

  test.each([
    ['a small state', ''],
    ['a state that is too large to copy', 'x'.repeat(5_000)],
  ])('only causes a warning if earlier handlers have unsaved changes in %s', async (__, note) => {
    const { act, debit, warnings } = await open();
    await act((ctx) => void Object.assign(ctx.state, { balance: 101, note }));
    await debit();
    expect([await act((ctx) => ctx.state.balance), warnings()]).toEqual([
      71,
      [expect.stringContaining('are kept')],
    ]);
  });

  test.each<[string, Record<string, unknown>]>([
    ['onStop', { onStop: save }],
    ['a timer', { onStart: (ctx: Context) => void ctx.every(5_000, () => ctx.save()) }],
    ['background work', { onStart: (ctx: Context) => ctx.work(new Promise(() => {})) }],
    ['resume()', { supervise: resume() }],
  ])('only causes a warning in an entity with %s, which may rely on unsaved state', async (__, options) => {
    const { act, debit, warnings } = await open(options);
    await act((ctx) => (ctx.state.balance += 1));
    await debit();
    expect([await act((ctx) => ctx.state.balance), warnings()]).toEqual([
      71,
      [expect.stringContaining('are kept')],
    ]);
  });
});

test("a timer callback that passes on another actor's refusal is rolled back", async () => {
  const { simulation, act, storedBalance } = await openPurse();
  await act((ctx) => {
    ctx.after(10, async () => {
      ctx.state.balance -= 30;
      await checkLimit(ctx);
    });
  });
  await simulation.advance(100);
  await act(save);
  expect(await storedBalance()).toBe(100);
});

test('a remaining branch of a handler that was cut short cannot send the credit for its lost debit', async () => {
  const { act, pause, rings, storedBalance } = await openPurse();
  await act((ctx) => {
    ctx.state.balance -= 30;
    const credit = async (): Promise<void> => {
      await pause(100);
      ctx.outbox(Purse, 'bob').tell.ring('credit');
      await ctx.save();
    };
    return Promise.all([checkLimit(ctx), credit()]);
  });
  expect([await storedBalance(), rings]).toEqual([100, []]);
});

test("a handler's own refusal is not rolled back", async () => {
  const { act } = await openPurse();
  await act((ctx) => {
    ctx.state.balance -= 30;
    decline();
  });
  expect(await act((ctx) => ctx.state.balance)).toBe(70);
});

describe.each<[string, () => unknown]>([
  ['refuses', decline],
  ['returns', () => 'try later'],
])('a handler that catches the error of its save and %s', (_, onError) => {
  test.each<[string, boolean, unknown]>([
    ['the store is away', true, undefined],
    ['the state is too large', false, 'x'.repeat(2e6)],
    ['the state cannot be encoded', false, () => {}],
  ])('is rolled back if %s', async (__, isAway, note) => {
    const { act, faults, storedBalance } = await openPurse({ onStop() {} });
    faults.isAway = isAway;
    await act((ctx) => {
      Object.assign(ctx.state, { balance: 70, note });
      return ctx.save().catch(onError);
    });
    faults.isAway = false;
    expect([await act(save), await storedBalance()]).toEqual([undefined, 100]);
  });
});

test('a handler can correct its state after a rejected save, and save again', async () => {
  const { act, storedBalance, warnings } = await openPurse();
  await act(async (ctx) => {
    Object.assign(ctx.state, { balance: 70, note: 'x'.repeat(2e6) });
    await ctx.save().catch(() => Object.assign(ctx.state, { note: '' }));
    await ctx.save();
  });
  expect([await storedBalance(), warnings()]).toEqual([70, []]);
});

test('a handler that only saves the changes of earlier handlers can be repeated after an outage', async () => {
  const { act, faults, storedBalance } = await openPurse();
  await act((ctx) => (ctx.state.balance += 1));
  faults.isAway = true;
  await act((ctx) => ctx.save().catch(decline));
  faults.isAway = false;
  await act(save);
  expect(await storedBalance()).toBe(101);
});
