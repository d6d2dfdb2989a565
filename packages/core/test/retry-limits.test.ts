// Tests what the retries of a reliable call report at their deadline, and what they cost at a full mailbox.
import { actor, ActorError, bounded, protocol, reliable, tell } from '@actor/core';
import { type ReplySink, withDelivery } from '@actor/core/internal';
import { pause } from '@actor/core/plugin';
import { describe, expect, test } from 'vitest';
import { TestSystem } from './test-system.ts';

const Sink = protocol('sink', { put: tell<number>() });
const range = (length: number): number[] => Array.from({ length }, (_, at) => at);

describe('at its deadline, a reliable call', () => {
  const full = new ActorError('ACTOR_STORAGE_FULL', 'full', { retryable: true, outcome: 'none' });

  /** Returns the error of a call whose attempts are rejected until `silentFromMs`, and the time that each one had. */
  async function failUntil(silentFromMs: number) {
    const world = new TestSystem();
    const timesMs: number[] = [];
    const sink = world.system.spawn(actor(Sink, { on: { put() {} } }));
    const ref = withDelivery(sink, Sink, ({ reply }) => {
      const nowMs = world.runtime.monotonicMs();
      timesMs.push(((reply as ReplySink).deadlineMs ?? 0) - nowMs);
      if (world.simulation.nowMs < silentFromMs) reply?.reject(full);
      return 'accepted';
    }).as(Sink);
    return { error: await world.error(reliable(ref).tell.put(0, { timeoutMs: 10_000 })), timesMs };
  }

  test('starts no attempt without time, and keeps the cause and the outcome', async () => {
    const { error, timesMs } = await failUntil(Infinity);
    expect(error).toMatchObject({ code: 'ACTOR_ASK_TIMEOUT', outcome: 'none', cause: full });
    expect(Math.min(...timesMs)).toBeGreaterThanOrEqual(10);
  });

  test('reports the earlier error if its last attempt had little time', async () => {
    expect((await failUntil(7_000)).error).toMatchObject({ code: 'ACTOR_ASK_TIMEOUT', cause: full });
  });

  test('reports the timeout of an attempt that had most of the time', async () => {
    expect((await failUntil(100)).error).toMatchObject({ cause: { code: 'ACTOR_ASK_TIMEOUT' } });
  });
});

describe('at a full mailbox', () => {
  function spawnSink(capacity: number) {
    const world = new TestSystem();
    const handled: number[] = [];
    const sink = world.system.spawn(
      actor(Sink, {
        mailbox: bounded(capacity, 'reject'),
        on: { put: async (_, ms) => void handled.push(await pause(world.runtime, ms).then(() => ms)) },
      }),
    );
    const attempts = (): number => world.system.stats().sent;
    return { world, sink, handled, attempts };
  }

  test.each([300, 3_000])(
    '%d callers make about three attempts each, and keep the actor busy',
    async (count) => {
      const { world, sink, handled, attempts } = spawnSink(10);
      await world.value(Promise.all(range(count).map(() => reliable(sink).tell.put(5))));
      expect(handled).toHaveLength(count);
      expect(attempts() / count).toBeLessThan(3.25);
      expect(world.simulation.nowMs).toBeLessThan(count * 5 + 100);
    },
  );

  test('callers try rarely while the actor is stuck, and all get through soon after', async () => {
    const { world, sink, attempts } = spawnSink(1);
    const blocking = [10_000, 0].map((ms) => reliable(sink).tell.put(ms));
    const calls = Promise.all([...blocking, ...range(1_000).map(() => reliable(sink).tell.put(1))]);
    await world.advance(9_999);
    expect(attempts()).toBeLessThan(1_500);
    await world.value(calls);
    expect(world.simulation.nowMs).toBeLessThan(11_100);
  });

  test('a waiting caller ends at its own deadline or signal, and sends nothing more', async () => {
    const { world, sink, attempts } = spawnSink(1);
    sink.tell.put(60_000);
    await world.advance(1);
    sink.tell.put(0);
    const controller = new AbortController();
    const aborted = reliable(sink).tell.put(0, { signal: controller.signal });
    expect(await world.error(reliable(sink).tell.put(0, { timeoutMs: 1_000 }))).toMatchObject({
      code: 'ACTOR_ASK_TIMEOUT',
      outcome: 'none',
      cause: { code: 'ACTOR_MAILBOX_FULL' },
    });
    controller.abort('gone');
    expect(await world.error(aborted)).toBe('gone');
    const before = attempts();
    await world.advance(10_000);
    expect(attempts()).toBe(before);
  });
});
