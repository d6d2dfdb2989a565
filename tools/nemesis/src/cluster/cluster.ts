// The processes of a run: three nodes, their network and their database.
import { randomInt, randomUUID } from 'node:crypto';
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { History } from '../history.ts';
import type { Input, Output, RequestName, Response } from '../messages.ts';
import type { Options } from '../options.ts';
import { bundleCurrentPackages } from './bundle.ts';
import { Database } from './database.ts';
import { Network, slots } from './network.ts';
import { NodeProcess } from './node-process.ts';
import { Pooler } from './pooler.ts';
import { serverEnvironment } from './postgres-process.ts';
import { Scratch } from './scratch.ts';

type NodeIdentity = Pick<NodeProcess, 'name' | 'slot' | 'release'>;

export class Cluster {
  readonly #scratch = new Scratch();
  readonly network: Network = new Network(this.#scratch.nodesDir);
  readonly #bundle = join(this.#scratch.nodesDir, 'packages.mjs');
  readonly #options: Options;
  readonly #history: History;
  readonly #secret = randomUUID();
  readonly #nodes = new Set<NodeProcess>();
  /** The slots of the nodes, including those that are down for a restart. */
  readonly #usedSlots = new Set(slots.slice(0, 3));
  #database: Database | undefined;
  #pooler: Pooler | undefined;
  #nameCount = 0;
  #isClosed = false;

  constructor(options: Options, history: History) {
    this.#options = options;
    this.#history = history;
  }

  /** The nodes, in the order of their slots. */
  get nodes(): readonly NodeProcess[] {
    return [...this.#nodes].sort((a, b) => a.slot - b.slot);
  }

  /** True if the nodes start on the previous release. */
  get hasRelease(): boolean {
    return this.#options.release !== undefined;
  }

  get database(): Database {
    if (this.#database === undefined) throw new Error('This run has no database.');
    return this.#database;
  }

  async open(hasStandby: boolean): Promise<void> {
    await bundleCurrentPackages(this.#bundle);
    if (this.#options.hasDatabase) {
      const logFile = this.#history.fileOf('postgres.log');
      const environment = serverEnvironment(this.#scratch.databaseDir, logFile);
      this.#database = new Database(environment, hasStandby);
      await this.#database.start();
      if (this.#options.hasPooler) this.#pooler = new Pooler(environment, this.#database);
      await this.#pooler?.start(this.#history.fileOf('pgbouncer.log'));
    }
    await this.network.open(this.#pooler ?? this.#database);
    for (let count = 0; count < 3; count += 1) this.add(this.#options.release);
  }

  /** Starts a node with a new name and an empty disk in a free slot. */
  add(release: string | undefined): NodeProcess {
    const slot = slots.find((one) => this.nodes.every((node) => node.slot !== one));
    if (slot === undefined) throw new Error('No slot is free.');
    this.#usedSlots.add(slot);
    this.#nameCount += 1;
    return this.start({ name: `node-${this.#nameCount}`, slot, release });
  }

  /** Starts a process. A node with the same name has the same disk. */
  start({ name, slot, release }: NodeIdentity): NodeProcess {
    if (this.#isClosed) throw new Error('The run has ended.');
    const { consensus, leaseMs, isSabotaged, hasDatabase, isOnDisk, hasFastFailover } = this.#options;
    const dataDir = join(this.#scratch.nodesDir, name);
    mkdirSync(dataDir, { recursive: true });
    const config = {
      ...{ name, release, consensus, leaseMs, isSabotaged, dataDir, isOnDisk },
      hasFastFailover: hasFastFailover && release === undefined,
      usesLocks: !hasFastFailover || slot !== 0,
      port: this.network.portOf(slot),
      routes: this.network.routesOf(slot),
      joinPorts: [...this.#usedSlots].filter((one) => one !== slot).map((one) => this.network.portOf(one)),
      secret: this.#secret,
      bundle: this.#bundle,
      connectionString: hasDatabase ? this.network.connectionStringOf(slot) : undefined,
    };
    const node = new NodeProcess(config, slot, this.#history);
    this.#nodes.add(node);
    return node;
  }

  async end(node: NodeProcess, signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    await node.end(signal);
    this.#nodes.delete(node);
  }

  /** Stops a node gracefully, and for good. */
  async retire(node: NodeProcess): Promise<void> {
    await this.end(node, 'SIGTERM');
    this.wipeDisk(node);
    this.#usedSlots.delete(node.slot);
  }

  wipeDisk({ name }: NodeProcess): void {
    rmSync(join(this.#scratch.nodesDir, name), { recursive: true, force: true });
  }

  /** Sends a request to a random node that has fewer than `pendingMax` open requests. */
  async request<N extends RequestName>(
    name: N,
    input: Input<N>,
    pendingMax = Infinity,
  ): Promise<Response<Output<N>>> {
    const available = this.nodes.filter((node) => node.isRunning && node.pendingCount < pendingMax);
    const node = available[randomInt(Math.max(1, available.length))];
    return node?.request(name, input) ?? { isOk: false, code: 'no node available', outcome: 'none' };
  }

  /** Returns a description of each node that is not ready. */
  async unreadyNodes(): Promise<string[]> {
    const problems = this.nodes.map(async (node) => {
      const response = await node.request('status', undefined);
      if (!response.isOk) return [`${node.name}: ${response.code}`];
      return response.value.isReady ? [] : [`${node.name}: ${response.value.reasons.join(', ')}`];
    });
    return (await Promise.all(problems)).flat();
  }

  /** Returns the leader, unless no node or several nodes claim to be it. */
  async leader(): Promise<NodeProcess | undefined> {
    const { nodes } = this;
    const responses = await Promise.all(nodes.map((node) => node.request('status', undefined)));
    const leaders = nodes.filter((_, index) => responses[index]?.isOk && responses[index].value.isLeader);
    return leaders.length === 1 ? leaders[0] : undefined;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all(this.nodes.map((node) => this.end(node, 'SIGKILL')));
    this.network.close();
    await this.#pooler?.stop();
    await this.#database?.stop();
    await this.#scratch.remove();
  }
}
