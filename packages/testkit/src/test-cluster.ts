// Tests an application on a simulated cluster. The simulation runs for as long as the test does, so the test awaits
// its calls as it would in production. Raft decides the ownership, and all nodes share one store, like a database.

import type { ClusterManager } from '@actor/cluster';
import {
  ActorError,
  isActorError,
  type StateStore,
  type StateStoreFactory,
  systemRuntime,
} from '@actor/core';
import { messageOf, optionRules as rules, optionsError, OptionTable, pause } from '@actor/core/plugin';
import { type SimulatedRuntime, Simulation } from '@actor/core/testkit';
import { memoryFabric } from '@actor/transport-memory';
import { ApplicationNode, type Release, type TestNodeConfig } from './application-node.ts';
import { CrashingStore } from './crashing-store.ts';
import { ErrorLog } from './error-log.ts';
import { type GatewayAccess, gatewayAccessByTest, type TestGateway } from './gateway-access.ts';
import { sleepArguments } from './sleep-on.ts';
import { chooseSeeds, describeRerun } from './test-seeds.ts';
import { Variation } from './variation.ts';
import { describeWaiting, findWaiting, readQueues } from './waiting-messages.ts';

/** The options of {@link testCluster}. `H` is the result of `host`, usually the application's handles. */
export interface TestClusterOptions<H> {
  /** Hosts the entity types and workflows with the given store. It runs each time before a node starts. */
  readonly host: (cluster: ClusterManager, store: StateStoreFactory) => H | Promise<H>;
  /** The `config` of `serve`. The nodes use only its `askTimeoutMs`, `interceptors`, `metadata`, `remoting` and `serializer`. */
  readonly config?: TestNodeConfig | undefined;
  /**
   * The number of nodes, which are named `node-1`, `node-2` and so on.
   * @defaultValue 3, or 1 with `standalone`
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
  /** Runs before the nodes of each seed start. Create the fakes that have state here, such as `fakePostgres()`. */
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
}

/** Adds `gateway`. It takes `H`, so in {@link TestClusterOptions} it would keep a helper from reusing options with another `host`. */
export interface TestClusterOptionsWithGateway<H> extends TestClusterOptions<H> {
  /** Returns each node's gateway, like the same option of `serve`. Connect to it with `testClient`. */
  readonly gateway?: ((app: NoInfer<H>) => TestGateway) | undefined;
}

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

/** The options of {@link TestCluster.drainOutbox}. */
export interface DrainOutboxOptions {
  /**
   * How much simulated time the delivery may take, in milliseconds.
   * @defaultValue 60_000
   */
  readonly timeoutMs?: number | undefined;
}

/** Controls the cluster of {@link testCluster}. Don't destructure `app`, which changes when a node restarts. */
export interface TestCluster<H> {
  /**
   * The result of `host` on a running node, if possible one that runs this handle's version of the code. A ref
   * belongs to its node's process, so take refs from `app` again after a crash or a deploy.
   */
  readonly app: H;
  /** Returns the simulated time, in milliseconds since 1970. */
  readonly now: () => number;
  /** Lets `ms` of simulated time pass. Everything that becomes due runs on time. Use it for minutes. */
  readonly sleep: (ms: number) => Promise<void>;
  /**
   * Sets all clocks forward by `ms` at once, and then sleeps for 15 seconds. Use it for hours or days. Reminders and
   * workflow timers that have become due fire late, as they do after an outage. Other timers, such as those of a gateway, advance
   * only by the 15 seconds. The nodes keep their leases, so running handlers and steps continue. For hundreds of
   * calls, set `standalone`.
   */
  readonly skip: (ms: number) => Promise<void>;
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
   * Makes a rolling deploy: it stops a node gracefully, starts it with the new `host`, waits until it is ready, and
   * continues with the next node. Resolves with a handle whose `app` has the type of the new code.
   */
  readonly deploy: <N>(
    host: TestClusterOptions<N>['host'],
    options?: DeployOptions<NoInfer<N>>,
  ) => Promise<TestCluster<N>>;
}

type AnyOptions = TestClusterOptionsWithGateway<unknown>;

const testClusterOptions: OptionTable<AnyOptions, 'gateway' | 'config' | 'seeds' | 'beforeEach' | 'nodes'> =
  new OptionTable({
    host: { rule: rules.callable, required: true },
    gateway: { rule: rules.callable },
    config: { rule: rules.object },
    nodes: { rule: rules.whole(1) },
    standalone: { rule: rules.flag, default: false },
    seed: { rule: rules.finite, default: 1 },
    seeds: { rule: rules.whole(1) },
    beforeEach: { rule: rules.callable },
    timeoutMs: { rule: rules.duration(1), default: 900_000 },
    expectedErrors: {
      rule: rules.listOf(rules.that((value) => value instanceof RegExp, 'a regular expression')),
      default: [],
    },
  });

const deployOptions: OptionTable<DeployOptions<never>, keyof DeployOptions> = new OptionTable({
  gateway: { rule: rules.callable },
  appVersion: { rule: rules.text() },
  nodes: { rule: rules.listOf(rules.string) },
});

const drainOutboxOptions: OptionTable<DrainOutboxOptions> = new OptionTable({
  timeoutMs: { rule: rules.duration(1), default: 60_000 },
});

const deployArguments = new OptionTable<Pick<Release, 'host'>>({
  host: { rule: rules.callable, required: true },
});

/** How long background work may run after the test has returned, before the final check. */
const settleMs = 5_000;
/** How long the final check waits for outbox messages. */
const deliveryTimeoutMs = 60_000;
/** How long reminders may take to notice that the clock has jumped. */
const catchUpMs = 15_000;
const pollMs = 1_000;
const drainPollMs = 100;
/** The time between a client and its gateway, in a test without `seeds`. */
const clientDelayMs = 10;
const staleRefAdvice = 'A ref ends with its node: take it from test.app again after crash() or deploy().';

/**
 * Runs a test against an application on a simulated cluster. Simulated time advances whenever the test waits, so
 * neither the test nor the application may wait for real timers or real I/O.
 * @throws an error that names the seed, with the original error as its `cause`: if the test throws or exceeds
 * `timeoutMs`, if a handler or a step throws, if a node logs an error, or if a dead letter or an undelivered outbox
 * message is left at the end in the given store or, with `seeds`, in that of `fakePostgres()`.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID, which names the invalid option.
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
  const { seed, seeds, beforeEach } = settings;
  const [first, count] = seeds === undefined ? [seed, 1] : chooseSeeds(seed, seeds);
  for (let index = 0; index < count; index++) {
    if (beforeEach !== undefined) await beforeEach();
    await new ClusterTestRun({ ...settings, seed: first + index }).run(body);
  }
}

/** Executes a test once. It holds no real resources, so it needs no cleanup. */
class ClusterTestRun {
  readonly #simulation: Simulation;
  readonly #store = new CrashingStore();
  readonly #log: ErrorLog;
  readonly #nodes: readonly ApplicationNode[];
  readonly #firstRelease: Release;
  readonly #timeoutMs: number;
  readonly #clock: SimulatedRuntime;
  readonly #variation: Variation | undefined;
  /** Tells the calls of the test from those of a killed process whose pending promises still resolve. */
  readonly #testContext = systemRuntime().asyncContext<true>();
  #highestVersion = 1;
  #isRestarting = false;
  /** The total time during which a `sleep()` was or will be pending, and when the last one ends. */
  #sleeps = { totalMs: 0, untilMs: 0 };
  #outcome: { readonly error: unknown } | 'passed' | undefined;

  constructor(settings: ReturnType<typeof testClusterOptions.read>) {
    const { host, gateway, config, standalone, seed, seeds, timeoutMs, expectedErrors } = settings;
    const { nodes = standalone ? 1 : 3 } = settings;
    if (standalone && nodes > 1)
      throw optionsError([{ path: 'nodes', message: 'must be 1 with standalone', value: nodes }]);
    this.#simulation = new Simulation({ seed });
    this.#clock = this.#simulation.runtime('test');
    this.#variation = seeds === undefined ? undefined : new Variation(this.#simulation);
    this.#log = new ErrorLog(expectedErrors);
    this.#firstRelease = { host, gateway, appVersion: '1' };
    this.#timeoutMs = timeoutMs;
    const environment = {
      simulation: this.#simulation,
      fabric: memoryFabric(),
      store: this.#store,
      log: this.#log,
      nodeNames: Array.from({ length: nodes }, (_, index) => `node-${index + 1}`),
      standalone,
      config,
      variation: this.#variation,
      onSendAfterExit: (name: string) => {
        if (this.#testContext.get() !== true) return;
        this.#fail(assertion(`The test used a ref from before ${name} restarted. ${staleRefAdvice}`));
      },
    };
    this.#nodes = environment.nodeNames.map(
      (name) => new ApplicationNode(name, this.#firstRelease, environment),
    );
  }

  async run<H>(body: (test: TestCluster<H>) => unknown): Promise<void> {
    const globals = this.#variation?.globals;
    const runBody = (): unknown => body(this.#createHandle(this.#firstRelease));
    const seeded = globals?.guardRuntime(this.#clock);
    const scenario = async (): Promise<void> => {
      await this.#store.memory.start();
      await Promise.all(this.#nodes.map((node) => node.start()));
      if (this.#variation !== undefined) await this.#awaitBalance();
      await this.#testContext.run(true, () => (seeded ? seeded(runBody) : runBody()));
      await this.#checkLeftovers();
      this.#outcome ??= 'passed';
    };
    const fail = (error: unknown): void => this.#fail(error);
    scenario().catch(fail);
    this.#watchTimeout();
    const simulate = (): Promise<void> =>
      this.#simulation.runUntil(() => this.#outcome !== undefined, { withinMs: Infinity });
    await (globals?.runGuarded(simulate) ?? simulate()).catch(fail);
    if (typeof this.#outcome === 'object') throw this.#describeFailure(this.#outcome.error);
  }

  /** With delays, a node can join after the first placement. The moves to it would end the test's first streams. */
  async #awaitBalance(): Promise<void> {
    const readCounts = (): string => this.#nodes.map((node) => node.shardCounts).join(' ');
    for (let counts: string | undefined; counts !== readCounts();) {
      counts = readCounts();
      await pause(this.#clock, pollMs);
    }
  }

  #createHandle<H>(release: Release): TestCluster<H> {
    const findApp = (): H => {
      const running = this.#nodes.filter(({ serving }) => serving !== undefined);
      const serving = (running.findLast((node) => node.release === release) ?? running.at(-1))?.serving;
      if (serving === undefined) throw assertion('No node is running. Await crash() or deploy() first.');
      return serving.app as H;
    };
    const handle: TestCluster<H> = {
      get app() {
        return findApp();
      },
      now: () => this.#clock.wallMs(),
      sleep: (ms) => this.#sleep(ms),
      skip: (ms) => this.#skip(ms),
      drainOutbox: (options) => this.#drainOutbox(options),
      storedBytes: () =>
        this.#findStores()
          .flatMap((store) => store.capacity?.() ?? [])
          .reduce((sum, { used }) => sum + used, 0),
      crash: (name) => this.#crash(name),
      deploy: async (host, options) => this.#createHandle(await this.#deploy(host, options)),
    };
    if (release.gateway !== undefined) gatewayAccessByTest.set(handle, this.#createGatewayAccess());
    return handle;
  }

  #createGatewayAccess(): GatewayAccess {
    return {
      runtime: this.#clock,
      log: this.#log,
      delayMs: this.#variation?.clientDelayMs ?? (() => clientDelayMs),
      endpoints: () => this.#nodes.flatMap(({ serving, endpoint }) => (serving && endpoint) ?? []),
    };
  }

  async #sleep(ms: number): Promise<void> {
    sleepArguments.check({ ms });
    const { nowMs } = this.#simulation;
    const { totalMs, untilMs } = this.#sleeps;
    const addedMs = Math.max(0, nowMs + ms - Math.max(nowMs, untilMs));
    this.#sleeps = { totalMs: totalMs + addedMs, untilMs: Math.max(untilMs, nowMs + ms) };
    await new Promise<void>((resolve) => this.#simulation.after(ms, resolve));
  }

  async #skip(ms: number): Promise<void> {
    sleepArguments.check({ ms });
    for (const clock of [this.#clock, ...this.#nodes]) clock.skip(ms);
    await this.#sleep(catchUpMs);
  }

  async #drainOutbox(options: DrainOutboxOptions | undefined): Promise<void> {
    const { timeoutMs } = drainOutboxOptions.read(options);
    const queues = this.#findStores().flatMap(({ queue }) => queue ?? []);
    for (let leftMs = timeoutMs; leftMs > 0; leftMs -= drainPollMs) {
      // Sleep first, so that a tell that the test has just sent can reach its handler.
      await this.#sleep(Math.min(leftMs, drainPollMs));
      if ((await Promise.all(queues.map(findWaiting))).flat().length === 0) return;
    }
    const summary = `The outbox is not empty after ${timeoutMs} simulated ms. Check that a node hosts each receiver and that its handler succeeds, or pass a higher timeoutMs to drainOutbox().`;
    throw assertion([summary, ...(await Promise.all(queues.map(describeWaiting))).flat()].join('\n  '));
  }

  #findStores(): readonly StateStore[] {
    if (this.#nodes.some((node) => node.hasOtherStore))
      throw assertion(
        "The test can't read one of the application's stores. Use the store that host() receives, or that of fakePostgres().",
      );
    return [...new Set([this.#store.memory, ...this.#nodes.flatMap((node) => node.stores)])];
  }

  async #crash(name: string | undefined): Promise<void> {
    const nodes = name === undefined ? this.#nodes : [this.#findNode(name)];
    await this.#restart(async () => {
      for (const node of nodes) node.kill();
      await Promise.all(nodes.map((node) => node.start()));
    });
  }

  async #deploy(host: Release['host'], options: DeployOptions<never> | undefined): Promise<Release> {
    deployArguments.check({ host });
    const { appVersion = `${this.#highestVersion + 1}`, nodes: names } = deployOptions.read(options);
    const nodes = names?.map((name) => this.#findNode(name)) ?? this.#nodes;
    this.#highestVersion = Math.max(this.#highestVersion, Number.parseInt(appVersion, 10) || 0);
    const release = { host, gateway: options?.gateway ?? this.#firstRelease.gateway, appVersion };
    await this.#restart(async () => {
      for (const node of nodes) {
        await node.stop();
        node.release = release;
        await node.start();
      }
    });
    return release;
  }

  async #restart(restart: () => Promise<void>): Promise<void> {
    if (this.#isRestarting) throw assertion('Await the previous crash() or deploy() before the next one.');
    this.#isRestarting = true;
    try {
      await restart();
    } finally {
      this.#isRestarting = false;
    }
  }

  #findNode(name: string): ApplicationNode {
    const node = this.#nodes.find((one) => one.name === name);
    if (node !== undefined) return node;
    const known = this.#nodes.map((one) => one.name).join(', ');
    throw new ActorError('ACTOR_CONFIG_INVALID', `Unknown node "${name}". The nodes are ${known}.`);
  }

  async #checkLeftovers(): Promise<void> {
    await this.#sleep(settleMs);
    // Tests without `seeds` may rely on the queue of fakePostgres() going unchecked.
    const opened = this.#variation === undefined ? [] : this.#nodes.flatMap((node) => node.stores);
    const stores = [...new Set([this.#store.memory, ...opened])];
    let queue = await readQueues(stores);
    for (let waitedMs = 0; queue.receivers.length > 0 && waitedMs < deliveryTimeoutMs; waitedMs += pollMs) {
      await this.#sleep(pollMs);
      queue = await readQueues(stores);
    }
    for (const receiver of queue.receivers)
      this.#log.addError(`${receiver}: an outbox message is undelivered`);
    if (queue.deadLetters > 0) this.#log.addError(`the outbox has ${queue.deadLetters} dead letter(s)`);
    if (this.#log.errors.size > 0)
      throw assertion(
        'The application had errors. If the test causes them on purpose, list them in expectedErrors.',
      );
  }

  #watchTimeout(): void {
    const leftMs = this.#timeoutMs + this.#sleeps.totalMs - this.#simulation.nowMs;
    if (leftMs >= 1) {
      this.#simulation.after(leftMs, () => this.#watchTimeout());
      return;
    }
    const unready = this.#nodes.filter(({ serving }) => serving === undefined);
    const hint =
      unready.length > 0
        ? unready.map(({ name, status }) => `${name} is not ready: ${status}.`).join(' ')
        : `Does it wait for real I/O, or for a call through a node that has crashed? ${staleRefAdvice}`;
    this.#fail(
      assertion(`The test is still waiting after ${this.#timeoutMs} simulated ms (timeoutMs). ${hint}`),
    );
  }

  #fail(error: unknown): void {
    this.#outcome ??= { error };
  }

  #describeFailure(cause: unknown): Error {
    const { seed, nowMs } = this.#simulation;
    const lines = [
      `With seed ${seed}, after ${Math.round(nowMs)} simulated ms: ${messageOf(cause)}`,
      ...(isActorError(cause, 'ACTOR_NODE_STOPPED') ? [staleRefAdvice] : []),
      ...[...this.#log.errors].map((line) => `  error: ${line}`),
      ...[...new Set(this.#log.warnings)].map((line) => `  warning: ${line}`),
      ...(this.#variation === undefined ? [] : [describeRerun(seed)]),
    ];
    return new Error(lines.join('\n'), { cause });
  }
}

const assertion = (message: string): ActorError => new ActorError('ACTOR_ASSERTION', message);
