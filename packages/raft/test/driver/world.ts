// A simulation of complete Raft nodes, each with its own clock, disk and network connections.
import {
  formatAddress,
  isActorError,
  type Logger,
  type Metrics,
  type NodeAddress,
  type ProposeOptions,
  type ReadOptions,
  silentLogger,
} from '@actor/core';
import {
  noMetrics,
  pluginHost,
  type PluginHost,
  type Timing,
  type TransportFactory,
} from '@actor/core/plugin';
import type { ConsensusContext } from '@actor/core/plugin';
import {
  Chronicle,
  FaultNetwork,
  rejection,
  SimulatedFiles,
  Simulation,
  type SimulatedRuntime,
} from '@actor/core/testkit';
import { memory, memoryFabric, type MemoryFabric } from '@actor/transport-memory';
import { fileStorage, raft, type RaftConsensus, type RaftOptions } from '../../src/index.ts';

export const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
export const text = (data: Uint8Array): string => new TextDecoder().decode(data);

/** Returns the promise's rejection as the string `CODE outcome`. */
export async function failureOf(promise: Promise<unknown>): Promise<string> {
  const error = await rejection(promise, 'the call that is expected to fail');
  return isActorError(error) ? `${error.code} ${error.outcome}` : String(error);
}

export interface SimulatedNode {
  readonly nodeId: string;
  readonly runtime: SimulatedRuntime;
  readonly host: PluginHost;
  readonly machine: Chronicle;
  readonly raft: RaftConsensus;
  /** The messages that the node logged as warnings or errors. */
  readonly warnings: string[];
}

export interface NodeOptions extends Partial<RaftOptions> {
  readonly clusterName?: string;
  readonly disk?: SimulatedFiles;
  /** The name of the simulated process, for running two nodes with one name. @defaultValue the node id */
  readonly process?: string;
  readonly machine?: Chronicle;
  readonly metrics?: Metrics;
  /** What a cluster's discovery adds to the context. */
  readonly discovery?: Pick<ConsensusContext, 'candidates' | 'areCandidatesKnown' | 'isComplete'>;
  readonly isPermanentObserver?: boolean;
}

export interface WorldOptions extends Partial<RaftOptions> {
  readonly seed?: number;
  readonly timing?: Partial<Timing>;
  /** The transport's maximum frame size. */
  readonly frameMaxBytes?: number;
}

export class World {
  readonly simulation: Simulation;
  readonly network: FaultNetwork;
  readonly nodes: Map<string, SimulatedNode> = new Map();
  readonly #fabric: MemoryFabric = memoryFabric();
  readonly #disks = new Map<string, SimulatedFiles>();
  readonly #names: readonly string[];
  readonly #options: Partial<RaftOptions>;
  readonly #timing: Partial<Timing>;
  readonly #transport: TransportFactory;
  #moves = 1;

  /** @param names - The nodes to configure as peers, one letter per node. */
  constructor(names: string, { seed = 1, timing = {}, frameMaxBytes, ...options }: WorldOptions = {}) {
    this.simulation = new Simulation({ seed });
    this.network = new FaultNetwork({ seed, conditions: { delayMinMs: 0.1, delayMeanMs: 0.3 } });
    this.#names = [...names];
    this.#options = options;
    this.#timing = timing;
    this.#transport = this.network.wrap(memory({ fabric: this.#fabric, frameMaxBytes }));
  }

  /** Starts a cluster and resolves once it has a leader. */
  static async running(names: string, options: WorldOptions = {}): Promise<World> {
    const world = new World(names, options);
    await world.start(names);
    await world.leader();
    return world;
  }

  disk(nodeId: string): SimulatedFiles {
    const disk = this.#disks.get(nodeId) ?? new SimulatedFiles({ simulation: this.simulation, node: nodeId });
    this.#disks.set(nodeId, disk);
    return disk;
  }

  addressOf(nodeId: string): NodeAddress {
    return { host: `${nodeId}${this.#moves}`, port: 1 };
  }

  /** Gives nodes new addresses the next time they start. */
  move(): void {
    this.#moves += 1;
  }

  /** Creates a node in a new simulated process, without starting it. */
  make(nodeId: string, options: NodeOptions = {}): SimulatedNode {
    const {
      clusterName = 'test',
      process = nodeId,
      disk = this.disk(nodeId),
      machine = new Chronicle(),
      metrics = noMetrics,
      discovery,
      isPermanentObserver,
      ...own
    } = options;
    const runtime = this.simulation.runtime(process);
    const warnings: string[] = [];
    const recordWarning: Logger['warn'] = (...args: readonly unknown[]) =>
      void warnings.push(String(args.at(-1)));
    const host = pluginHost({
      nodeId,
      runtime,
      clusterName,
      listen: this.addressOf(nodeId),
      timing: this.#timing,
      transport: this.#transport,
      files: disk.of(runtime),
      metrics,
      logger: { ...silentLogger, warn: recordWarning, error: recordWarning },
    });
    const peers = this.#names.map((name) => formatAddress(this.addressOf(name)));
    const storage = fileStorage({ dir: 'data', segmentBytes: 262_144 });
    const plugin = raft({ storage, peers, ...this.#options, ...own });
    const node = {
      nodeId,
      runtime,
      host,
      machine,
      warnings,
      raft: plugin({ ...host.context, ...discovery, isPermanentObserver, machine }),
    };
    this.nodes.set(nodeId, node);
    return node;
  }

  /** Starts the nodes concurrently. `names` has one letter per node. */
  async start(names: string, options: NodeOptions = {}): Promise<void> {
    const start = async (name: string): Promise<void> => {
      const { host, raft } = this.make(name, options);
      await host.start();
      await raft.start();
    };
    await this.settle(Promise.all([...names].map(start)));
  }

  /** Stops the nodes gracefully and concurrently. `names` has one letter per node. */
  async stop(names: string, { isLeaving = false } = {}): Promise<void> {
    const stop = async (name: string): Promise<void> => {
      const { host, raft, runtime } = this.node(name);
      if (isLeaving) await raft.leave();
      await raft.stop();
      await host.stop();
      runtime.kill();
      this.nodes.delete(name);
    };
    await this.settle(Promise.all([...names].map(stop)));
  }

  /** Removes the nodes from the cluster and then stops them. */
  leave(names: string): Promise<void> {
    return this.stop(names, { isLeaving: true });
  }

  /** Kills the node as `kill -9` would. With `losesPower`, its unsynced writes may be lost too. */
  crash(nodeId: string, { losesPower = false } = {}): void {
    this.simulation.kill(nodeId);
    this.#fabric.crash(this.addressOf(nodeId));
    this.nodes.delete(nodeId);
    if (losesPower) this.disk(nodeId).losePower();
  }

  /** Replaces the node's disk with an empty one. */
  wipe(nodeId: string): void {
    this.#disks.delete(nodeId);
  }

  /** Returns a copy of the node's disk. */
  image(nodeId: string): SimulatedFiles {
    return this.disk(nodeId).image(`${nodeId}/image`);
  }

  /** Replaces the node's disk with an image. */
  restore(nodeId: string, image: SimulatedFiles): void {
    this.#disks.set(nodeId, image);
  }

  node(nodeId: string): SimulatedNode {
    const node = this.nodes.get(nodeId);
    if (node === undefined) throw new Error(`node ${nodeId} is not running`);
    return node;
  }

  /** Proposes a line and returns the state machine's result. */
  async propose(nodeId: string, line: string, options?: ProposeOptions): Promise<string> {
    const receipt = await this.settle(this.node(nodeId).raft.propose(bytes(line), options));
    return receipt.kind === 'committed' ? text(receipt.result) : receipt.kind;
  }

  async read(nodeId: string, options?: ReadOptions): Promise<string> {
    return text(await this.settle(this.node(nodeId).raft.read(options)));
  }

  failure(promise: Promise<unknown>): Promise<string> {
    return this.settle(failureOf(promise));
  }

  /** Resolves with the leader once all running nodes follow it. */
  async leader(): Promise<SimulatedNode> {
    const running = [...this.nodes.values()];
    const leader = (): SimulatedNode | undefined => running.find(({ raft }) => raft.status() === 'leader');
    const isKnown = (name?: string): boolean => running.every(({ raft }) => raft.leader() === name);
    await this.until(
      () => leader() !== undefined && isKnown(leader()?.nodeId),
      'all nodes follow one leader',
    );
    return leader() as SimulatedNode;
  }

  /** Returns the first node that is not the leader. */
  follower(): SimulatedNode {
    const [first] = this.followers();
    if (first === undefined) throw new Error('there is no follower');
    return first;
  }

  /** Returns the nodes that are not the leader, sorted by name. */
  followers(): readonly SimulatedNode[] {
    const running = [...this.nodes.values()].sort((a, b) => (a.nodeId < b.nodeId ? -1 : 1));
    return running.filter(({ raft }) => raft.status() !== 'leader');
  }

  /** Returns the members as the node sees them, with observers in parentheses: `a b (c)`. */
  members(nodeId: string): string {
    const members = this.node(nodeId).raft.nodes();
    return members.map(({ isVoter, nodeId: name }) => (isVoter ? name : `(${name})`)).join(' ');
  }

  until(predicate: () => boolean, what: string, withinMs = 20_000): Promise<void> {
    return this.simulation.runUntil(predicate, { what, withinMs });
  }

  settle<T>(promise: PromiseLike<T>): Promise<T> {
    return this.simulation.settle(promise);
  }
}
