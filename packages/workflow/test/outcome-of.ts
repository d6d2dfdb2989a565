import { type Run, workflow, type Workflows } from '../src/index.ts';
import { testWorkflow } from '../src/testkit/index.ts';
import { Job } from './world.ts';

export type Body = (run: Run<typeof Job.messages>, input: string) => unknown;

/** Runs a workflow function and returns its result, or the run's status if the run is stuck or cancelled. */
export async function outcomeOf(body: Body, expectedErrors: readonly RegExp[] = []): Promise<unknown> {
  let outcome: unknown;
  const scenario = async (runs: Workflows<typeof Job.messages>) =>
    (outcome = await runs
      .get('1')
      .run('')
      .catch(() => runs.get('1').status()));
  await testWorkflow(workflow(Job, body), scenario, { patienceMs: 0, expectedErrors });
  return outcome;
}
