// The machines of `pnpm sim bootstrap`. Each runs one node with a counter, and can be stopped, killed and wiped.
import { ClusterManager, replicatedState } from '@actor/cluster';
import { ask, durable, type Logger, type NodeAddress, protocol, silentLogger } from '@actor/core';
import { type DiscoveryFactory } from '@actor/core/plugin';
import {
  FaultNetwork,
  type RandomStream,
  SimulatedFiles,
  type SimulatedRuntime,
  type Simulation,
} from '@actor/core/testkit';
import { fileStorage, memoryStorage, raft, type RaftConsensus } from '@actor/raft';
import { simulatedReplica } from '@actor/storage-lmdb';
import { memory, memoryFabric } from '@actor/transport-memory';
import type { Plan } from './plan.ts';

const counter = durable(protocol('counter', { add: ask<number, number>() }), {
  state: () => ({ total: 0 }),
  on: { add: (ctx, amount) => (ctx.state.total += amount) },
});

export interface RunningNode {
  readonly name: string;
  readonly cluster: ClusterManager;
  /** The nodes whose addresses this one was given. */
  readonly list: readonly string[];
  readonly add: (amount: number) => Promise<number>;
}

const aliasSuffix = '.shop';

export class Machines {
  readonly network: FaultNetwork;
  readonly running = new Map<string, RunningNode>();
  readonly #simulation: Simulation;
  readonly #plan: Plan;
  readonly #log: (line: string) => void;
  readonly #clockRandom: RandomStream;
  readonly #fabric = memoryFabric();
  readonly #disks = new Map<string, SimulatedFiles>();
  readonly #plugins = new Map<string, RaftConsensus>();
  /** The names in the registry, which is stale: it keeps listing the nodes that have stopped. */
  readonly #registered = new Set<string>();
  #diskCount = 0;

  constructor(simulation: Simulation, plan: Plan, log: (line: string) => void) {
    this.#simulation = simulation;
    this.#plan = plan;
    this.#log = log;
    this.#clockRandom = simulation.random('clocks');
    this.network = new FaultNetwork({
      seed: simulation.seed,
      conditions: { delayMinMs: 0.1, delayMeanMs: 1 },
    });
    const find = this.#fabric.find.bind(this.#fabric);
    const doNamesResolve = (): boolean => simulation.nowMs >= (plan.namesResolveAtMs ?? 0);
    this.#fabric.find = ({ host, port }) =>
      find({ host: doNamesResolve() ? host.replace(aliasSuffix, '') : host, port });
  }

  /** Returns the id of the cluster that the machine's node runs in, or has on its disk. */
  clusterIdOf(name: string): string | undefined {
    return this.#plugins.get(name)?.clusterId;
  }

  /** Returns whether the node has founded a cluster without asking others, and another cluster has it as a member. */
  isStray(name: string): boolean {
    const own = this.#plugins.get(name);
    const claimsIt = (other: RaftConsensus | undefined): boolean =>
      other !== undefined &&
      other.status() !== 'stopped' &&
      other.clusterId !== own?.clusterId &&
      other.nodes().some(({ nodeId }) => nodeId === name);
    const others = Array.from(this.running.keys(), (other) => this.#plugins.get(other));
    return own?.isProvisional === true && own.isFounder && others.some(claimsIt);
  }

  start(name: string, list: readonly string[], bootstrapExpect: number | undefined): void {
    const { source, storage } = this.#plan;
    const runtime = this.#simulation.runtime(name);
    this.#skewClock(runtime);
    const addresses = list.map((other) => this.#addressOf(other));
    const createRaft = raft({
      storage: storage === 'memory' ? memoryStorage() : fileStorage({ dir: 'raft', segmentBytes: 262_144 }),
      bootstrapWithAll: this.#plan.configuration.bootstrapWithAll,
    });
    const cluster = new ClusterManager({
      clusterName: 'shop',
      nodeName: name,
      host: name,
      port: 1,
      runtime,
      bootstrapExpect,
      logger: this.#createLogger(name),
      files: this.#diskOf(name).of(runtime),
      transport: this.network.wrap(memory({ fabric: this.#fabric })),
      joinAddresses: source === 'joinAddresses' ? addresses : [],
      discovery: source === 'static' || source === 'registry' ? this.#createDiscovery(name, list) : undefined,
      consensus: (context) => {
        const plugin = createRaft(context);
        this.#plugins.set(name, plugin);
        return plugin;
      },
    });
    const replica = storage === 'replicas on disk' ? simulatedReplica({ dir: 'states' }) : undefined;
    const counters = cluster.entities(counter, { store: replicatedState({ storage: replica }), shards: 2 });
    const add = (amount: number): Promise<number> => counters.get('visits').ask.add(amount);
    this.running.set(name, { name, cluster, list, add });
    cluster
      .start()
      .then(() => (source === 'join()' && list.length > 0 ? cluster.join(addresses) : undefined))
      .catch((error: unknown) => this.#log(`${name}: ${String(error)}`));
  }

  async stop(name: string): Promise<void> {
    await this.running.get(name)?.cluster.stop();
    this.kill(name);
  }

  kill(name: string): void {
    this.#simulation.kill(name);
    this.#fabric.crash({ host: name, port: 1 });
    this.running.delete(name);
  }

  wipe(name: string): void {
    this.#disks.delete(name);
    this.#plugins.delete(name);
  }

  /** A machine may boot with a wrong time, which NTP corrects some seconds later. */
  #skewClock(runtime: SimulatedRuntime): void {
    const skewMs = this.#clockRandom.pick([0, 0, -3_600_000, 3_600_000]);
    runtime.jump(skewMs);
    runtime.after(this.#clockRandom.between(1_000, 10_000), () => runtime.jump(-skewMs));
  }

  #addressOf(name: string): NodeAddress {
    return { host: this.#plan.namesResolveAtMs === undefined ? name : name + aliasSuffix, port: 1 };
  }

  #diskOf(name: string): SimulatedFiles {
    const simulation = this.#simulation;
    const disk =
      this.#disks.get(name) ?? new SimulatedFiles({ simulation, node: `${name}/${(this.#diskCount += 1)}` });
    this.#disks.set(name, disk);
    return disk;
  }

  #createDiscovery(name: string, list: readonly string[]): DiscoveryFactory {
    const complete = this.#plan.source === 'static';
    const availableAtMs = this.#simulation.nowMs + this.#plan.discoveryDelayMs;
    return () => ({
      complete,
      start: async () => {},
      stop: async () => {},
      register: async () => void this.#registered.add(name),
      [Symbol.asyncDispose]: async () => {},
      async *watch() {},
      deregister: async () => {},
      discover: async () => {
        if (this.#simulation.nowMs < availableAtMs) throw new Error('Discovery is unavailable.');
        return Array.from(complete ? list : this.#registered, (other) => ({
          address: this.#addressOf(other),
        }));
      },
    });
  }

  #createLogger(name: string): Logger {
    const log = (fields: object | string, message?: string): void =>
      this.#log(`${name}: ${typeof fields === 'string' ? fields : message}`);
    const logger: Logger = { ...silentLogger, info: log, warn: log, error: log, child: () => logger };
    return logger;
  }
}
