// A short form of `testCluster` with `crashes`, for one standalone node and one action.

import type { ClusterManager } from '@actor/cluster';
import type { StateStoreFactory } from '@actor/core';
import { messageOf, optionRules as rules, OptionTable } from '@actor/core/plugin';
import { ClusterTestRun } from './cluster-test-run.ts';
import { type CrashInjector, repeatWithCrashes } from './crash-points.ts';
import { printTolerated } from './error-log.ts';
import type { CrashReport } from './test-handle.ts';

/** The options of {@link testCrashes}. `H` is the result of `host`, usually one or more entity handles. */
export interface TestCrashesOptions<H> {
  /**
   * Hosts the entity types with the given store. It runs each time the node starts, including after a crash.
   * Its result is passed to `run` and `invariant`.
   */
  readonly host: (cluster: ClusterManager, store: StateStoreFactory) => H;
  /** Makes the calls under test. It runs on the node, so a crash ends it: the call in flight never settles. */
  readonly run: (hosted: H) => unknown;
  /**
   * Asserts the invariant. It runs once no outbox message is waiting, and no crash is injected into it. Its
   * second argument has `crash`, which names the write or is undefined, and the number of `deadLetters`.
   */
  readonly invariant: (hosted: H, report: CrashReport) => unknown;
  /**
   * Starts `run` again after the crash, like a client that repeats its requests.
   * @defaultValue false
   */
  readonly rerun?: boolean | undefined;
  /**
   * The minimum simulated time between the end of `run` and `invariant`, in milliseconds. Reminders and background work
   * run during this time, and their writes are crash points too.
   * @defaultValue 5000
   */
  readonly waitMs?: number | undefined;
  /** Runs before each repetition. Create the fakes that have state here, such as `fakePostgres()`. */
  readonly beforeEach?: (() => unknown) | undefined;
}

type AnyOptions = TestCrashesOptions<unknown>;

const testCrashesOptions: OptionTable<AnyOptions, 'beforeEach'> = new OptionTable({
  host: { rule: rules.callable, required: true },
  run: { rule: rules.callable, required: true },
  invariant: { rule: rules.callable, required: true },
  rerun: { rule: rules.flag, default: false },
  waitMs: { rule: rules.duration(0), default: 5_000 },
  beforeEach: { rule: rules.callable },
});

/** An hour for each of `run`, its repetition and `invariant`. */
const timeoutMs = 10_800_000;

/**
 * Runs calls to entities on a simulated node, and checks an invariant once all outbox messages are delivered. It then
 * repeats the test twice for each store write: the node crashes just before or just after that write, and restarts.
 * If the application's code fails, it only prints a warning. {@link testCluster} with `crashes` fails the test instead.
 * @returns The number of crashes that were injected. Its type includes `void`, which `node:test` requires of a test's result.
 * @throws the error of `run` or `invariant`. After an injected crash, it is wrapped in an error that names the write.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID, which names the invalid option; ACTOR_NOT_DETERMINISTIC if a
 * repetition makes different writes; ACTOR_ASSERTION if a call or a message keeps waiting, if the test makes no write, or
 * if the application has a durable store other than the one that `host` receives and those of `fakePostgres()`.
 *
 * @example
 * await testCrashes({
 *   host: (cluster, store) => cluster.entities(account, { store }),
 *   run: (accounts) => accounts.get('ada').ask.transfer({ to: 'bob', sum: 30 }),
 *   async invariant(accounts) {
 *     assert.equal((await accounts.get('ada').ask.balance()) + (await accounts.get('bob').ask.balance()), 200);
 *   },
 * });
 */
export async function testCrashes<H>(
  options: TestCrashesOptions<H>,
): Promise<{ readonly crashes: number } & void> {
  const { host, run, invariant, rerun, waitMs, beforeEach } = testCrashesOptions.read(options as AnyOptions);
  const tolerated = new Set<string>();
  const repeat = async (injector: CrashInjector): Promise<void> => {
    await beforeEach?.();
    const repetition = new ClusterTestRun({
      host,
      injector,
      timeoutMs,
      nodeNames: ['node-1'],
      standalone: true,
      seed: 1,
      isVaried: false,
      expectedErrors: [],
      strictness: 'lenient',
    });
    try {
      await repetition.run(async (test) => {
        const report = await test.withCrashes(() => run(test.app), { rerun, waitMs });
        await invariant(test.app, report);
      });
    } catch (cause) {
      if (injector.crash === undefined) throw cause;
      throw new Error(`With a crash ${injector.crash}: ${messageOf(cause)}`, { cause });
    }
    for (const line of [...repetition.log.errors, ...repetition.log.tolerated]) tolerated.add(line);
  };
  const crashes = await repeatWithCrashes(repeat, 'Make a call in run() that changes a state.');
  printTolerated(
    tolerated,
    'This test would fail as a testCluster() with crashes: true, which also has the option expectedErrors.',
  );
  return { crashes } as { crashes: number } & void;
}
