// Tests an application on a simulated cluster, once or repeatedly with other seeds and crashes. Raft decides the
// ownership, and all nodes share one store, like a database.

import type { ClusterManager } from '@actor/cluster';
import type { StateStoreFactory } from '@actor/core';
import { optionRules as rules, optionsError, OptionTable } from '@actor/core/plugin';
import type { TestNodeConfig, TestShutdownOptions } from './application-node.ts';
import { ClusterTestRun } from './cluster-test-run.ts';
import { type CrashInjector, repeatWithCrashes } from './crash-points.ts';
import { printTolerated } from './error-log.ts';
import type { TestGateway } from './gateway-access.ts';
import type { TestCluster } from './test-handle.ts';
import { chooseSeeds } from './test-seeds.ts';

export type { TestCluster };

/** The options of {@link testCluster}. `H` is the result of `host`, usually the application's handles. */
export interface TestClusterOptions<H> {
  /** Hosts the entity types and workflows with the given store. It runs each time before a node starts. */
  readonly host: (cluster: ClusterManager, store: StateStoreFactory) => H | Promise<H>;
  /** The `config` of `serve`. The nodes use only its `askTimeoutMs`, `interceptors`, `metadata`, `remoting` and `serializer`. */
  readonly config?: TestNodeConfig | undefined;
  /**
   * The number of nodes, which are named `node-1`, `node-2` and so on.
   * @defaultValue 3, or 1 with `standalone` or `crashes`
   */
  readonly nodes?: number | undefined;
  /**
   * Runs one node without a consensus, for tests that cover weeks. It has no heartbeats or leases to simulate, so
   * `sleep()` and `skip()` cost far less. `crash()` and `deploy()` work, but `cluster.lock()` and `replicatedState()` don't.
   * @defaultValue false
   */
  readonly standalone?: boolean | undefined;
  /**
   * The random seed. The same seed gives the same run.
   * @defaultValue 1
   */
  readonly seed?: number | undefined;
  /**
   * Runs the test this many times, with consecutive seeds from `seed`, until one fails. Each run has its own delays of
   * messages and store calls, clock skew, leases and placement of entities. In the nodes and the test, `Math.random()` and
   * `crypto.randomUUID()` follow the seed. The environment variable `ACTOR_TEST_SEEDS` raises the number, and
   * `ACTOR_TEST_SEED` selects one seed.
   * @defaultValue one run, without delays between the nodes or in the store
   */
  readonly seeds?: number | undefined;
  /**
   * Repeats the test twice for each write that an entity makes during `test.withCrashes()`: all nodes crash just before or
   * just after that write. `Math.random()` and `crypto.randomUUID()` follow the seed. The test fails if there is no such write.
   * @defaultValue false
   */
  readonly crashes?: boolean | undefined;
  /** Runs before the nodes of each seed and each repetition start. Create the fakes that have state here, such as `fakePostgres()`. */
  readonly beforeEach?: (() => unknown) | undefined;
  /**
   * How much simulated time the test may spend outside `sleep()`, `skip()` and `drainOutbox()`, in milliseconds.
   * @defaultValue 900_000
   */
  readonly timeoutMs?: number | undefined;
  /**
   * Patterns for the thrown and logged errors, dead letters and undelivered outbox messages that don't fail the test.
   * @defaultValue []
   */
  readonly expectedErrors?: readonly RegExp[] | undefined;
  /**
   * Fails the test whenever a handler, a hook, a view or a step fails, unless the test's own crash or deploy has interrupted
   * it. Otherwise an `ActorError` that a caller can see, or that may pass by itself, only prints a warning. It also holds a
   * deploy to the deadline of `shutdown` whatever the `stopTimeoutMs`, and checks the outbox of `fakePostgres()`.
   * @defaultValue false, or true with `crashes`
   */
  readonly strict?: boolean | undefined;
  /**
   * The `shutdown` of `serve`. `deploy()` uses its `drainMs` and `deadlineMs`.
   * @defaultValue that of `serve` in production. With `standalone`, the drain takes one second.
   */
  readonly shutdown?: TestShutdownOptions | undefined;
}

/** Adds `gateway`. It takes `H`, so in {@link TestClusterOptions} it would keep a helper from reusing options with another `host`. */
export interface TestClusterOptionsWithGateway<H> extends TestClusterOptions<H> {
  /** Returns each node's gateway, like the same option of `serve`. Connect to it with `testClient`. */
  readonly gateway?: ((app: NoInfer<H>) => TestGateway) | undefined;
}

type AnyOptions = TestClusterOptionsWithGateway<unknown>;

const testClusterOptions: OptionTable<
  AnyOptions,
  'gateway' | 'config' | 'seeds' | 'beforeEach' | 'nodes' | 'strict' | 'shutdown'
> = new OptionTable({
  host: { rule: rules.callable, required: true },
  gateway: { rule: rules.callable },
  config: { rule: rules.object },
  nodes: { rule: rules.whole(1) },
  standalone: { rule: rules.flag, default: false },
  seed: { rule: rules.finite, default: 1 },
  seeds: { rule: rules.whole(1) },
  crashes: { rule: rules.flag, default: false },
  beforeEach: { rule: rules.callable },
  timeoutMs: { rule: rules.duration(1), default: 900_000 },
  expectedErrors: {
    rule: rules.listOf(rules.that((value) => value instanceof RegExp, 'a regular expression')),
    default: [],
  },
  strict: { rule: rules.flag },
  shutdown: { rule: rules.object },
});

/**
 * Runs a test against an application on a simulated cluster. Simulated time advances whenever the test waits, so
 * neither the test nor the application may wait for real timers or real I/O.
 * @throws an error that names the seed, with the original error as its `cause`: if the test throws or exceeds
 * `timeoutMs`, if a handler or a step throws, if a node logs an error, or if a dead letter or an undelivered outbox
 * message is left at the end in the given store or, with `seeds` or `strict`, in that of `fakePostgres()`.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID, which names the invalid option. With `crashes`: ACTOR_ASSERTION if the
 * test makes no write, and ACTOR_NOT_DETERMINISTIC if a repetition makes different writes.
 *
 * @example
 * await testCluster({ host: (cluster, store) => cluster.entities(wallet, { store }) }, async (test) => {
 *   await test.app.get('ada').ask.topUp(500);
 *   await test.crash();
 *   const next = await test.deploy((cluster, store) => cluster.entities(walletV2, { store }));
 *   assert.equal(await next.app.get('ada').ask.balance(), 500);
 * });
 */
export async function testCluster<H>(
  options: TestClusterOptionsWithGateway<H>,
  body: (test: TestCluster<H>) => unknown,
): Promise<void> {
  const settings = testClusterOptions.read(options as AnyOptions);
  const { seeds, beforeEach, crashes, standalone } = settings;
  const { nodes = standalone || crashes ? 1 : 3, strict = crashes } = settings;
  if (standalone && nodes > 1)
    throw optionsError([{ path: 'nodes', message: 'must be 1 with standalone', value: nodes }]);
  const tolerated = new Set<string>();
  const runOnce = async (seed: number, injector?: CrashInjector): Promise<void> => {
    if (beforeEach !== undefined) await beforeEach();
    const run = new ClusterTestRun({
      ...settings,
      seed,
      injector,
      isVaried: seeds !== undefined,
      nodeNames: Array.from({ length: nodes }, (_, index) => `node-${index + 1}`),
      strictness: strict ? 'strict' : 'default',
    });
    await run.run(body).catch((error: unknown) => Promise.reject(run.describeFailure(error)));
    for (const line of run.log.tolerated) tolerated.add(line);
  };
  const [first, count] = seeds === undefined ? [settings.seed, 1] : chooseSeeds(settings.seed, seeds);
  for (let index = 0; index < count; index++) {
    const seed = first + index;
    if (!crashes) await runOnce(seed);
    else await repeatWithCrashes((one) => runOnce(seed, one), 'Make the calls inside test.withCrashes().');
  }
  printTolerated(
    tolerated,
    'This test would fail with strict: true. If it causes the following on purpose, list it in expectedErrors.',
  );
}
