// The simulated nodes: a gateway that never fails and only calls runs, and the workers that execute them.
// Workers are crashed, restarted and redeployed, one action at a time.
import type { ClusterManager, EntityHandle } from '@actor/cluster';
import { type Logger, silentLogger, type StateStore, type StateStoreFactory } from '@actor/core';
import { type TransportFactory } from '@actor/core/plugin';
import { pause } from '@actor/core/plugin';
import {
  FaultNetwork,
  type RandomStream,
  SimulatedFiles,
  type SimulatedRuntime,
  type Simulation,
} from '@actor/core/testkit';
import { memory, memoryFabric } from '@actor/transport-memory';
import type { StuckRun, Workflows } from '@actor/workflow';
import { SimulatedDatabase } from '../../dist/simulated-postgres/test/simulated-database.js';
import { ReplicaCheck } from '../replica-check.ts';
import { Errand, hostErrands, runErrands } from './bystander.ts';
import { expectRefusal, expectUpgrade } from './cluster-upgrade.ts';
import { Database } from './database.ts';
import { currentEngine, type Engine } from './engine.ts';
import { endsOnRelease } from './features.ts';
import { Feed, hostFeeds } from './feeds.ts';
import { type Messages, Payment, paymentWorkflow } from './interpreter.ts';
import { JobProducer } from './job-producer.ts';
import { hostJobs, openJobQueues } from './job-workflows.ts';
import type { Ledger, RunRecord } from './ledger.ts';
import { Clerk, createClerk, OutboxSender } from './outbox-sender.ts';
import type { Release } from './program.ts';
import { Provider } from './provider.ts';
import { createPurse } from './purse.ts';
import { Registers } from './registers.ts';
import { RepeatCheck, type Worker } from './repeat-check.ts';
import { type Action, longKeepMs, type NodeAction, type Settings } from './scenario.ts';
import { Screening } from './screening.ts';
import { StoreOutages } from './store-outages.ts';
import { createTeller } from './teller.ts';

interface Process {
  readonly cluster: ClusterManager;
  readonly runtime: SimulatedRuntime;
  readonly worker: Worker;
}

/**
 * The size of a Raft log segment. Larger segments make the simulated disk slow. A run's state can be at most
 * a quarter of a segment.
 */
const segmentBytes = 262_144;
/** A crash that is scheduled for the next write happens after this time if there is no write. */
const writeWaitMs = 1_000;
/** How long a worker runs with the address of the wrong database. */
const wrongAddressMs = 3_000;
/** The workers keep running for this long after a blackout, because a restart would excuse a repeated step. */
const resumeMs = 10_000;
/** The bystanders keep calling for this long after an upgrade. */
const afterUpgradeMs = 3_000;

export class Deployment {
  readonly gateway: {
    readonly runs: Workflows<Messages>;
    readonly runtime: SimulatedRuntime;
    readonly outbox: OutboxSender | undefined;
    readonly feeds: EntityHandle<typeof Feed> | undefined;
  };
  readonly jobs: JobProducer | undefined;
  readonly registers: Registers | undefined;
  readonly screening: Screening | undefined;
  readonly #simulation: Simulation;
  readonly #outages: StoreOutages;
  readonly #repeats: RepeatCheck;
  readonly #addressRandom: RandomStream;
  readonly #ledger: Ledger;
  readonly #settings: Settings;
  readonly #onStuck: (run: StuckRun) => void;
  readonly #provider: Provider;
  readonly #workers: readonly string[];
  readonly #replicas = new ReplicaCheck();
  readonly #fabric = memoryFabric();
  readonly #transport: TransportFactory;
  readonly #database = new Database('main', (node) => this.#afterWrite(node));
  readonly #consensusTables = new SimulatedDatabase();
  readonly #otherDatabase = new Database('other', (node) => this.#afterWrite(node));
  readonly #wrongDatabase = new Database('wrong', (node) => {
    throw new Error(`${node} has written to the wrong database.`);
  });
  readonly #disks = new Map<string, SimulatedFiles>();
  readonly #processes = new Map<string, Process>();
  /** The engine that the nodes start with. */
  readonly #firstEngine: Engine;
  #engine: Engine;
  #release: Release;
  #newest: Release;
  #queue: Promise<unknown>;
  #crashAtWrite: { readonly node: string; readonly crash: () => void } | undefined;
  #losesWrite = false;
  #isUpgrading = false;
  #isUpgraded = false;

  constructor(
    simulation: Simulation,
    ledger: Ledger,
    settings: Settings & { readonly engine: Engine },
    onStuck: (run: StuckRun) => void,
  ) {
    this.#engine = this.#firstEngine = settings.engine;
    this.#simulation = simulation;
    this.#addressRandom = simulation.random('addresses');
    this.#ledger = ledger;
    this.#settings = settings;
    this.#release = this.#newest = settings.firstRelease;
    this.#onStuck = onStuck;
    this.#outages = new StoreOutages(simulation, ledger);
    this.#repeats = new RepeatCheck(ledger);
    this.#provider = new Provider(ledger);
    if (settings.hasDatabaseConsensus) this.#consensusTables.begin(simulation);
    const conditions = { delayMinMs: 0.1, delayMeanMs: simulation.random('network').pick([0.2, 2, 10]) };
    const network = new FaultNetwork({ seed: simulation.seed, conditions });
    this.#transport = network.wrap(memory({ fabric: this.#fabric }));
    this.#workers = settings.hasRaft ? ['worker-1', 'worker-2'] : ['worker-1'];
    // The gateway is never restarted, so it represents either the first or the last node of a deploy.
    const isLast = simulation.random('gateway').chance(endsOnRelease(simulation.seed) ? 0.7 : 0.2);
    const engine = isLast ? settings.engine : currentEngine;
    const { cluster, runtime } = this.#spawn('gateway', engine);
    const clerkDatabase = settings.outbox === 'other-store' ? this.#otherDatabase : this.#database;
    const outbox =
      settings.outbox === 'none'
        ? undefined
        : new OutboxSender(cluster.entities(Clerk), [clerkDatabase, this.#database], runtime);
    const feeds = settings.hasFeeds ? cluster.entities(Feed) : undefined;
    this.gateway = { runs: engine.workflow.workflows(cluster, Payment), runtime, outbox, feeds };
    const queues = settings.hasJobs ? openJobQueues(cluster, engine) : undefined;
    const [random, hasShortKeep] = [simulation.random('jobs'), settings.keepMs < longKeepMs];
    this.jobs = queues && new JobProducer({ queues, ledger, runtime, random, hasShortKeep });
    if (settings.hasInterceptors)
      this.screening = new Screening({ ...this.gateway, simulation, ledger, repeats: this.#repeats });
    if (this.#hasBystander) {
      const isFaulty = (): boolean =>
        this.#outages.isActive || this.screening?.isActive === true || this.#isUpgrading;
      void runErrands({ errands: engine.workflow.workflows(cluster, Errand), ledger, runtime, isFaulty });
    }
    const startWorkers = () => Promise.all(this.#workers.map((node) => this.#startWorker(node)));
    // The release must create the cluster, or it would start upgraded. With Raft, that takes all nodes.
    this.#queue =
      settings.hasDatabaseConsensus && engine !== settings.engine
        ? startWorkers()
            .then(() => this.#untilReady(this.#workers))
            .then(() => cluster.start())
        : Promise.all([cluster.start(), startWorkers()]);
    // With this consensus, `start()` resolves before a worker has opened its stores and can serve bystanders.
    if (settings.hasDatabaseConsensus) this.#queue = this.#queue.then(() => this.#untilReady());
    if (settings.hasRegisters) {
      this.registers = new Registers(ledger, simulation.random('registers'));
      this.#queue = this.#queue.then(() => this.registers?.start(cluster, engine, runtime));
    }
  }

  get #hasConsensus(): boolean {
    return this.#settings.hasRaft || this.#settings.hasDatabaseConsensus;
  }

  get #hasBystander(): boolean {
    return this.#settings.hasBystander || this.#firstEngine.isReleased;
  }

  /** Resolves when the nodes have started and all queued actions have finished. */
  async idle(): Promise<void> {
    await this.#queue;
  }

  act(action: Action & NodeAction): void {
    if (action.kind === 'lost-write') this.#losesWrite = true;
    else if (action.kind === 'outage') this.#outages.start(action);
    else this.#queue = this.#queue.then(() => this.#perform(action));
  }

  /** Stops injecting faults, and redeploys the newest version if it was rolled back. */
  async heal(): Promise<void> {
    await this.#queue;
    if (this.#outages.isActive) await this.#outages.untilEnded();
    this.#losesWrite = false;
    if (this.#release.version < this.#newest.version) await this.#deploy(this.#newest, 10);
  }

  /** Reports the differences between the replicas. Call it after `heal`. */
  async compareReplicas(): Promise<void> {
    const { violations, counts } = this.#replicas;
    await this.#replicas.compareAtEnd(this.#processes.keys());
    for (const text of violations) this.#ledger.violate('replicas', undefined, text);
    for (const name of Object.keys(counts)) this.#ledger.count(`seeds with ${name}`);
  }

  async #perform(action: Action & Exclude<NodeAction, { kind: 'lost-write' | 'outage' }>): Promise<void> {
    if (action.kind === 'deploy') return this.#deploy(action.release, action.forMs);
    if (action.kind === 'blackout') return this.#blackOut(action.forMs);
    if (action.kind === 'upgrade') return this.#upgrade(action);
    if (!('node' in action))
      return this.#switchTo(action.kind === 'roll-forward' ? currentEngine : this.#firstEngine, action.forMs);
    const node = this.#workers[action.node % this.#workers.length] ?? '';
    if (action.kind === 'late-rollback') return this.#rollBackTooLate(node, action.forMs);
    if (action.kind === 'restart') return this.#restart(node, action.forMs);
    const recovered = await new Promise<() => void>((resolve) => {
      const crash = (): void => {
        timer.cancel();
        this.#crashAtWrite = undefined;
        this.#ledger.note(undefined, `${node} crashes`);
        this.#ledger.count('crashes');
        this.#kill(node);
        resolve(this.#ledger.disrupt('node'));
      };
      const timer = this.#simulation.after(action.atWrite ? writeWaitMs : 0, crash);
      this.#crashAtWrite = { node, crash };
    });
    await this.#startWorker(node, action.forMs);
    recovered();
  }

  async #untilReady(nodes: readonly string[] = [...this.#processes.keys()]): Promise<void> {
    for (const [node, { cluster, runtime }] of this.#processes)
      while (nodes.includes(node) && !cluster.health().ready) await pause(runtime, 50);
  }

  async #upgrade({ crash, forMs }: Action & { kind: 'upgrade' }): Promise<void> {
    const findCaller = (): ClusterManager | undefined =>
      [...this.#processes.values()].findLast(({ worker }) => !worker.engine.isReleased)?.cluster;
    const caller = findCaller();
    if (caller === undefined || !this.#hasConsensus) return;
    if ([...this.#processes.values()].some(({ worker }) => worker.engine.isReleased))
      return expectRefusal(caller, this.#ledger);
    this.#isUpgrading = true;
    if (crash !== undefined) {
      this.#ledger.count('crashes during an upgrade');
      // The call never settles if its own node crashes.
      caller.upgrade().catch(() => {});
      await this.#wait(crash.afterMs);
      await this.#perform({ kind: 'crash', node: crash.node, atWrite: false, atMs: 0, forMs });
    }
    this.#isUpgraded = await expectUpgrade(findCaller() ?? caller, this.#ledger, () => this.#wait(1_000));
    await this.#wait(afterUpgradeMs);
    this.#isUpgrading = false;
  }

  async #rollBackTooLate(node: string, forMs: number): Promise<void> {
    if (!this.#isUpgraded) return;
    const recovered = this.#ledger.disrupt('node');
    this.#ledger.note(undefined, `${node} is rolled back after the upgrade`);
    this.#ledger.count('rollbacks after an upgrade');
    await this.#stop(node);
    this.#engine = this.#firstEngine;
    // The release's `start()` may reject, or wait for good.
    this.#startWorker(node).catch(() => {});
    await this.#wait(forMs);
    if (this.#processes.get(node)?.cluster.health().ready === true)
      this.#ledger.violate('upgrade', undefined, `${node} is ready on the release after the upgrade.`);
    this.#kill(node);
    this.#engine = currentEngine;
    await this.#startWorker(node, 10);
    await this.#untilReady([node]);
    recovered();
  }

  #wait(ms: number): Promise<void> {
    return new Promise((resolve) => this.#simulation.after(ms, resolve));
  }

  async #blackOut(forMs: number): Promise<void> {
    const [ledger, { hasRaft }] = [this.#ledger, this.#settings];
    ledger.note(undefined, `the store and the consensus are down for ${forMs} ms`);
    ledger.count(`blackouts of ${hasRaft ? 'Raft' : 'the database'}`);
    const recoveries = (['store', 'node', 'consensus'] as const).map((cause) => ledger.disrupt(cause));
    for (const { worker } of this.#processes.values()) worker.failedWriteMs = ledger.nowMs + forMs;
    if (hasRaft) for (const disk of this.#disks.values()) disk.faults.stall(forMs);
    else this.#consensusTables.stop(forMs);
    this.#database.isDown = true;
    await pause(this.gateway.runtime, forMs);
    this.#database.isDown = false;
    ledger.note(undefined, 'the store and the consensus are back');
    await pause(this.gateway.runtime, resumeMs);
    for (const recovered of recoveries) recovered();
  }

  async #deploy(release: Release, downMs: number): Promise<void> {
    this.#ledger.note(undefined, `deploy of ${JSON.stringify(release)}`);
    this.#ledger.count('deploys');
    if (release.version < this.#release.version) this.#ledger.count('rollbacks');
    this.#release = release;
    if (release.version >= this.#newest.version) this.#newest = release;
    this.#ledger.newestVersion = this.#newest.version;
    for (const node of this.#workers) await this.#restart(node, downMs);
  }

  async #switchTo(engine: Engine, downMs: number): Promise<void> {
    const ledger = this.#ledger;
    ledger.note(
      undefined,
      engine.isReleased ? 'rollback to the released engine' : "deploy of today's engine",
    );
    ledger.count(engine.isReleased ? 'rollbacks to the release' : 'deploys from the release');
    this.#engine = engine;
    for (const node of this.#workers) await this.#restart(node, downMs);
  }

  async #restart(node: string, downMs: number): Promise<void> {
    const recovered = this.#ledger.disrupt('node');
    this.#ledger.note(undefined, `${node} begins to stop`);
    this.#ledger.count('restarts');
    const hasBoundStores =
      this.#processes.get(node)?.cluster.health().ready === true && this.#settings.hasRaft;
    await this.#stop(node);
    if (hasBoundStores && this.#addressRandom.chance(0.25)) {
      this.#ledger.count('starts with a wrong database');
      await this.#startWorker(node, 0, this.#wrongDatabase);
      await this.#wait(wrongAddressMs);
      await this.#stop(node);
    }
    await this.#startWorker(node, downMs);
    recovered();
  }

  async #stop(node: string): Promise<void> {
    const process = this.#processes.get(node);
    if (process !== undefined) process.worker.isStopping = true;
    await process?.cluster.stop();
    this.#ledger.note(undefined, `${node} has stopped`);
    this.#kill(node);
  }

  #afterWrite(node: string): 'lost' | undefined {
    if (this.#crashAtWrite?.node === node) this.#crashAtWrite.crash();
    if (!this.#losesWrite) return undefined;
    this.#losesWrite = false;
    this.#ledger.note(undefined, `${node} loses the response to a write`);
    this.#ledger.count('lost writes');
    const worker = this.#processes.get(node)?.worker;
    if (worker !== undefined) worker.failedWriteMs = this.#ledger.nowMs;
    this.#ledger.disrupt('store')();
    return 'lost';
  }

  #kill(node: string): void {
    this.#simulation.kill(node);
    void this.#fabric.crash({ host: node, port: 1 });
  }

  async #startWorker(node: string, afterMs = 0, main = this.#database): Promise<void> {
    await this.#wait(afterMs);
    const engine = this.#engine;
    const { cluster, runtime, worker } = this.#spawn(node, engine);
    const { store, outbox, teller, keepMs, stepsMax, stopTimeoutMs } = this.#settings;
    const environment = {
      engine,
      hasReads: this.#settings.hasReads,
      ledger: this.#ledger,
      provider: this.#provider,
      runtime,
      worker,
      repeats: this.#repeats,
      onStep: (run: RunRecord, stepMs: number) => this.screening?.onStep(run, stepMs),
      release: this.#release,
    };
    this.#ledger.recordRelease(node, this.#release);
    const watched = (one: StateStore): StateStore => {
      const failing = this.#outages.inject(
        this.#hasConsensus ? this.#repeats.observe(one, worker) : one,
        worker,
      );
      return this.registers?.inject(failing, worker) ?? failing;
    };
    const database = (): StateStore =>
      watched(main.connect(node, runtime, outbox !== 'none' || teller !== 'none'));
    const replicated: StateStoreFactory = (context) => watched(engine.cluster.replicatedState()(context));
    const otherDatabase = (): StateStore => this.#otherDatabase.connect(node, runtime, true);
    const runStore = store === 'replicated' ? replicated : database;
    engine.workflow.workflows(cluster, paymentWorkflow(environment, this.#settings.deadlineMs), {
      store: runStore,
      keepMs,
      stepsMax,
      stopTimeoutMs,
      shards: 4,
      onStuck: this.#onStuck,
    });
    const clerkStore = outbox === 'same-store' ? database : otherDatabase;
    if (outbox !== 'none')
      cluster.entities(createClerk(engine, this.#ledger), { store: clerkStore, shards: 4 });
    if (this.#settings.hasFeeds) hostFeeds(cluster, environment, { runs: database, feeds: clerkStore });
    if (teller !== 'none') {
      const options = { store: teller === 'same-store' ? runStore : otherDatabase, shards: 4 };
      cluster.entities(createTeller(engine, this.#ledger), options);
      cluster.entities(createPurse(engine, this.#ledger), options);
    }
    if (this.#settings.hasJobs) hostJobs(cluster, environment, { store: runStore, keepMs, stopTimeoutMs });
    if (this.#hasBystander) hostErrands(cluster, engine, otherDatabase);
    this.registers?.host(cluster, engine, runStore);
    await cluster.start();
    this.#ledger.note(undefined, `${node} has started`);
  }

  #spawn(node: string, engine: Engine): Process {
    const { fileStorage, raft } = engine.raft;
    const simulation = this.#simulation;
    const runtime = simulation.runtime(node);
    const disk = this.#disks.get(node) ?? new SimulatedFiles({ simulation, node });
    this.#disks.set(node, disk);
    const worker = { runtime, engine };
    const cluster = new engine.cluster.ClusterManager({
      clusterName: 'ledger',
      nodeName: node,
      host: node,
      port: 1,
      runtime,
      files: disk.of(runtime),
      transport: this.#transport,
      joinAddresses: ['gateway', ...this.#workers].map((host) => ({ host, port: 1 })),
      logger: this.#logger({}),
      entitiesMaxBytes: this.#settings.entitiesMaxBytes,
      enableConsensus: this.#hasConsensus,
      ...(this.screening && { interceptors: [this.screening.createInterceptor(worker)] }),
      ...(!this.#hasConsensus && { enableConsensus: false }),
      ...(this.#settings.hasDatabaseConsensus && { consensus: this.#consensusTables.consensus }),
      ...(this.#settings.hasRaft && {
        consensus: this.#replicas.observe(raft({ storage: fileStorage({ dir: 'data', segmentBytes }) })),
      }),
    });
    this.#processes.set(node, { cluster, runtime, worker });
    return { cluster, runtime, worker };
  }

  /** Returns a logger that notices when a run reports messages that it never consumed. */
  #logger(bindings: Record<string, unknown>): Logger {
    const log = (_: object | string, message = ''): void => {
      if (!/never consumed|unread/.test(message)) return;
      const run = this.#ledger.runWithId(bindings['actor']);
      if (run !== undefined) run.hasLoggedMessages = true;
    };
    return { ...silentLogger, info: log, warn: log, child: (more) => this.#logger({ ...bindings, ...more }) };
  }
}
