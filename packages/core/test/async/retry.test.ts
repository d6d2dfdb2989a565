import { Simulation } from '@actor/core/testkit';
import { expect, test } from 'vitest';
import { retry, type RetryOptions } from '../../src/async/retry.ts';

/** Retries, for at most three attempts, an operation that succeeds at the given attempt and returns the time. */
function succeedAt(successfulAttempt: number, overrides?: Partial<RetryOptions>): Promise<number> {
  const simulation = new Simulation();
  let attempt = 0;
  const operation = async (): Promise<number> => {
    attempt += 1;
    if (attempt < successfulAttempt) throw new Error(`attempt ${attempt} failed`);
    return simulation.nowMs;
  };
  return simulation.settle(
    retry(operation, {
      runtime: simulation.runtime('a'),
      shouldRetry: (_, failures) => failures < 3,
      delayMs: (failures) => failures * 100,
      ...overrides,
    }),
  );
}

test('retry waits between attempts and returns the first successful result', async () => {
  expect(await succeedAt(3)).toBe(300);
});

test('retry rejects with the last error when shouldRetry returns false', async () => {
  await expect(succeedAt(4)).rejects.toThrow('attempt 3 failed');
});

test('retry makes no further attempt after its signal has aborted', async () => {
  const controller = new AbortController();
  const delayMs = (): number => {
    controller.abort(new Error('stopped'));
    return 100;
  };
  await expect(succeedAt(2, { signal: controller.signal, delayMs })).rejects.toThrow('stopped');
});

test('retry starts no attempt that its deadline leaves no time for, and rejects with the last error', async () => {
  await expect(succeedAt(3, { untilMs: 305 })).rejects.toThrow('attempt 2 failed');
  expect(await succeedAt(3, { untilMs: 400 })).toBe(300);
});
