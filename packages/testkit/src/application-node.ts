// Simulates a machine of `testCluster`, which has a simulated disk, and runs one process of the application at a time.

import { type ClusterConfig, ClusterManager } from '@actor/cluster';
import type { StateStore, StateStoreFactory } from '@actor/core';
import { pause } from '@actor/core/plugin';
import { SimulatedFiles, type SimulatedRuntime, type Simulation } from '@actor/core/testkit';
import { fileStorage, raft } from '@actor/raft';
import { memory, type MemoryFabric } from '@actor/transport-memory';
import type { CrashingStore } from './crashing-store.ts';
import type { ErrorLog } from './error-log.ts';
import type { GatewayEndpoint, TestGateway } from './gateway-access.ts';
import { recordOpenedStore, storesOpenedBy } from './opened-stores.ts';
import { addressOf } from './simulated-node.ts';
import { setStoreDelays, withStoreDelays } from './store-delays.ts';
import type { Variation } from './variation.ts';

/** The application's code, and the `appVersion` under which it is deployed. */
export interface Release {
  readonly host: (cluster: ClusterManager, store: StateStoreFactory) => unknown;
  readonly gateway?: ((app: never) => TestGateway) | undefined;
  readonly appVersion: string;
}

/** The options of a node that change what its application observes. */
export type TestNodeConfig = Pick<
  ClusterConfig,
  'askTimeoutMs' | 'interceptors' | 'metadata' | 'remoting' | 'serializer'
>;

/** The simulation, network, store and log that all nodes of a test share. */
export interface Environment {
  readonly simulation: Simulation;
  readonly fabric: MemoryFabric;
  readonly store: CrashingStore;
  readonly log: ErrorLog;
  readonly nodeNames: readonly string[];
  readonly standalone: boolean;
  readonly config?: TestNodeConfig | undefined;
  readonly variation?: Variation | undefined;
  /** Called when a message is sent through a process that has ended. */
  readonly onSendAfterExit: (nodeName: string) => void;
}

/** The options with which a node runs a `host` of the testkit itself, such as maintenance mode for a rehearsal's import. */
export const configByHost: WeakMap<
  object,
  Pick<ClusterConfig, 'logger' | 'maintenance' | 'startPaused'>
> = new WeakMap();

/** Prepares the runtime of each process that runs a `host` of the testkit itself, before any of its code runs. */
export const setupByHost: WeakMap<object, (runtime: SimulatedRuntime) => void> = new WeakMap();

/** An idle cluster spends its time on heartbeats and lease renewals, so the test makes them less frequent. */
const timing = {
  heartbeatIntervalMs: 2_000,
  suspectTimeoutMs: 2_000,
  leaseMs: 8_000,
} satisfies Partial<ClusterConfig>;
const raftTiming = { heartbeatIntervalMs: 1_000, electionTimeoutMs: 3_000 };
/** Log segments are preallocated, which at their default size takes most of a test's time and memory. */
const segmentBytes = 1_048_576;
/** How long a stopping node still serves the calls that the test has already made. */
const drainMs = 1_000;
/** The default of `serve`, in which a gateway moves its clients to other nodes. */
const gatewayDrainMs = 5_000;
const readyPollMs = 100;

export class ApplicationNode {
  readonly name: string;
  /** The code that the node runs, or will run at its next start. */
  release: Release;
  /** The result of `host`, from when the process is ready until it starts to stop. */
  serving: { readonly app: unknown } | undefined;
  /** The gateway of the current process. */
  endpoint: GatewayEndpoint | undefined;
  readonly #environment: Environment;
  readonly #disk: SimulatedFiles;
  #process: { readonly cluster: ClusterManager; readonly run: Run } | undefined;
  #runtime: SimulatedRuntime | undefined;
  #earlierStores = new Set<StateStore>();
  #clockOffsetMs: number;

  constructor(name: string, release: Release, environment: Environment) {
    this.name = name;
    this.release = release;
    this.#environment = environment;
    this.#clockOffsetMs = environment.variation?.clockSkewMs() ?? 0;
    this.#disk = new SimulatedFiles({ simulation: environment.simulation, node: name });
  }

  /** Why the node takes no calls. */
  get status(): string {
    return this.#process?.cluster.health().reasons.join(', ') ?? 'the node is down';
  }

  /** The number of shards that the node owns, for each entity type. */
  get shardCounts(): readonly number[] {
    return this.#process?.cluster.inspect().shards?.map(({ owned }) => owned) ?? [];
  }

  /** The testkit's stores that the node's processes have opened. */
  get stores(): readonly StateStore[] {
    return [...this.#earlierStores, ...this.#currentStores];
  }

  get #currentStores(): readonly StateStore[] {
    return this.#runtime === undefined ? [] : storesOpenedBy(this.#runtime);
  }

  /** True if the process also has an outbox in another store, which the test can't read. */
  get hasOtherStore(): boolean {
    return (this.#process?.cluster.inspect().outbox?.length ?? 0) > this.#currentStores.length;
  }

  /** Starts a process, and resolves when it is ready. */
  async start(): Promise<void> {
    const { simulation, store, variation } = this.#environment;
    const runtime = simulation.runtime(this.name, { offsetMs: this.#clockOffsetMs });
    this.#earlierStores = new Set(this.stores);
    this.#runtime = runtime;
    const run: Run = (body) => new Promise((resolve) => runtime.macrotask(() => resolve(body())));
    if (variation !== undefined) setStoreDelays(runtime, variation);
    variation?.globals.guardRuntime(runtime);
    setupByHost.get(this.release.host)?.(runtime);
    await run(async () => {
      const cluster = this.#createCluster(runtime);
      variation?.varyPlacement(cluster);
      this.#process = { cluster, run };
      const connection = store.connect(undefined, () => {});
      const app = await this.release.host(cluster, () => {
        recordOpenedStore(runtime, store.memory);
        return withStoreDelays(runtime, connection);
      });
      const gateway = this.release.gateway?.(app as never);
      this.endpoint = gateway && { gateway, runtime, sockets: new Set() };
      if (gateway !== undefined) await cluster.open(gateway);
      await cluster.start();
      while (!cluster.health().ready) await pause(runtime, readyPollMs);
      this.serving = { app };
    });
  }

  #createCluster(runtime: SimulatedRuntime): ClusterManager {
    const { fabric, log, nodeNames, standalone, config, variation, onSendAfterExit } = this.#environment;
    const { askTimeoutMs, interceptors = [], metadata, remoting, serializer } = config ?? {};
    const hasShortLeases = variation?.hasShortLeases === true;
    const transport = memory({ fabric });
    return new ClusterManager<ClusterConfig>({
      ...(hasShortLeases ? {} : timing),
      askTimeoutMs,
      metadata,
      remoting,
      serializer,
      ...addressOf(this.name),
      clusterName: 'test',
      nodeName: this.name,
      appVersion: this.release.appVersion,
      joinAddresses: nodeNames.map(addressOf),
      transport: variation?.withDelays(transport) ?? transport,
      consensus: raft({
        storage: fileStorage({ dir: 'data', segmentBytes }),
        ...(hasShortLeases ? {} : raftTiming),
      }),
      enableConsensus: !standalone,
      runtime,
      files: this.#disk.of(runtime),
      logger: log.logger(() => !runtime.isDead),
      startPaused: false,
      maintenance: false,
      interceptors: [
        {
          send: (_, next) => {
            if (!runtime.isDead) return next();
            onSendAfterExit(this.name);
            return 'dropped';
          },
          hasContext: () => false,
        },
        ...interceptors,
      ],
      ...configByHost.get(this.release.host),
    });
  }

  /** Sets the machine's wall clock forward. The process keeps its leases. */
  skip(ms: number): void {
    this.#clockOffsetMs += ms;
    this.#runtime?.skip(ms);
  }

  /** Ends the process as `kill -9` does. */
  kill(): void {
    this.serving = undefined;
    this.#process = undefined;
    this.#environment.simulation.kill(this.name);
    this.#environment.fabric.crash(addressOf(this.name));
    for (const socket of this.endpoint?.sockets ?? []) socket.reset();
  }

  /** Shuts the process down gracefully. */
  async stop(): Promise<void> {
    const process = this.#process;
    this.serving = undefined;
    const movesClients = this.endpoint !== undefined && !this.#environment.standalone;
    await process?.run(() => process.cluster.stop({ drainMs: movesClients ? gatewayDrainMs : drainMs }));
    this.kill();
  }
}

/** Runs `body` inside a process, and outside the async context of the test. */
type Run = (body: () => Promise<void>) => Promise<void>;
