// Tests with real timers and a real event loop that a flood of messages starves neither.
import {
  type ActorError,
  ActorSystem,
  actor,
  ask,
  protocol,
  type Runtime,
  systemRuntime,
  tell,
} from '@actor/core';
import { expect, onTestFinished, test } from 'vitest';

const Flood = protocol('flood', { again: tell(), next: ask<void, boolean>() });
const messageCount = 200;

/**
 * Spawns an actor whose messages each take at least a millisecond, beside a timer that is due every millisecond.
 * `runs` has the number of messages between two ticks of the timer, which a slow machine only makes smaller.
 */
function startFlood(system: ActorSystem) {
  const runs = [0];
  const timer = setInterval(() => runs.push(0), 1);
  onTestFinished(() => clearInterval(timer));
  let handled = 0;
  const next = (): boolean => {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1);
    runs.push((runs.pop() ?? 0) + 1);
    return (handled += 1) < messageCount;
  };
  const flood = actor(Flood, {
    on: {
      again(ctx) {
        if (next()) ctx.self.tell.again();
      },
      next,
    },
  });
  return { ref: system.spawn(flood), runs, handled: () => handled };
}

const median = (runs: readonly number[]): number | undefined => {
  const sorted = runs.filter((count) => count > 0).sort((a, b) => a - b);
  return sorted[sorted.length >> 1];
};

test('a timer fires every few messages while an actor floods itself', async () => {
  await using system = new ActorSystem();
  const { ref, runs, handled } = startFlood(system);
  ref.tell.again();
  await expect.poll(handled).toBe(messageCount);
  expect(median(runs)).toBeLessThan(10);
});

test('a timer fires every few messages during back-to-back asks', async () => {
  await using system = new ActorSystem();
  const { ref, runs } = startFlood(system);
  while (await ref.ask.next());
  expect(median(runs)).toBeLessThan(10);
});

test.each([
  ['a full mailbox', 'ACTOR_MAILBOX_FULL'],
  ['a stopped actor', 'ACTOR_TERMINATED'],
])('the event loop turns while a caller repeats an ask that %s rejects', async (_, code) => {
  await using system = new ActorSystem();
  let release = (): void => {};
  const released = new Promise<void>((resolve) => (release = resolve));
  const blocked = actor(Flood, {
    mailbox: { capacity: 1, overflow: 'reject' },
    on: { again: () => released, next: () => true },
  });
  const ref = system.spawn(blocked);
  if (code === 'ACTOR_TERMINATED') await system.stopActor(ref);
  let hasTurned = false;
  setImmediate(() => (hasTurned = true));
  const codes = new Set<unknown>();
  for (let tries = 0; tries < 20_000; tries += 1) {
    if (hasTurned) break;
    ref.tell.again();
    await ref.ask.next().catch((error: ActorError) => codes.add(error.code));
  }
  release();
  expect([hasTurned, ...codes]).toEqual([true, code]);
});

test('a finished ask leaves no timer that would keep the process alive', async () => {
  const real = systemRuntime();
  const timers = new Set<object>();
  const after: Runtime['after'] = (ms, body) => {
    const timer = real.after(ms, () => (timers.delete(timer), body()));
    timers.add(timer);
    return { cancel: () => (timers.delete(timer), timer.cancel()) };
  };
  // The deadline is so late that its timer can only end by being cancelled.
  await using system = new ActorSystem({ runtime: { ...real, after }, askTimeoutMs: 3_600_000 });
  const observer = actor(Flood, { on: { again() {}, next: () => timers.size > 0 } });
  const ref = system.spawn(observer);
  expect(timers.size).toBe(0);
  expect(await ref.ask.next()).toBe(true);
  await expect.poll(() => timers.size).toBe(0);
});
