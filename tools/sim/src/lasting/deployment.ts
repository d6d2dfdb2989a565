// The nodes of `pnpm sim lasting`. Each hosts everything, and has separate disks for its log and its replica.
import { ClusterManager, replicatedState } from '@actor/cluster';
import { type Logger, silentLogger, type StateStore, type StateStoreFactory } from '@actor/core';
import { storeObservers } from '@actor/core/internal';
import { type FileSystem, messageOf } from '@actor/core/plugin';
import { FaultNetwork, SimulatedFiles, type SimulatedRuntime, type Simulation } from '@actor/core/testkit';
import { gossip } from '@actor/gossip';
import { fileStorage, memoryStorage, raft } from '@actor/raft';
import { simulatedReplica } from '@actor/storage-lmdb';
import { memory, memoryFabric } from '@actor/transport-memory';
import { ConnectionPool } from './connection-pool.ts';
import { LinkedDatabase } from './database.ts';
import { createChief, createJournal } from './entities.ts';
import { Effects, hostFolders } from './folders.ts';
import { hasStoreGroup, isLoad, type Plan, type Role } from './plan.ts';

export const shardCount = 30;
export const firstVersion = 5;
/** A healthy link has no delay, which saves one simulated event per frame. */
export const healthyLink = { delayMinMs: 0, delayMeanMs: 0, lossRate: 0 };
/** Far below the default, so that a stalled replica blocks within seconds of a light load. */
const pendingMaxBytes = 16_384;
const replicaDir = 'states';
/** The time between a node's last call and its shutdown, in which its calls end. */
const drainMs = 6_000;
const readyWithinMs = 120_000;

interface Observer {
  onSingletonAct(node: string, epoch: number | undefined): void;
  /** Called when a deploy has replaced a node, and the new one is ready. */
  onReplaced(node: Node): void;
  /** Receives the nodes' log lines. */
  readonly onLog: ((line: string) => void) | undefined;
}

export type Node = ReturnType<Deployment['createNode']>;

type Disks = Readonly<Record<'log' | 'replica', SimulatedFiles>>;

export class Deployment {
  readonly simulation: Simulation;
  readonly network: FaultNetwork;
  readonly database: LinkedDatabase;
  readonly effects = new Effects();
  /** The warnings and errors that the nodes have logged. */
  readonly warnings: string[] = [];
  readonly #plan: Plan;
  readonly #observer: Observer;
  readonly #fabric = memoryFabric();
  #nodes: readonly Node[];
  #protection: { readonly probeTimeoutMs?: number } = {};

  constructor(simulation: Simulation, plan: Plan, observer: Observer) {
    this.simulation = simulation;
    this.#plan = plan;
    this.#observer = observer;
    const noticeMs = simulation.random('network').pick([0, 5_000]);
    this.network = new FaultNetwork({ seed: simulation.seed, noticeMs });
    this.network.set(healthyLink);
    this.database = new LinkedDatabase(simulation, plan.totalMaxBytes);
    this.#nodes = Array.from({ length: plan.nodes }, (_, at) => this.createNode(`n${at}`));
  }

  /** The nodes that get calls, which are all but the one that a deploy is replacing. */
  get nodes(): readonly Node[] {
    return this.#nodes;
  }

  /** Lets a node that has joined get calls. */
  add(node: Node): void {
    this.#nodes = [...this.#nodes, node];
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.simulation.after(ms, resolve));
  }

  /** Resolves when all nodes are ready, and with three or more, the control group and the store's group have different leaders. */
  async start(): Promise<void> {
    await Promise.all(this.nodes.map(({ cluster }) => cluster.start()));
    for (let attempt = 0; attempt < 20; attempt += 1) {
      await this.#waitUntilReady();
      const [control, store] = this.leaders();
      if (control === undefined) continue;
      if (!hasStoreGroup(this.#plan.backend)) return;
      // One of two voters can't elect itself while the other is isolated.
      if (store !== undefined && (store !== control || this.#plan.nodes === 2)) return;
      const mend = this.network.isolate(control);
      await this.sleep(4_000);
      mend();
    }
    throw new Error('The groups never got different leaders.');
  }

  /** Restarts one node after another, each when the one before is ready. */
  async deploy(): Promise<void> {
    for (const node of this.#nodes) await this.replace(node);
  }

  /** Restarts a node on its disks, and resolves when it is ready. */
  async replace(
    old: Node,
    { version = firstVersion, crashes = false, downMs = 1_000, stop = () => old.cluster.stop() } = {},
  ): Promise<void> {
    const at = this.#nodes.indexOf(old);
    this.#nodes = this.#nodes.toSpliced(at, 1);
    await this.sleep(drainMs);
    if (!crashes) await stop();
    await this.sleep(0);
    this.simulation.kill(old.name);
    if (crashes) this.#fabric.crash({ host: old.name, port: 1 });
    await this.sleep(downMs);
    const node = this.createNode(old.name, old.disks, version);
    await node.cluster.start();
    for (let waitedMs = 0; !node.cluster.health().ready; waitedMs += 500) {
      if (waitedMs >= readyWithinMs)
        throw new Error(
          `${node.name} did not get ready in the deploy: ${node.cluster.health().reasons.join(' ')}`,
        );
      await this.sleep(500);
    }
    this.#nodes = this.#nodes.toSpliced(at, 0, node);
    this.#observer.onReplaced(node);
  }

  /** Describes the shard counts if a node owns less than half of an even split. */
  imbalance(): string | undefined {
    const counts = this.#nodes.map(shardsOf);
    const isBalanced = counts.every((count) => 2 * count >= shardCount / counts.length);
    return isBalanced ? undefined : `the nodes own ${counts.join(', ')} of ${shardCount} shards`;
  }

  /** Keeps the nodes, and those that replace them, from giving up. */
  turnProtectionOff(): void {
    this.#protection = { probeTimeoutMs: Infinity };
    for (const { cluster } of this.#nodes) cluster.reconfigure(this.#protection);
  }

  /** Returns the leader of the control group, and that of the store's group if there is one. */
  leaders(): readonly (string | undefined)[] {
    const [control, ...others] = this.nodes[0]?.cluster.inspect().groups ?? [];
    // A store on disk has two groups, of which the last one holds the states.
    return [control, ...others.slice(-1)].map((group) => group?.leader);
  }

  roleOf({ name, cluster }: Node): Role {
    const [control, store] = this.leaders();
    if (name === control) return 'control-leader';
    if (name === store) return 'store-leader';
    return cluster.role() === 'observer' ? 'observer' : 'follower';
  }

  createNode(name: string, disks = this.#createDisks(name), version = firstVersion) {
    const { simulation, database } = this;
    const { backend, nodes, hasGossip, entitiesMaxBytes } = this.#plan;
    const observer = this.#observer;
    const runtime = simulation.runtime(name);
    if (this.#plan.part === 'processor') {
      // A node can only react to a long handler if its clock advances meanwhile, as a real one does.
      const clock = runtime.monotonicMs.bind(runtime);
      runtime.monotonicMs = () => clock() + Math.max(0, runtime.heldUntilUs / 1_000 - simulation.nowMs);
    }
    const storage =
      backend === 'memory' ? memoryStorage() : fileStorage({ dir: 'raft', segmentBytes: 1_048_576 });
    const cluster = new ClusterManager({
      clusterName: 'lasting',
      nodeName: name,
      appVersion: `${version}`,
      host: name,
      port: 1,
      runtime,
      files: mount(disks.log.of(runtime), disks.replica.of(runtime)),
      transport: this.network.wrap(memory({ fabric: this.#fabric })),
      joinAddresses: ['n0', 'n1', 'n2'].slice(0, nodes).map((host) => ({ host, port: 1 })),
      consensus: backend === 'database' ? database.consensus : raft({ storage }),
      ...(hasGossip && { gossip: gossip() }),
      ...this.#protection,
      entitiesMaxBytes,
      logger: createLogger(name, (line) => {
        if (!line.startsWith(`${name} info`)) this.warnings.push(line);
        observer.onLog?.(line);
      }),
    });
    const stores: StateStore[] = [];
    storeObservers.set(runtime, (created) => void stores.push(created));
    const pool = new ConnectionPool(runtime);
    const store = this.#createStore(name, runtime, pool);
    const journals = cluster.entities(createJournal(runtime), { store, shards: shardCount });
    const singleton = createChief((epoch) => observer.onSingletonAct(name, epoch));
    const chief = cluster.singleton(singleton, { name: 'chief', store });
    const application =
      this.#plan.part === 'limit'
        ? hostFolders(cluster, store, { runtime, effects: this.effects, nowMs: () => simulation.nowMs })
        : undefined;
    return { name, runtime, disks, pool, stores, cluster, journals, chief, application };
  }

  #createDisks(name: string): Disks {
    const { simulation } = this;
    return {
      log: new SimulatedFiles({ simulation, node: name }),
      replica: new SimulatedFiles({ simulation, node: `${name}/${replicaDir}` }),
    };
  }

  #createStore(name: string, runtime: SimulatedRuntime, pool: ConnectionPool): StateStoreFactory {
    const { backend, fault, part, totalMaxBytes } = this.#plan;
    // Behind a slow link, the real store batches its calls. This one doesn't, so it would fill the pool too soon.
    if (!hasStoreGroup(backend))
      return () => this.database.connect(name, runtime, isLoad(fault) ? pool : undefined);
    if (backend !== 'disk') return replicatedState({ totalMaxBytes });
    // Each commit of a simulated replica writes all its data, so the runs with much data commit less often.
    const replica = { dir: replicaDir, pendingMaxBytes: part === 'limit' ? 1_000_000 : pendingMaxBytes };
    return replicatedState({ totalMaxBytes, storage: simulatedReplica(replica) });
  }

  async #waitUntilReady(): Promise<void> {
    for (let waitedMs = 0; waitedMs < readyWithinMs; waitedMs += 3_000) {
      await this.sleep(3_000);
      if (this.nodes.every(({ cluster }) => cluster.health().ready)) return;
    }
    throw new Error('The nodes did not get ready before the fault.');
  }
}

export const shardsOf = ({ cluster }: Node): number =>
  cluster.inspect().shards.find(({ kind }) => kind === 'journal')?.owned ?? 0;

/** Returns a file system that has the replica's directory on a volume of its own. */
function mount(root: FileSystem, replica: FileSystem): FileSystem {
  const volumeOf = (path: string): FileSystem => (path.startsWith(replicaDir) ? replica : root);
  return {
    list: (path) => volumeOf(path).list(path),
    lock: (path) => volumeOf(path).lock(path),
    makeDirectory: (path) => volumeOf(path).makeDirectory(path),
    open: (path, ...rest) => volumeOf(path).open(path, ...rest),
    rename: (from, to) => volumeOf(from).rename(from, to),
    syncDirectory: (path) => volumeOf(path).syncDirectory(path),
    unlink: (path) => volumeOf(path).unlink(path),
  };
}

export function createLogger(node: string, write: (line: string) => void, bindings: object = {}): Logger {
  const show = (_: string, value: unknown): unknown =>
    value instanceof Error || typeof value === 'bigint' ? messageOf(value) : value;
  const at = (level: string) => (first: object | string, text?: string) => {
    const [fields, message] = typeof first === 'string' ? [{}, first] : [first, text];
    write(`${node} ${level}: ${message} ${JSON.stringify({ ...bindings, ...fields }, show)}`);
  };
  return {
    ...silentLogger,
    info: at('info'),
    warn: at('warn'),
    error: at('error'),
    child: (more) => createLogger(node, write, { ...bindings, ...more }),
  };
}
