// Tests an application's entities on a simulated node: once without faults, and then with a crash before and after
// each store write. Every repetition has the same seed and an empty store, so it makes the same writes up to its crash.

import { ClusterManager } from '@actor/cluster';
import { ActorError, type Runtime, silentLogger, type StateStoreFactory } from '@actor/core';
import { messageOf, optionRules as rules, OptionTable } from '@actor/core/plugin';
import { Simulation } from '@actor/core/testkit';
import { memory, memoryFabric } from '@actor/transport-memory';
import { CrashingStore, type CrashPoint } from './crashing-store.ts';
import { readQueues } from './waiting-messages.ts';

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
}

/** The outcome of one repetition of {@link testCrashes}. */
export interface CrashReport {
  /** Where the node crashed, such as "after write 1 of 2 (save of account/ada)", or undefined if it didn't. */
  readonly crash: string | undefined;
  /** The number of outbox messages that have failed and had no `onFailure`. */
  readonly deadLetters: number;
}

type AnyOptions = TestCrashesOptions<unknown>;
type Settings = AnyOptions & { readonly rerun: boolean; readonly waitMs: number };

const testCrashesOptions: OptionTable<AnyOptions> = new OptionTable({
  host: { rule: rules.callable, required: true },
  run: { rule: rules.callable, required: true },
  invariant: { rule: rules.callable, required: true },
  rerun: { rule: rules.flag, default: false },
  waitMs: { rule: rules.duration(0), default: 5_000 },
});

/**
 * The simulated time limit for each of `run`, `invariant` and the delivery of outbox messages. It must exceed
 * the 43 minutes for which a failing message is retried.
 */
const testPhaseTimeoutMs = 3_600_000;
const queuePollMs = 1_000;
const nodeName = 'test';

/**
 * Runs calls to entities on a simulated node, and checks an invariant once all outbox messages are delivered. It then
 * repeats the test twice for each store write: the node crashes just before or just after that write, and restarts.
 * @returns The number of crashes that were injected. Its type includes `void`, which `node:test` requires of a test's result.
 * @throws the error of `run` or `invariant`. After an injected crash, it is wrapped in an error that names the write.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID, which names the invalid option; ACTOR_NOT_DETERMINISTIC if a
 * repetition makes different writes; ACTOR_ASSERTION if a call or a message is still waiting after a simulated hour.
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
  const settings: Settings = testCrashesOptions.read(options as AnyOptions);
  const faultless = new CrashTestRun(settings, undefined);
  const writes = await faultless.run();
  await faultless.check(undefined);
  for (const [index, write] of writes.entries()) {
    for (const when of ['before', 'after'] as const) {
      const crash = `${when} write ${index + 1} of ${writes.length} (${write})`;
      const failWithCrash = (cause: unknown): never => {
        throw new Error(`With a crash ${crash}: ${messageOf(cause)}`, { cause });
      };
      const repetition = new CrashTestRun(settings, { when, index });
      const repeated = await repetition.run().catch(failWithCrash);
      if (repeated[index] !== write) throw differentWritesError(index, write, repeated[index]);
      await repetition.check(crash).catch(failWithCrash);
    }
  }
  return { crashes: 2 * writes.length } as { crashes: number } & void;
}

/** One run of the test, with its own simulation and store. It holds no real resources, so it needs no cleanup. */
class CrashTestRun {
  readonly #settings: Settings;
  readonly #crashPoint: CrashPoint | undefined;
  readonly #simulation = new Simulation();
  readonly #store = new CrashingStore();
  #hostCallbackResult: unknown;
  #isDown = false;

  constructor(settings: Settings, crashPoint: CrashPoint | undefined) {
    this.#settings = settings;
    this.#crashPoint = crashPoint;
  }

  /** Makes the calls, restarts the node if it crashes, and waits for the queue. Resolves with the writes. */
  async run(): Promise<readonly string[]> {
    const { run, rerun } = this.#settings;
    await this.#store.memory.start();
    await this.#startNode(this.#crashPoint);
    await this.#runUntilDoneOrCrashed('run()', () => run(this.#hostCallbackResult));
    await this.#drainQueue();
    if (this.#isDown) {
      await this.#startNode(undefined);
      if (rerun) await this.#runUntilDoneOrCrashed('run()', () => run(this.#hostCallbackResult));
      await this.#drainQueue();
    }
    return [...this.#store.writes];
  }

  async check(crash: string | undefined): Promise<void> {
    const { deadLetters } = await readQueues([this.#store.memory]);
    await this.#runUntilDoneOrCrashed('invariant()', () =>
      this.#settings.invariant(this.#hostCallbackResult, { crash, deadLetters }),
    );
  }

  async #startNode(crashPoint: CrashPoint | undefined): Promise<void> {
    const runtime: Runtime = this.#simulation.runtime(nodeName);
    const transport = memory({ fabric: memoryFabric() });
    const cluster = new ClusterManager({
      clusterName: 'test',
      nodeName,
      runtime,
      transport,
      logger: silentLogger,
    });
    const store = this.#store.connect(crashPoint, () => {
      this.#isDown = true;
      this.#simulation.kill(nodeName);
    });
    this.#isDown = false;
    this.#hostCallbackResult = this.#settings.host(cluster, () => store);
    await this.#runUntilDoneOrCrashed('the start of the node', () => cluster.start());
  }

  /** Runs the simulation until `body` has finished or the node has crashed. */
  async #runUntilDoneOrCrashed(what: string, body: () => unknown): Promise<void> {
    if (this.#isDown) return;
    let isSettled = false;
    const markSettled = (): void => void (isSettled = true);
    const result = (async () => body())();
    result.then(markSettled, markSettled);
    await this.#simulation.runUntil(() => isSettled || this.#isDown, { withinMs: testPhaseTimeoutMs, what });
    if (!this.#isDown) await result;
  }

  /** Runs the simulation until the queue is empty or the node has crashed. */
  async #drainQueue(): Promise<void> {
    if (!this.#isDown) await this.#simulation.advance(this.#settings.waitMs);
    for (let waitedMs = 0; !this.#isDown; waitedMs += queuePollMs) {
      const { receivers } = await readQueues([this.#store.memory]);
      if (receivers.length === 0) return;
      if (waitedMs >= testPhaseTimeoutMs) throw undeliveredError(receivers);
      await this.#simulation.advance(queuePollMs);
    }
  }
}

const undeliveredError = (receivers: readonly string[]): ActorError =>
  new ActorError(
    'ACTOR_ASSERTION',
    `Outbox messages are still waiting for ${receivers.join(', ')} after a simulated hour. Check that host() hosts each receiver's entity type, and that the receiver can start.`,
  );

const differentWritesError = (index: number, first: string, repeated = 'missing'): ActorError =>
  new ActorError(
    'ACTOR_NOT_DETERMINISTIC',
    `Write ${index + 1} differs between two repetitions of the test: "${first}", then "${repeated}". Use fixed ids, take the time from ctx, and share no state between repetitions.`,
  );
