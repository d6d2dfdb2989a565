// The nodes of `pnpm sim lasting --copies`. Three host the journals, and two others only the bystanders, so that those
// keep running during a restore.
import { ClusterManager } from '@actor/cluster';
import { FaultNetwork, SimulatedFiles, type SimulatedRuntime, type Simulation } from '@actor/core/testkit';
import { postgres } from '@actor/postgres';
import { fileStorage, raft } from '@actor/raft';
import { memory, memoryFabric } from '@actor/transport-memory';
import { workflows } from '@actor/workflow';
import { SimulatedDatabase } from '../../../dist/simulated-postgres/test/simulated-database.js';
import { SimulatedStoreServer } from '../../../dist/simulated-postgres/test/simulated-store-server.js';
import { createLogger, healthyLink } from '../deployment.ts';
import { bystander, job, journal } from './entities.ts';

/** With `same-server`, the consensus restarts and fails over together with the journals' store. */
export const consensusKinds = ['raft', 'other-server', 'same-server'] as const;
export const hostNames = ['h0', 'h1', 'h2'];
export const frontNames = ['f0', 'f1'];

export interface Node {
  readonly cluster: ClusterManager;
  readonly runtime: SimulatedRuntime;
}

export class Deployment {
  readonly simulation: Simulation;
  readonly consensusKind: (typeof consensusKinds)[number];
  readonly consensusTables = new SimulatedDatabase();
  readonly nodes = new Map<string, Node>();
  /** The server at the journals' address. */
  server = new SimulatedStoreServer('original');
  readonly #bystanderServer = new SimulatedStoreServer('bystanders');
  readonly #network: FaultNetwork;
  readonly #fabric = memoryFabric();
  readonly #disks = new Map<string, SimulatedFiles>();
  readonly #onLog: (line: string) => void;

  constructor(simulation: Simulation, onLog: (line: string) => void) {
    this.simulation = simulation;
    this.#onLog = onLog;
    this.consensusKind = simulation.random('consensus').pick(consensusKinds);
    this.consensusTables.begin(simulation);
    this.#network = new FaultNetwork({ seed: simulation.seed, noticeMs: 0 });
    this.#network.set(healthyLink);
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.simulation.after(ms, resolve));
  }

  node(name: string): Node {
    const node = this.nodes.get(name);
    if (node === undefined) throw new Error(`${name} is not running.`);
    return node;
  }

  /** @param wrongServer - the server that the node has instead of the journals' address */
  async start(name: string, wrongServer?: SimulatedStoreServer): Promise<void> {
    const { simulation } = this;
    await this.sleep(10);
    const runtime = simulation.runtime(name);
    const disk = this.#disks.get(name) ?? new SimulatedFiles({ simulation, node: name });
    this.#disks.set(name, disk);
    const cluster = new ClusterManager({
      clusterName: 'copies',
      nodeName: name,
      host: name,
      port: 1,
      runtime,
      files: disk.of(runtime),
      transport: this.#network.wrap(memory({ fabric: this.#fabric })),
      joinAddresses: [...frontNames, ...hostNames].map((host) => ({ host, port: 1 })),
      consensus:
        this.consensusKind === 'raft'
          ? raft({ storage: fileStorage({ dir: 'raft', segmentBytes: 1_048_576 }) })
          : Object.assign(this.consensusTables.consensus, postgres().consensus),
      logger: createLogger(name, this.#onLog),
    });
    this.nodes.set(name, { cluster, runtime });
    if (hostNames.includes(name)) {
      const store = () => SimulatedStoreServer.connect(runtime, () => wrongServer ?? this.server);
      cluster.entities(journal, { store, shards: 6 });
      workflows(cluster, job, { store, shards: 3 });
    } else {
      const store = () => SimulatedStoreServer.connect(runtime, () => this.#bystanderServer);
      cluster.entities(bystander, { store, shards: 4 });
    }
    await cluster.start();
  }

  async stop(name: string): Promise<void> {
    await this.node(name).cluster.stop();
    await this.sleep(0);
    this.crash(name);
  }

  crash(name: string): void {
    this.nodes.delete(name);
    this.simulation.kill(name);
    void this.#fabric.crash({ host: name, port: 1 });
  }

  /** @throws Error if a node is not ready within a minute. */
  async waitUntilReady(): Promise<void> {
    const reasons = (): readonly string[] =>
      [...this.nodes].flatMap(([name, { cluster }]) =>
        cluster.health().reasons.map((why) => `${name}: ${why}`),
      );
    for (let waitedMs = 0; reasons().length > 0; waitedMs += 250) {
      if (waitedMs > 60_000) throw new Error(`Some nodes are not ready. ${reasons().join(' ')}`);
      await this.sleep(250);
    }
  }
}
