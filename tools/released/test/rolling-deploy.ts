// A simulated cluster of three Raft nodes with the replicated store, whose nodes can be replaced with other packages.

import type { ClusterManager } from '@actor/cluster';
import type { StateStoreFactory } from '@actor/core';
import { SimulatedFiles, type SimulatedRuntime, Simulation } from '@actor/core/testkit';
import { memory, memoryFabric } from '@actor/transport-memory';
import { expect } from 'vitest';
import { current, type Packages, released } from './versions.int.ts';

const nodeNames = ['a', 'b', 'c'] as const;
type NodeName = (typeof nodeNames)[number];

/** A deploy and its rollback, and then a second deploy. Each step replaces one node. */
export const deploySteps: readonly (readonly [NodeName, Packages])[] = [current, released, current].flatMap(
  (packages) => nodeNames.map((name) => [name, packages] as const),
);

/** Builds the application on a node from that node's packages. */
type Host<App> = (packages: Packages, cluster: ClusterManager, store: StateStoreFactory) => App;

export class RollingDeploy<App> {
  readonly simulation: Simulation;
  readonly #host: Host<App>;
  readonly #fabric = memoryFabric();
  readonly #disks = new Map<string, SimulatedFiles>();
  readonly #nodes = new Map<NodeName, { cluster: ClusterManager; runtime: SimulatedRuntime; app: App }>();
  #skippedMs = 0;

  constructor(seed: number, host: Host<App>) {
    this.simulation = new Simulation({ seed });
    this.#host = host;
  }

  /** The application on each node. */
  get apps(): App[] {
    return [...this.#nodes.values()].map(({ app }) => app);
  }

  /** Returns the application on a node that stays up while the given one is replaced. */
  beside(name: NodeName): App {
    return (this.#nodes.get(name === 'a' ? 'b' : 'a') ?? expect.unreachable()).app;
  }

  /** Starts all nodes on the release. */
  async start(): Promise<void> {
    await this.settle(Promise.all(nodeNames.map((name) => this.#start(name, released))));
    await this.#stabilize();
  }

  async replace(name: NodeName, packages: Packages, ending: 'stop' | 'crash'): Promise<void> {
    if (ending === 'stop') await this.settle(this.#nodes.get(name)?.cluster.stop() ?? expect.unreachable());
    this.simulation.kill(name);
    if (ending === 'crash') this.#fabric.crash({ host: name, port: 1 });
    await this.settle(this.#start(name, packages));
    await this.#stabilize();
  }

  /** Moves all wall clocks, and gives the nodes time to notice it. */
  async skip(ms: number): Promise<void> {
    this.#skippedMs += ms;
    for (const { runtime } of this.#nodes.values()) runtime.jump(ms);
    await this.simulation.advance(15_000);
  }

  settle<T>(promise: PromiseLike<T>): Promise<T> {
    return this.simulation.settle(promise, { withinMs: 600_000 });
  }

  /** Starts a further node on the current code, which doesn't host the application. */
  async addNode(name: string): Promise<ClusterManager> {
    const { cluster } = this.#create(name, current);
    await this.settle(cluster.start());
    return cluster;
  }

  #start(name: NodeName, packages: Packages): Promise<unknown> {
    const { cluster, runtime } = this.#create(name, packages);
    const app = this.#host(packages, cluster, packages.cluster.replicatedState());
    this.#nodes.set(name, { cluster, runtime, app });
    return cluster.start();
  }

  #create(name: string, packages: Packages) {
    const runtime = this.simulation.runtime(name);
    runtime.jump(this.#skippedMs);
    const disk = this.#disks.get(name) ?? new SimulatedFiles({ simulation: this.simulation, node: name });
    this.#disks.set(name, disk);
    const cluster = new packages.cluster.ClusterManager({
      clusterName: 'shop',
      nodeName: name,
      host: name,
      port: 1,
      runtime,
      files: disk.of(runtime),
      logger: packages.core.silentLogger,
      transport: memory({ fabric: this.#fabric }),
      consensus: packages.raft.raft({
        storage: packages.raft.fileStorage({ dir: 'data', segmentBytes: 262_144 }),
      }),
      joinAddresses: nodeNames.map((other) => `${other}:1`),
      bootstrapExpect: 3,
    });
    return { cluster, runtime };
  }

  /** Waits until every node is ready and has shards, so that both versions take part. */
  async #stabilize(): Promise<void> {
    const isServing = ({ cluster }: { cluster: ClusterManager }): boolean =>
      cluster.health().ready && cluster.inspect().shards.some(({ owned }) => owned > 0);
    for (let seconds = 0; ![...this.#nodes.values()].every(isServing); seconds += 1) {
      expect(seconds, 'the seconds until all nodes have shards').toBeLessThan(300);
      await this.simulation.advance(1_000);
    }
  }
}
