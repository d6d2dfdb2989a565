// Tests a workflow as it runs in production, on a node of its own in simulated time: once as it is, and then with a crash at each write in turn.

import { messageOf, optionRules as rules, OptionTable } from '@actor/core/plugin';
import type { Protocol } from '@actor/core';
import { type ArgsOption, withArgs } from '../args.ts';
import type { WorkflowMessages } from '../run.ts';
import type { Workflow } from '../workflow.ts';
import type { Workflows } from '../workflows.ts';
import { TestNode } from './test-node.ts';

export interface TestTools {
  /** Lets so many milliseconds pass, and all happen that is due in them. */
  readonly sleep: (ms: number) => Promise<void>;
  /** The simulated time, in milliseconds since 1970. */
  readonly now: () => number;
  /** The runs of one of the `others`. */
  readonly runsOf: <M extends WorkflowMessages>(protocol: Protocol<M>) => Workflows<M>;
  /** Which write crashes this time, counted from 1; 0 when none does. */
  readonly crashAt: number;
}

export type Scenario<M extends WorkflowMessages> = (runs: Workflows<M>, tools: TestTools) => unknown;

type Args = (id: string) => unknown;

export interface TestOptions {
  /**
   * Runs the scenario again for each write that it has made. The run that makes that write loses all that it has in memory instead: so each
   * step in turn happens, is not kept, and runs again.
   * @defaultValue false
   */
  readonly crashes?: boolean | undefined;
  /**
   * The workflows that run beside it, such as its children. Give one that has dependencies as `{ workflow, args }`.
   * @defaultValue []
   */
  readonly others?: readonly (Workflow | { readonly workflow: Workflow; readonly args: Args })[] | undefined;
  /**
   * Simulated time waits so many real milliseconds for a step. After that it goes on, so a step that hangs runs into its `timeoutMs`.
   * @defaultValue 1000
   */
  readonly patienceMs?: number | undefined;
}

function isOther(value: unknown): boolean {
  const { workflow = value, args } = Object(value) as { workflow?: unknown; args?: unknown };
  const hasBody = typeof (Object(workflow) as Partial<Workflow>).body === 'function';
  return hasBody && (workflow === value || typeof args === 'function');
}

export const testOptions: OptionTable<TestOptions & { readonly args?: Args | undefined }, 'args'> =
  new OptionTable({
    args: { rule: rules.callable },
    crashes: { rule: rules.flag, default: false },
    others: { rule: rules.listOf(rules.that(isOther, 'a workflow, or { workflow, args }')), default: [] },
    patienceMs: { rule: rules.duration(0), default: 1_000 },
  });

/**
 * Runs a scenario against a workflow. Each call of a run resolves when all has happened that can happen at that time. `result()`, `run()` and
 * asks also skip the time that they wait for.
 * @returns how many crashes were tried
 * @throws what the scenario throws; after a crash, an error that names the write and has that as its cause.
 * @example
 * await testWorkflow(order, async (orders) => assert.equal(await orders.get('7').run({ items: ['ink'] }), 'shipped'), { crashes: true });
 */
export async function testWorkflow<M extends WorkflowMessages, A = void>(
  workflow: Workflow<M, A>,
  scenario: Scenario<M>,
  ...[options]: [A] extends [void] ? [options?: TestOptions] : [options: TestOptions & ArgsOption<NoInfer<A>>]
): Promise<{ readonly crashes: number }> {
  const { crashes, others, patienceMs, args } = testOptions.read(options);
  const workflows = [
    withArgs(workflow as Workflow<M>, args),
    ...others.map((other) => ('body' in other ? other : withArgs(other.workflow, other.args))),
  ];
  const play = async (crashAt: number): Promise<number> => {
    await using node = await TestNode.start({ workflows, patienceMs, crashAt });
    await scenario(node.runsOf(workflow.protocol), {
      sleep: (ms) => node.sleep(ms),
      now: () => node.nowMs,
      runsOf: (protocol) => node.runsOf(protocol),
      crashAt,
    });
    return node.writes;
  };
  const writes = await play(0);
  if (!crashes) return { crashes: 0 };
  for (let crashAt = 1; crashAt <= writes; crashAt += 1) {
    await play(crashAt).catch((cause: unknown) => {
      throw new Error(`With a crash at write ${crashAt} of ${writes}: ${messageOf(cause)}`, { cause });
    });
  }
  return { crashes: writes };
}
