import { expect, test } from 'vitest';
import { Deadlines, type Pending } from '../src/internal/index.ts';
import { type Runtime } from '../src/index.ts';
import { Simulation } from '../src/testkit/index.ts';

test('a series of asks sets few timers, and leaves none armed soon after it ends', async () => {
  const simulation = new Simulation();
  const clock = simulation.runtime('a');
  let set = 0;
  const armed = new Set<object>();
  const runtime: Pick<Runtime, 'monotonicMs' | 'after'> = {
    monotonicMs: () => clock.monotonicMs(),
    after: (ms, body) => {
      const key = {};
      set += 1;
      armed.add(key);
      const timer = clock.after(ms, () => {
        armed.delete(key);
        body();
      });
      return {
        cancel: () => {
          armed.delete(key);
          timer.cancel();
        },
      };
    },
  };
  const deadlines = new Deadlines(runtime as Runtime);
  const ask = async (forMs: number): Promise<void> => {
    const entry: Pending = {
      deadlineMs: clock.monotonicMs() + 5_000,
      before: undefined,
      after: undefined,
      expire: () => {},
    };
    deadlines.add(entry);
    await simulation.advance(forMs);
    deadlines.remove(entry);
  };
  for (let asks = 0; asks < 2_000; asks += 1) {
    await ask(0.5);
    await simulation.advance(0.5);
  }
  expect(set).toBeLessThan(20);
  await simulation.advance(600);
  expect(armed.size).toBe(0);
  await ask(1);
  await simulation.advance(20);
  expect(armed.size).toBe(0);
});

test('an overdue deadline expires even if it is added from another deadline’s callback', async () => {
  const simulation = new Simulation();
  const runtime = simulation.runtime('a');
  const deadlines = new Deadlines(runtime);
  const ended: string[] = [];
  const add = (name: string, deadlineMs: number, then = (): void => {}): void => {
    const expire = (): void => {
      ended.push(name);
      then();
    };
    deadlines.add({ deadlineMs, before: undefined, after: undefined, expire });
  };
  await simulation.advance(1_000);
  const fromMs = runtime.monotonicMs();
  add('late', fromMs + 9_000);
  add('first', fromMs + 100, () => add('overdue', fromMs - 500));
  await simulation.advance(200);
  expect(ended).toEqual(['first', 'overdue']);
  expect(deadlines.next(2)).toHaveLength(1);
});
