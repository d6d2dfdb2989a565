// Tests that `ctx.local` doesn't stay ahead of the store.

import { refuse } from '@actor/core';
import { expect, test } from 'vitest';
import { Box, type Context, open } from './harness.ts';

const tooLarge = 'x'.repeat(2 ** 21);
const add = (item: unknown) => (ctx: Context) => {
  ctx.local.count = (ctx.local.count ?? ctx.state.list.length) + 1;
  ctx.state.list.push(item);
  return ctx.local.count;
};

test.each([
  ['too large', tooLarge],
  [
    'not plain data',
    new (class Image {
      width = 1;
      resize(): void {}
    })(),
  ],
])('an instance whose state is %s is discarded, and the calls around it succeed', async (_, item) => {
  const { all, call, seen, stored } = await open();
  const results = await all(call(add('a')), call(add(item)), call(add('b')));
  expect([results, seen.starts]).toEqual([[1, expect.any(Error), 2], 2]);
  expect((await stored()).list).toEqual(['a', 'b']);
});

test('an instance is discarded if its handler returns after its deadline', async () => {
  const { all, act, callAsync, pause } = await open({ options: { handlerTimeoutMs: 100 } });
  await all(
    callAsync((ctx) => (add('a')(ctx), pause(200))),
    pause(300),
  );
  expect(await act(add('b'))).toBe(1);
});

test('an outbox message that can never be stored uses up an attempt with each instance', async () => {
  const { act, register, simulation, warnings } = await open();
  await act((ctx) => ctx.outbox(Box, 'x').tell.run(register(add(tooLarge))), 'sender');
  await simulation.advance(30_000);
  expect(warnings.flatMap(({ attempts }) => attempts ?? [])).toEqual([1, 2, 3]);
});

const refuseElsewhere = (ctx: Context) => ctx.entities(Box).get('other').ask.act(0);

test.each<[string, (ctx: Context) => unknown]>([
  ['throws', () => Promise.reject(new Error('The search service is down.'))],
  ['never returns', () => new Promise(() => {})],
  ["passes on another entity's refusal", refuseElsewhere],
])('an instance whose handler %s is discarded, and the calls around it succeed', async (_, fail) => {
  const { all, call, callAsync, register, stored } = await open({ options: { handlerTimeoutMs: 100 } });
  register(() => {
    throw refuse(Box, 'no', {});
  });
  const failing = (ctx: Context) => (add('lost')(ctx), fail(ctx));
  expect(await all(call(add('a')), callAsync(failing), call(add('b')))).toEqual([1, expect.any(Error), 2]);
  expect((await stored()).list).toEqual(['a', 'b']);
});

test('a handler that has missed its deadline cannot change the local values that a later one has read', async () => {
  const { all, act, callAsync, pause } = await open({ options: { handlerTimeoutMs: 100 } });
  await all(
    callAsync(async (ctx) => {
      await pause(5_000);
      add('lost')(ctx);
    }),
  );
  expect(await act(add('a'))).toBe(1);
  await all(pause(5_000));
  expect(await act(add('b'))).toBe(2);
});

test('a handler that has missed its deadline cannot reach the local values of later handlers', async () => {
  const { all, act, callAsync, pause } = await open({ options: { handlerTimeoutMs: 100 } });
  await all(
    callAsync(async (ctx) => {
      await pause(200);
      ctx.local.count = 7;
      await new Promise(() => {});
    }),
    pause(300),
  );
  expect(await act(add('b'))).toBe(1);
});

test('a refusal keeps the instance, and so does an error if no handler uses ctx.local', async () => {
  const { all, act, call, seen } = await open();
  await all(
    call(() => {
      throw new Error('invalid');
    }),
    call((ctx) => {
      ctx.local.refusals = 1;
      throw refuse(Box, 'no', {});
    }),
  );
  expect([await act((ctx) => ctx.local.refusals), seen.starts]).toEqual([1, 1]);
});
