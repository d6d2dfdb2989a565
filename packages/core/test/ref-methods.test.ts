import { actor, ask, protocol, reliable, stream, tell } from '@actor/core';
import { expect, test } from 'vitest';
import { TestSystem } from './test-system.ts';

const Counter = protocol('counter', {
  add: tell<number>(),
  total: ask<void, number>(),
  totals: stream<void, number>(),
});

const counter = actor(Counter, {
  state: () => ({ total: 0 }),
  on: {
    add: (ctx, amount) => void (ctx.state.total += amount),
    total: (ctx) => ctx.state.total,
    async *totals(ctx) {
      yield ctx.state.total;
    },
  },
});

test('the methods of a ref work when destructured', async () => {
  const world = new TestSystem();
  const ref = world.system.spawn(counter);
  const [{ add }, { total }, { totals }] = [ref.tell, ref.ask, ref.stream];
  expect(add(2)).toBe('accepted');
  expect(await world.value(total())).toBe(2);
  expect(await world.value(totals().next())).toEqual({ value: 2, done: false });
});

test('a destructured reliable tell applies each key once', async () => {
  const world = new TestSystem();
  const ref = world.system.spawn(counter);
  const { add } = reliable(ref).tell;
  for (const key of ['a', 'a', 'b']) await world.value(add(1, { key }));
  expect(await world.value(ref.ask.total())).toBe(2);
});

test('a method that is passed on sends to the ref that it was read from', async () => {
  const world = new TestSystem();
  const [first, second] = [world.system.spawn(counter), world.system.spawn(counter)];
  const senders = { first: first.tell.add, second: second.tell.add };
  senders.first(1);
  expect(await world.value(Promise.all([first.ask.total(), second.ask.total()]))).toEqual([1, 0]);
});
