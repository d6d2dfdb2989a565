// Runs a test on the node of a standalone `testCluster`, but lets time pass only while the test waits for that node. The test
// may therefore do real I/O between its calls. `testWorkflow` is built on it.

import { messageOf } from '@actor/core/plugin';
import { ClusterTestRun } from './cluster-test-run.ts';
import { sleepArguments } from './sleep-on.ts';
import type { TestClusterOptions } from './test-cluster-options.ts';
import { skipOptions } from './test-handle.ts';
import { assertion } from './test-nodes.ts';
import { skipperByTest, type TimeSkipper } from './time-skipper.ts';

/** The options of {@link steppedTest}. @experimental */
export interface SteppedTestOptions<H> extends Pick<TestClusterOptions<H>, 'host' | 'startAt'> {
  readonly expectedErrors: readonly RegExp[];
  /** Called between events. Simulated time stands still until the promise that it returns has resolved. */
  readonly findPause: () => Promise<unknown> | undefined;
}

/** Each wait resolves once all work that is possible at that time is done. @experimental */
export interface SteppedTest<H> {
  readonly app: H;
  readonly now: () => number;
  readonly skip: (ms: number) => Promise<void>;
  /** Skips time until the call settles, `timeoutMs` have passed, or nothing more is due. Resolves with true in the first case. */
  readonly waitFor: (call: Promise<unknown>, timeoutMs: number) => Promise<boolean>;
}

/**
 * Runs `body` against one simulated node.
 * @throws the error of `body`; ACTOR_ASSERTION if the application has had an error or left a dead letter.
 * @experimental
 */
export async function steppedTest<H>(
  { findPause, ...options }: SteppedTestOptions<H>,
  body: (test: SteppedTest<H>) => unknown,
): Promise<void> {
  /** The test's pending waits. One stands for the time before and after `body`. */
  let waitCount = 1;
  let resume = (): void => {};
  let isBodyError = false;
  const findTestPause = () =>
    waitCount > 0 ? undefined : new Promise<void>((resolve) => (resume = resolve));
  const run = new ClusterTestRun({
    ...options,
    ...{ seed: 1, isVaried: false, standalone: true, nodeNames: ['node-1'], endsAtOnce: true },
    timeoutMs: Number.MAX_SAFE_INTEGER / 1_000,
    findPause: () => findPause() ?? findTestPause(),
  });
  const stepped = run.run<H>(async (test) => {
    const skipper = skipperByTest.get(test) as TimeSkipper;
    const wait = async (ms: number, until?: Promise<unknown>): Promise<void> => {
      waitCount += 1;
      resume();
      try {
        await skipper.skip({ ms, until, ...skipOptions.read({}) });
        await skipper.finishInstant();
      } finally {
        waitCount -= 1;
      }
    };
    const waitFor = async (call: Promise<unknown>, timeoutMs: number): Promise<boolean> => {
      let isSettled = false;
      const settle = (): void => void (isSettled = true);
      await wait(timeoutMs, call.then(settle, settle));
      return isSettled;
    };
    const skip = async (ms: number): Promise<void> => (sleepArguments.check({ ms }), wait(ms));
    waitCount -= 1;
    try {
      await body({ app: test.app, now: test.now, skip, waitFor });
    } catch (error) {
      isBodyError = true;
      throw error;
    } finally {
      waitCount += 1;
      resume();
    }
  });
  await stepped.catch((error: unknown) => {
    // The body's own error stays as it is, unless a dead letter may explain it.
    if (run.errors.length === 0 || (isBodyError && !run.hasDeadLetters)) throw error;
    const message = [messageOf(error), ...run.errors].join('\n  ');
    throw isBodyError ? new Error(message, { cause: error }) : assertion(message);
  });
}
