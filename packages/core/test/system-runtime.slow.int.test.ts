// The real clock can only be tested in real time, but every wait here ends with an event.
import { AsyncLocalStorage } from 'node:async_hooks';
import { describe, expect, test, vi } from 'vitest';

import { afterReactions } from '../src/internal/index.ts';
import { systemRuntime } from '../src/index.ts';

describe('the Node.js runtime', () => {
  test('the Node.js runtime never fires a timer early', async () => {
    const runtime = systemRuntime();
    const started = runtime.monotonicMs();
    const early: number[] = [];
    await new Promise<void>((resolve) => {
      for (let i = 40; i > 0; i -= 1) {
        const ms = i + 0.7;
        runtime.after(ms, () => {
          if (runtime.monotonicMs() - started < ms) early.push(ms);
          if (i === 40) resolve();
        });
      }
    });
    expect(early).toEqual([]);
  });

  test('a cancelled timer never fires, and a very long timer does not fire immediately', async () => {
    const runtime = systemRuntime();
    const fired: string[] = [];
    runtime.after(2, () => fired.push('cancelled')).cancel();
    const long = runtime.after(2 ** 33, () => fired.push('long'));
    await new Promise<void>((resolve) => runtime.after(10, resolve));
    long.cancel();
    expect(fired).toEqual([]);
  });

  test('an overdue timer passes no negative delay to Node.js, which would print a warning', async () => {
    const setTimer = vi.spyOn(globalThis, 'setTimeout');
    const fired = new Promise<void>((resolve) => systemRuntime().after(-5, resolve));
    const delays = setTimer.mock.calls.map(([, ms]) => ms);
    setTimer.mockRestore();
    await fired;
    expect(delays).toEqual([0]);
  });

  test('the Node.js runtime runs microtasks before macrotasks', async () => {
    const runtime = systemRuntime();
    const order: string[] = [];
    await new Promise<void>((resolve) => {
      runtime.macrotask(() => {
        order.push('macrotask');
        resolve();
      });
      runtime.microtask(() => order.push('microtask'));
      order.push('now');
    });
    expect(order).toEqual(['now', 'microtask', 'macrotask']);
  });

  test('afterReactions runs its callback after all pending promise callbacks and before the next macrotask', async () => {
    const runtime = systemRuntime();
    const order: string[] = [];
    const react = async (): Promise<void> => {
      for (let i = 0; i < 100; i += 1) await Promise.resolve();
      order.push('reactions');
    };
    await new Promise<void>((resolve) => {
      runtime.macrotask(() => {
        order.push('macrotask');
        resolve();
      });
      afterReactions(runtime, () => order.push('after'));
      void react();
    });
    expect(order).toEqual(['reactions', 'after', 'macrotask']);
  });

  test('loopDelay reports how long the event loop was blocked', async () => {
    const runtime = systemRuntime();
    const startMs = runtime.monotonicMs();
    expect(runtime.loopDelay()).toBe(0);
    await new Promise<void>((resolve) => runtime.after(50, resolve));
    const until = runtime.monotonicMs() + 120;
    while (runtime.monotonicMs() < until) runtime.random();
    await new Promise<void>((resolve) => runtime.after(50, resolve));
    expect(runtime.loopDelay()).toBeGreaterThan(90);
    expect(runtime.loopDelay()).toBeLessThan(runtime.monotonicMs() - startMs);
  });

  test('loopDelay reports a stall both immediately after it and later', async () => {
    const runtime = systemRuntime();
    runtime.loopDelay();
    await new Promise<void>((resolve) => runtime.after(5_100, resolve));
    const until = runtime.monotonicMs() + 300;
    while (runtime.monotonicMs() < until) runtime.random();
    // This call starts a new half of the measuring window.
    expect(runtime.loopDelay()).toBeGreaterThan(250);
    await new Promise<void>((resolve) => runtime.after(50, resolve));
    expect(runtime.loopDelay()).toBeGreaterThan(250);
  });

  test('an async context keeps its value across an await', async () => {
    const context = systemRuntime().asyncContext<number>();
    expect(context.get()).toBeUndefined();
    const seen = await context.run(5, async () => {
      await Promise.resolve();
      return context.get();
    });
    expect(seen).toBe(5);
    expect(context.get()).toBeUndefined();
  });

  // On Node.js 20, each storage in use slows down every `await` in the process.
  test('all async contexts share one AsyncLocalStorage, and each keeps its own value', async () => {
    // The method that sets a value depends on the Node.js version, but the one that reads it doesn't.
    const read = vi.spyOn(AsyncLocalStorage.prototype, 'getStore');
    const [one, two] = [systemRuntime().asyncContext<number>(), systemRuntime().asyncContext<number>()];
    const seen = await one.run(1, () =>
      two.run(2, async () => {
        await Promise.resolve();
        return [one.get(), two.get(), two.run(3, () => [one.get(), two.get()])];
      }),
    );
    expect(seen).toEqual([1, 2, [1, 3]]);
    expect([one.get(), two.get()]).toEqual([undefined, undefined]);
    expect(new Set(read.mock.contexts).size).toBe(1);
    read.mockRestore();
  });

  test('the Node.js runtime provides the wall clock and random values', () => {
    const runtime = systemRuntime();
    expect(runtime.wallMs()).toBeGreaterThan(1_600_000_000_000);
    const drawn = Array.from({ length: 300 }, (_, at) => runtime.randomBytes(12 + (at % 70)));
    expect(new Set(drawn.map((bytes) => bytes.slice(-12).join())).size).toBe(drawn.length);
    expect(runtime.random()).toBeLessThan(1);
  });
});
