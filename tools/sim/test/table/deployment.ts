// Hosts the applications of all rows on the nodes of a `testCluster`, and knows which processes take requests.
import assert from 'node:assert/strict';
import { type ClusterConfig, type ClusterManager, defineApp } from '@actor/cluster';
import type { RandomStream, SimulatedRuntime } from '@actor/core/testkit';
import { configByHost } from '../../../../packages/testkit/src/application-node.ts';
import { drawEntitiesMemory } from '../../src/entities-memory.ts';
import type { Database } from './database.ts';
import type { Application, Service } from './row.ts';

export interface Process {
  readonly cluster: ClusterManager;
  /** A process with the code of a rollback has at most `call`. */
  readonly services: ReadonlyMap<Application, Partial<Service>>;
  /** Rejects the requests that are open, which would otherwise never settle after a crash. */
  readonly rejecters: Set<(error: Error) => void>;
  probe: { readonly atMs: number; readonly isReady: boolean };
}

/** The failure of a request that never reached a process, or whose process ended. */
export class ConnectionError extends Error {}

/** A health check costs more than a request, so its result is reused for this long. A stopping node drains for longer. */
const probeIntervalMs = 500;

function isReady(process: Process): boolean {
  const nowMs = process.cluster.system.runtime.monotonicMs();
  if (nowMs >= process.probe.atMs + probeIntervalMs)
    process.probe = { atMs: nowMs, isReady: process.cluster.health().ready };
  return process.probe.isReady;
}

export class Deployment {
  /** The database of the processes that start from now on. */
  database: Database;
  /** The number of shards of each type. With the default, the nodes would spend most of the test on empty shards. */
  readonly #shards: number;
  /** False while the operator keeps the users away. */
  isOpen = true;
  readonly #applications: readonly Application[];
  readonly #random: RandomStream;
  readonly #memory: Pick<ClusterConfig, 'entitiesMaxBytes'>;
  readonly #processes = new Set<Process>();

  constructor(applications: readonly Application[], database: Database, random: RandomStream) {
    this.#applications = applications;
    this.#random = random;
    this.database = database;
    this.#shards = 3 + random.below(4);
    this.#memory = drawEntitiesMemory(random.fork('memory'));
    this.setMode({});
  }

  readonly host = (cluster: ClusterManager): Process => this.#start(cluster, 'host');
  readonly hostEarlier = (cluster: ClusterManager): Process => this.#start(cluster, 'hostEarlier');

  /** Sets the equivalents of `ACTOR_MAINTENANCE` and `ACTOR_START_PAUSED` for the processes that start from now on. */
  setMode(mode: Pick<ClusterConfig, 'maintenance' | 'startPaused'>): void {
    configByHost.set(this.host, { ...this.#memory, ...mode });
  }

  /** Ends each lease by making it `ms` older, which `jumpClocks` doesn't. The wall clocks stay as they are. */
  endLeases(ms: number): void {
    this.#removeEndedProcesses();
    for (const { cluster } of this.#processes) {
      const runtime = cluster.system.runtime as SimulatedRuntime;
      runtime.jump(ms);
      runtime.skip(-ms);
      assert.equal(cluster.inspect().ownership?.leaseLeftMs, 0);
    }
  }

  /** Runs a request inside a random process that is ready, as a load balancer would. */
  request<T>(application: Application, handle: (service: Partial<Service>) => Promise<T>): Promise<T> {
    const process = this.#random.shuffle([...this.#processes]).find(isReady);
    if (!this.isOpen || process === undefined)
      return Promise.reject(new ConnectionError('No node is ready.'));
    const { cluster, services, rejecters } = process;
    return new Promise((resolve, reject) => {
      rejecters.add(reject);
      cluster.system.runtime.macrotask(() => {
        void handle(services.get(application) ?? {})
          .then(resolve, reject)
          .finally(() => rejecters.delete(reject));
      });
    });
  }

  #start(cluster: ClusterManager, code: 'host' | 'hostEarlier'): Process {
    this.#removeEndedProcesses();
    const shards = this.#shards;
    const entities = cluster.entities.bind(cluster) as (type: object, options?: object) => never;
    cluster.entities = (type: object, options?: { readonly shards?: number | undefined }) =>
      entities(type, 'definition' in type ? { ...options, shards: options?.shards ?? shards } : options);
    const app = defineApp(() => new Map(this.#applications.map((one) => [one, one[code](cluster)])));
    const process: Process = {
      cluster,
      services: app(cluster, this.database.factory),
      rejecters: new Set(),
      probe: { atMs: -Infinity, isReady: false },
    };
    this.#processes.add(process);
    return process;
  }

  #removeEndedProcesses(): void {
    for (const process of this.#processes) {
      if (!(process.cluster.system.runtime as SimulatedRuntime).isDead) continue;
      this.#processes.delete(process);
      for (const reject of process.rejecters) reject(new ConnectionError('The process has ended.'));
    }
  }
}
