// The handle with which a test controls its cluster, and the options of its methods.

import { optionRules as rules, OptionTable } from '@actor/core/plugin';
import type { Release } from './application-node.ts';
import type { TestGateway } from './gateway-access.ts';
import type { TestClusterOptions } from './test-cluster-options.ts';

/** The options of {@link TestCluster.deploy}. `H` is the result of the new `host`. */
export interface DeployOptions<H = unknown> {
  /**
   * Returns the gateway of the new code.
   * @defaultValue the `gateway` of `testCluster`
   */
  readonly gateway?: ((app: H) => TestGateway) | undefined;
  /**
   * The `appVersion` of the new code. The nodes start with `'1'`.
   * @defaultValue the next whole number above all earlier versions
   */
  readonly appVersion?: string | undefined;
  /**
   * The names of the nodes that get the new code, in order.
   * @defaultValue all nodes
   */
  readonly nodes?: readonly string[] | undefined;
}

/** The options of {@link TestCluster.skip}. */
export interface SkipOptions {
  /**
   * How many events the skip may simulate, such as timers and messages between nodes. It ends a skip that would take hours.
   * @defaultValue 2_000_000
   */
  readonly eventsMax?: number | undefined;
}

/** The options of {@link TestCluster.drainOutbox}. */
export interface DrainOutboxOptions {
  /**
   * How much simulated time the delivery may take, in milliseconds.
   * @defaultValue 60_000
   */
  readonly timeoutMs?: number | undefined;
}

/** The options of {@link TestCluster.withCrashes}. */
export interface WithCrashesOptions {
  /**
   * Runs the action again after the crash, like a client that repeats its requests.
   * @defaultValue false
   */
  readonly rerun?: boolean | undefined;
  /**
   * The minimum simulated time that passes after the action, in milliseconds. Reminders and background work
   * run during this time, and their writes are crash points too.
   * @defaultValue 5000
   */
  readonly waitMs?: number | undefined;
}

/** The outcome of one repetition of a test with crashes. */
export interface CrashReport {
  /** Where the nodes crashed, such as "after write 1 of 2 (save of account/ada)", or undefined if they didn't. */
  readonly crash: string | undefined;
  /** The number of outbox messages that have failed and had no `onFailure`. */
  readonly deadLetters: number;
}

/** Controls the cluster of {@link testCluster}. Don't destructure `app`, which changes when a node restarts. */
export interface TestCluster<H> {
  /**
   * The result of `host` on a running node, if possible one that runs this handle's version of the code. A ref
   * belongs to its node's process, so take refs from `app` again after a crash or a deploy.
   */
  readonly app: H;
  /** Returns the simulated time, in milliseconds since 1970. `Date` has the same time. */
  readonly now: () => number;
  /** Lets `ms` of simulated time pass. Everything that becomes due runs on time. Use it for minutes. */
  readonly sleep: (ms: number) => Promise<void>;
  /**
   * Lets `ms` pass like `sleep`, but jumps from one due time of the application to the next. Use it for hours or years.
   * Reminders, timers, retries and expiries run in order and on time. The timers of a gateway and its clients, and the
   * timeouts of calls, don't count the jumps. Resolves when the work that was due at the end has finished, or after 15
   * more seconds.
   * @throws {@link ActorError} ACTOR_ASSERTION after `eventsMax`, which names the time reached and the next due work.
   */
  readonly skip: (ms: number, options?: SkipOptions) => Promise<void>;
  /**
   * Lets simulated time pass until every outbox message has been handled or has become a dead letter, including the
   * messages that those handlers send. It doesn't wait for reminders, or for the steps of a run that a message starts.
   * @throws {@link ActorError} ACTOR_ASSERTION after `timeoutMs`, which names the waiting messages; or if the
   * application has a store other than the one that `host` receives and those of `fakePostgres()`.
   */
  readonly drainOutbox: (options?: DrainOutboxOptions) => Promise<void>;
  /**
   * Returns the size of the stored states, items, index rows, reminders and outbox messages, in bytes.
   * @throws {@link ActorError} ACTOR_ASSERTION for the same stores as `drainOutbox`.
   */
  readonly storedBytes: () => number;
  /**
   * Kills the named node without warning, or all nodes at once, and resolves when they are ready again. A call
   * that the test has in flight on a killed node never settles.
   */
  readonly crash: (node?: string) => Promise<void>;
  /**
   * Makes a rolling deploy: it stops a node as `serve` does, starts it with the new `host`, waits until it is ready, and
   * continues with the next node. Resolves with a handle whose `app` has the type of the new code.
   * To roll back, deploy the old `host` again. To make calls during a deploy, make them before you await it.
   */
  readonly deploy: <N>(
    host: TestClusterOptions<N>['host'],
    options?: DeployOptions<NoInfer<N>>,
  ) => Promise<TestCluster<N>>;
  /**
   * Runs the calls whose writes are the crash points of a test with `crashes`. At its crash point, all nodes crash and
   * restart. The crash ends an action that uses `app`, as it ends a request handler on that node. An action that
   * only uses `testClient` continues, and may end with the error of a call that the crash has interrupted.
   * Resolves once the nodes are ready and no outbox message waits. Make the assertions after that.
   * @throws {@link ActorError} ACTOR_CONFIG_INVALID without the option `crashes`; ACTOR_ASSERTION if the application has a
   * store other than the one that `host` receives and those of `fakePostgres()`.
   */
  readonly withCrashes: (action: () => unknown, options?: WithCrashesOptions) => Promise<CrashReport>;
}

export const deployOptions: OptionTable<DeployOptions<never>, keyof DeployOptions> = new OptionTable({
  gateway: { rule: rules.callable },
  appVersion: { rule: rules.text() },
  nodes: { rule: rules.listOf(rules.string) },
});

export const skipOptions: OptionTable<SkipOptions> = new OptionTable({
  eventsMax: { rule: rules.whole(1), default: 2_000_000 },
});

export const drainOutboxOptions: OptionTable<DrainOutboxOptions> = new OptionTable({
  timeoutMs: { rule: rules.duration(1), default: 60_000 },
});

export const deployArguments: OptionTable<Pick<Release, 'host'>> = new OptionTable({
  host: { rule: rules.callable, required: true },
});

export const withCrashesOptions: OptionTable<WithCrashesOptions> = new OptionTable({
  rerun: { rule: rules.flag, default: false },
  waitMs: { rule: rules.duration(0), default: 5_000 },
});
