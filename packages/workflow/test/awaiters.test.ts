// The workflow function is recognized in a stack by a name that a minifier can't give to another function.

import { expect, test } from 'vitest';
import { awaitWorkflowFunction, currentAwaiters } from '../src/legacy/awaiters.ts';

const reachesWorkflow = async (): Promise<boolean> => {
  await new Promise((resolve) => setImmediate(resolve));
  return currentAwaiters().reachesWorkflow;
};

test('an application function that is also named awaitWorkflowFunction is not mistaken for the workflow function', async () => {
  const other = { awaitWorkflowFunction: async () => await reachesWorkflow() };
  const results: unknown[] = [];
  await Promise.all(
    [awaitWorkflowFunction(reachesWorkflow), other.awaitWorkflowFunction()].map(
      (promise) =>
        new Promise<void>((resolve) => void promise.then((one) => resolve(void results.push(one)))),
    ),
  );
  expect(results).toEqual([true, false]);
});
