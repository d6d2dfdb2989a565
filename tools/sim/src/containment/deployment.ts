// The nodes of `pnpm sim containment`: two workers that host everything, and a node that only makes the users' calls.
import { ClusterManager, replicatedState } from '@actor/cluster';
import { silentLogger, type StateStore } from '@actor/core';
import { pause } from '@actor/core/plugin';
import { SimulatedFiles, type SimulatedRuntime, type Simulation } from '@actor/core/testkit';
import { fileStorage, raft } from '@actor/raft';
import { memory, memoryFabric } from '@actor/transport-memory';
import { workflows } from '@actor/workflow';
import { Database } from '../ledger/database.ts';
import * as app from './entities.ts';
import { createJob, Feed, feed, Job } from './jobs.ts';
import { slowStore } from './slow-store.ts';

export const workers = ['worker-1', 'worker-2'] as const;
export const boardWriteMs = 400;
/** The calls per second that the profiles' store serves for both workers together. */
export const profileCapacity = 20;

const connect = (cluster: ClusterManager) => ({
  counters: cluster.entities(app.Counter),
  boards: cluster.entities(app.Board),
  rooms: cluster.entities(app.Room),
  profiles: cluster.entities(app.Profile),
  tenants: cluster.entities(app.Tenant),
  archives: cluster.entities(app.Archive),
  devices: cluster.entities(app.Device),
  feeds: cluster.entities(Feed),
  jobs: workflows(cluster, Job),
});

export type Handles = ReturnType<typeof connect>;

export class Deployment {
  readonly handles: Handles;
  /** The runtime of the node that makes the calls. */
  readonly runtime: SimulatedRuntime;
  readonly #simulation: Simulation;
  readonly #isReplicated: boolean;
  readonly #fabric = memoryFabric();
  readonly #database = new Database('main', () => undefined);
  readonly #boardDatabase = new Database('boards', () => undefined);
  readonly #profileDatabase = new Database('profiles', () => undefined);
  readonly #disks = new Map<string, SimulatedFiles>();
  readonly #clusters = new Map<string, ClusterManager>();
  #boardStallMs = 0;

  /** @param isReplicated - True to use `replicatedState()` instead of a database, except for the slow stores. */
  constructor(simulation: Simulation, isReplicated: boolean) {
    this.#simulation = simulation;
    this.#isReplicated = isReplicated;
    const { cluster, runtime } = this.#spawn('caller', false);
    this.handles = connect(cluster);
    this.runtime = runtime;
  }

  async start(): Promise<void> {
    const starting = workers.map((node) => this.#startWorker(node, false));
    await Promise.all([this.#clusters.get('caller')?.start(), ...starting]);
  }

  /** Makes the next write of a board take longer. */
  stallBoard(ms: number): void {
    this.#boardStallMs = ms;
  }

  /** Kills a worker of the first release, and resolves when it is ready again. */
  async crash(node: string): Promise<void> {
    this.#kill(node);
    await this.#startWorker(node, false);
  }

  /** Makes a rolling deploy of the fixed release. */
  async deployFix(): Promise<void> {
    for (const node of workers) {
      await this.#clusters.get(node)?.stop({ drainMs: 1_000 });
      this.#kill(node);
      await this.#startWorker(node, true);
    }
  }

  #kill(node: string): void {
    this.#simulation.kill(node);
    this.#fabric.crash({ host: node, port: 1 });
  }

  async #startWorker(node: string, isFixed: boolean): Promise<void> {
    await new Promise<void>((resolve) => this.#simulation.after(100, resolve));
    const { cluster, runtime } = this.#spawn(node, isFixed);
    const connectTo = (database: Database): StateStore => database.connect(node, runtime, true);
    const options = {
      store: this.#isReplicated ? replicatedState() : () => connectTo(this.#database),
      shards: 4,
    };
    cluster.entities(app.counter, options);
    cluster.entities(app.createRoom(runtime), options);
    cluster.entities(app.createTenant(isFixed), options);
    cluster.entities(app.device, options);
    cluster.entities(feed, options);
    if (isFixed) cluster.entities(app.archive, options);
    workflows(cluster, createJob(isFixed), options);
    const boards = { runtime, connections: Infinity, latencyMs: () => this.#takeBoardLatencyMs() };
    cluster.entities(app.board, {
      store: () => slowStore(connectTo(this.#boardDatabase), boards),
      shards: 1,
    });
    const profiles = { runtime, connections: 1, latencyMs: () => (1_000 * workers.length) / profileCapacity };
    cluster.entities(app.profile, {
      store: () => slowStore(connectTo(this.#profileDatabase), profiles),
      shards: 4,
    });
    await cluster.start();
    while (!cluster.health().ready) await pause(runtime, 100);
  }

  #takeBoardLatencyMs(): number {
    const latencyMs = boardWriteMs + this.#boardStallMs;
    this.#boardStallMs = 0;
    return latencyMs;
  }

  #spawn(node: string, isFixed: boolean): { cluster: ClusterManager; runtime: SimulatedRuntime } {
    const simulation = this.#simulation;
    const runtime = simulation.runtime(node);
    const disk = this.#disks.get(node) ?? new SimulatedFiles({ simulation, node });
    this.#disks.set(node, disk);
    const cluster = new ClusterManager({
      clusterName: 'containment',
      nodeName: node,
      appVersion: isFixed ? '2' : '1',
      host: node,
      port: 1,
      runtime,
      files: disk.of(runtime),
      transport: memory({ fabric: this.#fabric }),
      joinAddresses: ['caller', ...workers].map((host) => ({ host, port: 1 })),
      consensus: raft({ storage: fileStorage({ dir: 'data', segmentBytes: 1_048_576 }) }),
      logger: silentLogger,
    });
    this.#clusters.set(node, cluster);
    return { cluster, runtime };
  }
}
