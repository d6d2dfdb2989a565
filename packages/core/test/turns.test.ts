// Tests that the dispatcher's turns don't change what a program sees.

import { actor, ActorSystem, ask, protocol, tell } from '@actor/core';
import { expect, onTestFinished, test, vi } from 'vitest';
import { TestSystem } from './test-system.ts';

const echo = actor(protocol('echo', { ping: ask() }), { on: { ping() {} } });

test.each([4, 200])('each of %i handlers reads its reply before the replier continues', async (length) => {
  const t = new TestSystem();
  const other = t.system.spawn(echo);
  const counter = t.system.spawn(
    actor(protocol('counter', { add: ask<void, { n: number }>() }), {
      state: () => ({ n: 0 }),
      on: {
        async add({ state }) {
          state.n += 1;
          await other.ask.ping();
          return state;
        },
      },
    }),
  );
  const seen: number[] = [];
  const caller = actor(protocol('caller', { call: tell() }), {
    on: { call: async () => void seen.push((await counter.ask.add()).n) },
  });
  for (let at = 0; at < length; at += 1) t.system.spawn(caller).tell.call();
  await t.advance(10);
  expect(seen).toEqual(Array.from({ length }, (_, at) => at + 1));
});

test('an actor on the system runtime still answers after a test has advanced its fake timers', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const system = new ActorSystem();
  const ref = system.spawn(echo);
  for (let round = 0; round < 5; round += 1) {
    await expect(ref.ask.ping()).resolves.toBeUndefined();
    vi.advanceTimersByTime(1_000);
  }
  await system.stop();
});
