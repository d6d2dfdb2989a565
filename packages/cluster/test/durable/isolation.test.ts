// Tests that a handler changes only what it means to change: its own state, and the items that it names.

import { expect, test } from 'vitest';
import { type Context, Log, open } from './harness.ts';

test('a constant in the state of one entity carries nothing to another', async () => {
  const { act } = await open();
  const defaults = { emails: [] as string[] };
  const register = (email: string) => (ctx: Context) => {
    ctx.state.list.push(defaults);
    (ctx.state.list[0] as typeof defaults).emails.push(email);
    return defaults;
  };
  expect(await act(register('ada@example.com'), 'ada')).toEqual({ emails: ['ada@example.com'] });
  expect(await act(register('bob@example.com'), 'bob')).toEqual({ emails: ['bob@example.com'] });
  expect(defaults).toEqual({ emails: [] });
});

test('append continues after the numbered keys that put has written, unless they were rolled back', async () => {
  const { act, all, call, items, stored } = await open();
  const put = (number: number | string, value: string) => (ctx: Context) =>
    ctx.collection(Log).put(String(number).padStart(16, '0'), value);
  const append = (value: string) => (ctx: Context) => Number(ctx.collection(Log).append(value));
  const putAndThrow = (ctx: Context) => {
    put(50, 'lost')(ctx);
    throw new Error('invalid');
  };
  await all(call(put(2, 'two')), call(put(1, 'one')), call(putAndThrow), call(put('9'.repeat(16), 'last')));
  expect(await act(append('three'))).toBe(3);
  await act(put(4, 'four'));
  await stored();
  expect(await act(append('five'))).toBe(5);
  expect(await items()).toEqual(['one', 'two', 'three', 'four', 'five', 'last']);
  await act(put(Number.MAX_SAFE_INTEGER, 'highest'));
  await expect(act(append('beyond'))).rejects.toThrow('the highest key');
});
