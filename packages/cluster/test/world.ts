// Test helpers that run complete nodes in one simulation. Each node is a simulated process on the memory
// transport, behind a network with injectable faults.

import { FeedSource, type Logger, type NodeInfo } from '@actor/core';
import { type DiscoveryFactory } from '@actor/core/plugin';
import { FaultNetwork, SimulatedFiles, Simulation, type SimulatedRuntime } from '@actor/core/testkit';
import { memory, memoryFabric } from '@actor/transport-memory';
import { gossip } from '@actor/gossip';
import { fileStorage, raft } from '@actor/raft';
import { ClusterManager, type ClusterConfig, type ClusterEvent } from '../src/index.ts';

export interface TestNode {
  readonly cluster: ClusterManager;
  readonly runtime: SimulatedRuntime;
  readonly events: ClusterEvent[];
}

/**
 * The membership plugin under test. `MEMBERSHIP=gossip` runs the same tests with gossip instead of
 * heartbeats.
 */
const membershipConfig: Partial<ClusterConfig> =
  process.env['MEMBERSHIP'] === 'gossip' ? { gossip: gossip() } : {};

export class World {
  readonly simulation: Simulation;
  readonly network: FaultNetwork;
  readonly fabric = memoryFabric();
  readonly seats = new Map<string, TestNode>();
  readonly disks = new Map<string, SimulatedFiles>();
  readonly #duplicateLogKeys = new Set<string>();

  constructor(seed = 1) {
    this.simulation = new Simulation({ seed });
    this.network = new FaultNetwork({ seed, conditions: { delayMinMs: 0.2, delayMeanMs: 0.5 } });
  }

  /** Returns the config of a node at `<name>.test:1`, with the nodes `a`, `b` and `c` as its seeds. */
  config(name: string, changes: Partial<ClusterConfig> = {}): ClusterConfig {
    return {
      clusterName: 'test',
      nodeName: name,
      host: `${name}.test`,
      port: 1,
      transport: this.network.wrap(memory({ fabric: this.fabric })),
      joinAddresses: ['a.test:1', 'b.test:1', 'c.test:1'],
      maxRetries: 2,
      runtime: changes.runtime ?? this.runtime(name),
      logger: this.#createLogger(),
      ...membershipConfig,
      ...changes,
    };
  }

  /**
   * Returns the options for Raft on a disk that survives restarts. Kills any earlier process with this name.
   */
  withRaft(name: string): Partial<ClusterConfig> {
    const disk = this.disks.get(name) ?? new SimulatedFiles({ simulation: this.simulation, node: name });
    this.disks.set(name, disk);
    const runtime = this.runtime(name);
    const storage = fileStorage({ dir: 'data', segmentBytes: 65_536 });
    return { runtime, files: disk.of(runtime), consensus: raft({ storage }) };
  }

  /** Creates a node without starting it. Kills any earlier process with this name. */
  make(name: string, changes: Partial<ClusterConfig> = {}): ClusterManager {
    const config = this.config(name, changes);
    const cluster = new ClusterManager({ enableConsensus: config.consensus !== undefined, ...config });
    const events: ClusterEvent[] = [];
    this.seats.set(name, { cluster, runtime: config.runtime as SimulatedRuntime, events });
    void (async () => {
      for await (const event of cluster.events()) events.push(event);
    })();
    return cluster;
  }

  async start(name: string, changes: Partial<ClusterConfig> = {}): Promise<ClusterManager> {
    const cluster = this.make(name, changes);
    await this.simulation.settle(cluster.start());
    return cluster;
  }

  /** Starts one node for each letter of `names`, and waits until they form a cluster. */
  async of(
    names: string,
    changes: Partial<ClusterConfig> = {},
    nodeConfigs: Readonly<Record<string, Partial<ClusterConfig>>> = {},
  ): Promise<readonly ClusterManager[]> {
    const clusters = [...names].map((name) => this.make(name, { ...changes, ...nodeConfigs[name] }));
    await this.simulation.settle(Promise.all(clusters.map((cluster) => cluster.start())));
    await this.agree(names);
    return clusters;
  }

  /** Waits until each named node is running and sees exactly these nodes as alive. */
  async agree(names: string, withinMs = 120_000): Promise<void> {
    const isAgreed = (): boolean => [...names].every((name) => this.view(name) === names);
    await this.simulation.runUntil(isAgreed, { what: `${names} see each other`, withinMs });
  }

  seat(name: string): TestNode {
    const seat = this.seats.get(name);
    if (seat === undefined) throw new Error(`no node ${name}`);
    return seat;
  }

  node(name: string): ClusterManager {
    return this.seat(name).cluster;
  }

  view(name: string): string {
    const { cluster } = this.seat(name);
    if (cluster.status() !== 'running') return cluster.status();
    return cluster
      .members()
      .flatMap((member) => (member.status === 'alive' ? [member.nodeId] : []))
      .join('');
  }

  /** Returns the events that a node has emitted, in a short form such as `dead b` or `running`. */
  eventLog(name: string): string[] {
    return this.seat(name).events.map((event) => {
      if (event.kind === 'status-changed') return event.status;
      return 'member' in event ? `${event.kind.slice(7)} ${event.member.nodeId}` : event.kind;
    });
  }

  async waitForEvent(name: string, what: string, withinMs?: number): Promise<void> {
    await this.simulation.runUntil(() => this.eventLog(name).includes(what), {
      what: `${name} sees "${what}"`,
      ...(withinMs === undefined ? {} : { withinMs }),
    });
  }

  /** Kills the node's process, like `kill -9`. */
  crash(name: string): void {
    this.simulation.kill(name);
    this.fabric.crash({ host: `${name}.test`, port: 1 });
  }

  /**
   * Creates a logger that detects fields which repeat a bound key. JSON parsers keep the last value of a
   * duplicate key, so such a line could be attributed to the wrong node.
   */
  #createLogger(bound: ReadonlySet<string> = new Set(['node'])): Logger {
    const log = (fields: object | string, message = ''): void => {
      const duplicates =
        typeof fields === 'string' ? [] : Object.keys(fields).filter((key) => bound.has(key));
      if (duplicates.length > 0) this.#duplicateLogKeys.add(`${duplicates.join()} in "${message}"`);
    };
    const child = (bindings: object): Logger =>
      this.#createLogger(new Set([...bound, ...Object.keys(bindings)]));
    return { trace: log, debug: log, info: log, warn: log, error: log, child };
  }

  async stop(): Promise<void> {
    if (this.#duplicateLogKeys.size > 0)
      throw new Error(`log lines with duplicate keys: ${[...this.#duplicateLogKeys].join('; ')}`);
    const running = [...this.seats.values()].filter(({ runtime }) => !runtime.isDead);
    await this.simulation.settle(Promise.all(running.map(({ cluster }) => cluster.stop())));
  }

  runtime(name: string): SimulatedRuntime {
    this.simulation.kill(name);
    return this.simulation.runtime(name);
  }
}

type RegistryFault = 'none' | 'fails' | 'hangs';

/**
 * A fake service registry, like etcd, in which nodes register themselves. A test can make each operation fail
 * or hang.
 */
export class Registry {
  readonly nodes = new Map<string, NodeInfo>();
  /** The names of the operations that were called, such as `discover` or `register`. */
  readonly calls: string[] = [];
  readonly #changes = new FeedSource<readonly NodeInfo[]>();
  faults: Readonly<Partial<Record<string, RegistryFault>>> = {};

  get factory(): DiscoveryFactory {
    return () => {
      let starts = 0;
      return {
        complete: false,
        // Like every plugin, this one can be started only once.
        start: () =>
          (starts += 1) === 1 ? this.#call('start', () => {}) : Promise.reject(new Error('started twice')),
        discover: () => this.#call('discover', () => [...this.nodes.values()]),
        watch: (options = {}) => this.#watch(options),
        register: (node) => this.#call('register', () => this.put(node.nodeId ?? '', node)),
        deregister: (nodeId) =>
          this.#call('deregister', () => {
            this.nodes.delete(nodeId);
            this.#publish();
          }),
        stop: () => Promise.resolve(),
        [Symbol.asyncDispose]: () => Promise.resolve(),
      };
    };
  }

  put(key: string, node: NodeInfo): void {
    this.nodes.set(key, node);
    this.#publish();
  }

  /** Ends every watch. */
  closeWatches(): void {
    this.#changes.close();
  }

  #publish(): void {
    this.#changes.publish([...this.nodes.values()]);
  }

  async #call<T>(what: string, body: () => T): Promise<T> {
    this.calls.push(what);
    if (this.faults[what] === 'hangs') await new Promise(() => {});
    if (this.faults[what] === 'fails') throw new Error(`the registry failed to ${what}`);
    return body();
  }

  async *#watch(options: { readonly signal?: AbortSignal }): AsyncGenerator<readonly NodeInfo[]> {
    await this.#call('watch', () => {});
    const changes = this.#changes.open(options);
    yield [...this.nodes.values()];
    yield* changes;
  }
}

/** A logger that records its lines. */
export class LogRecorder {
  readonly lines: { readonly level: string; readonly fields: object; readonly message: string }[] = [];

  get logger(): Logger {
    const method =
      (level: string) =>
      (fields: object | string, message = ''): void => {
        const isText = typeof fields === 'string';
        this.lines.push({ level, fields: isText ? {} : fields, message: isText ? fields : message });
      };
    const logger: Logger = {
      trace: method('trace'),
      debug: method('debug'),
      info: method('info'),
      warn: method('warn'),
      error: method('error'),
      child: () => logger,
    };
    return logger;
  }

  at(level: string): string[] {
    return this.lines.flatMap((line) => (line.level === level ? [line.message] : []));
  }
}
