// Runs the same cases on the Node.js runtime and on a simulated one, so that a simulation predicts production.
import { AsyncLocalStorage } from 'node:async_hooks';
import { afterAll, describe, expect, test } from 'vitest';

import { afterReactions } from '../src/internal/index.ts';
import { type Runtime, systemRuntime } from '../src/index.ts';
import { Simulation } from '../src/testkit/index.ts';

type Scenario = <T>(body: (runtime: Runtime) => Promise<T>) => Promise<T>;

const scenarios: Record<string, Scenario> = {
  'the Node.js runtime': (body) => body(systemRuntime()),
  'a simulated runtime': (body) => {
    const simulation = new Simulation();
    return simulation.settle(body(simulation.runtime('a')));
  },
};

const schedulers: Record<string, (runtime: Runtime, body: () => void) => unknown> = {
  after: (runtime, body) => runtime.after(1, body),
  macrotask: (runtime, body) => runtime.macrotask(body),
  microtask: (runtime, body) => runtime.microtask(body),
  afterReactions,
};

const sleep = (runtime: Runtime, ms: number): Promise<void> =>
  new Promise((resolve) => runtime.after(ms, resolve));

const storage = new AsyncLocalStorage<string>();
afterAll(() => storage.disable());

describe.each(Object.entries(scenarios))('%s', (_, run) => {
  describe.each(Object.entries(schedulers))('a callback of %s', (__, schedule) => {
    test('has no async context of the code that scheduled it', async () => {
      const seen = await run((runtime) => {
        const context = runtime.asyncContext<string>();
        return new Promise((resolve) => {
          const read = (): void => resolve([context.get(), storage.getStore()]);
          storage.run('application', () => context.run('runtime', () => schedule(runtime, read)));
        });
      });
      expect(seen).toEqual([undefined, undefined]);
    });

    test('passes no context that it enters to the next callback', async () => {
      const seen = await run(
        (runtime) =>
          new Promise((resolve) => {
            schedule(runtime, () => storage.enterWith('first'));
            schedule(runtime, () => resolve(storage.getStore()));
          }),
      );
      expect(seen).toBeUndefined();
    });
  });

  test('code that awaits a timer keeps its own context', async () => {
    const seen = await run((runtime) => {
      const context = runtime.asyncContext<number>();
      const read = (ms: number) => context.run(ms, () => sleep(runtime, ms).then(() => context.get()));
      return Promise.all([read(2), read(1)]);
    });
    expect(seen).toEqual([2, 1]);
  });

  test('nested and repeated contexts stay separate', async () => {
    const seen = await run(async (runtime) => {
      const [one, two] = [runtime.asyncContext<number>(), runtime.asyncContext<number>()];
      const read = (): unknown => [one.get(), two.get()];
      return [one.run(1, () => two.run(2, () => one.run(3, read))), read()];
    });
    expect(seen).toEqual([
      [3, 2],
      [undefined, undefined],
    ]);
  });

  test.each([0, -1, Number.NaN])('a timer of %d ms fires after the microtasks', async (ms) => {
    const order = await run(async (runtime) => {
      const seen: string[] = [];
      runtime.after(ms, () => seen.push('timer'));
      runtime.after(Infinity, () => seen.push('never')).cancel();
      runtime.microtask(() => seen.push('microtask'));
      await sleep(runtime, 5);
      return seen;
    });
    expect(order).toEqual(['microtask', 'timer']);
  });
});
