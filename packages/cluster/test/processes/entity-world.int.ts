// A test cluster of five node processes that host register entities, with clients that record a history of
// their calls.

import { type ChildProcess, spawn } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { OperationRecorder } from '@actor/core/testkit';
import { type Network, openNetwork } from './networks.int.ts';
import { clock, secret, time } from './process-world.int.ts';

/** A node's reply to an IPC request. */
export interface Answer {
  readonly id: number;
  readonly value?: unknown;
  /** The epoch of the register. `pid` is the process that hosts it. */
  readonly epoch?: number;
  readonly pid?: number;
  /** The error code, if the request failed. */
  readonly code?: string;
  readonly outcome?: 'none' | 'unknown';
  readonly message?: string;
  /** The name of the error's cause, if the requesting node reports one. */
  readonly cause?: string;
}

const nodeCount = 5;
/** The path of the node script of the current version. */
export const present = fileURLToPath(new URL('./entity-node.mjs', import.meta.url));
/** The timeout of client calls. By then another node has taken over, unless none can. */
const clientTimeoutMs = 2_000;
/** The timeout of requests that must succeed. Only a hang reaches it. */
const longTimeoutMs = 60_000;

/** The timing for tests in which nodes only stop gracefully, so that a slow node is never taken for a failed one. */
export const withoutFailover = { leaseMs: 30_000, leaderTimeoutMs: 60_000, stallTimeoutMs: 60_000 };
/** The timing for tests that kill a node, and can wait for its lease to end. */
export const slowFailover = { ...withoutFailover, leaseMs: 10_000 };

class NodeProcess {
  readonly process: ChildProcess;
  readonly started: Promise<Answer>;
  readonly #pending = new Map<number, (answer: Answer) => void>();
  #requests = 0;

  constructor([command, ...args]: readonly [string, ...string[]], program: string, config: object) {
    this.process = spawn(command, [...args, program, JSON.stringify(config)], {
      stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
    });
    this.started = new Promise((resolve) => this.#pending.set(0, resolve));
    this.process.on('message', (answer: Answer) => {
      this.#pending.get(answer.id)?.(answer);
      this.#pending.delete(answer.id);
    });
    // Sending fails if the process has just exited. The exit handler below settles those requests.
    this.process.on('error', () => {});
    this.process.once('exit', () => {
      for (const [id, answer] of this.#pending) answer({ id, code: 'killed', outcome: 'unknown' });
    });
  }

  get hasExited(): boolean {
    return this.process.exitCode !== null || this.process.signalCode !== null;
  }

  ask(f: string, key: string, value: unknown, timeoutMs: number): Promise<Answer> {
    const id = (this.#requests += 1);
    if (!this.process.connected) return Promise.resolve({ id, code: 'gone', outcome: 'none' });
    return new Promise((resolve) => {
      this.#pending.set(id, resolve);
      this.process.send({ id, f, key, value, timeoutMs });
    });
  }
}

export class EntityWorld {
  readonly nodes = Array.from({ length: nodeCount }, (_, node) => node);
  readonly history = new OperationRecorder(clock);
  /** The registers that replied from two different processes in the same epoch. */
  readonly doubles: string[] = [];
  /** The number of failed asks for each error code. */
  readonly failures = new Map<string, number>();
  readonly network: Network;
  readonly #dataDir = mkdtempSync(join(tmpdir(), 'entities-'));
  readonly #processes: NodeProcess[] = [];
  readonly #pidByActivation = new Map<string, number>();
  readonly #timing: object;

  private constructor(network: Network, timing: object) {
    this.#timing = timing;
    this.network = network;
  }

  static async open(timing: object = {}): Promise<EntityWorld> {
    return new EntityWorld(await openNetwork(nodeCount), timing);
  }

  /**
   * Starts all nodes and resolves when they serve requests.
   * @param programs - The script of each node. Defaults to the current version.
   */
  async begin(programs: readonly string[] = []): Promise<void> {
    await Promise.all(this.nodes.map((node) => this.start(node, '1.0.0', programs[node])));
    await this.serving();
  }

  /**
   * Resolves when every node serves requests. A node that was partitioned may still be starting a new
   * incarnation.
   */
  async serving(): Promise<void> {
    await Promise.all(this.nodes.map((node) => this.#waitUntilServing(node)));
  }

  async start(node: number, appVersion: string, program = present): Promise<void> {
    const joinAddresses = this.network.addresses.map(({ host, port }) => `${host}:${port}`);
    const process = new NodeProcess(this.network.command(node), program, {
      clusterName: 'test',
      nodeName: `node-${node}`,
      preset: 'fast',
      ...this.#timing,
      secret,
      appVersion,
      joinAddresses,
      ...this.network.addresses[node],
      dir: this.dirOf(node),
    });
    this.#processes[node] = process;
    const { code } = await process.started;
    if (code !== undefined) throw new Error(`node-${node} exited during startup: ${code}`);
  }

  /** Returns the directory of the node's Raft log. */
  dirOf(node: number): string {
    return join(this.#dataDir, String(node));
  }

  signal(node: number, signal: 'SIGKILL' | 'SIGSTOP' | 'SIGCONT'): void {
    this.#processes[node]?.process.kill(signal);
  }

  async kill(node: number): Promise<void> {
    this.signal(node, 'SIGKILL');
    await time.eventually(() => this.#processes[node]?.hasExited === true, `node-${node} has exited`);
  }

  async stop(node: number): Promise<void> {
    const process = this.#processes[node];
    process?.process.send({ f: 'stop' });
    await time.eventually(() => process?.hasExited === true, `node-${node} has left`);
  }

  /** Sends a request to the node, or through the node to a register. */
  async ask(node: number, f: string, key = '', value?: unknown, timeoutMs = longTimeoutMs): Promise<Answer> {
    return (await this.#processes[node]?.ask(f, key, value, timeoutMs)) ?? { id: 0, outcome: 'none' };
  }

  /** Makes one client call through the given node, and records it in the history. */
  async call(
    client: number,
    f: 'get' | 'put' | 'cas',
    key: string,
    value: unknown,
    node: number,
  ): Promise<Answer> {
    const call = this.history.invoke({ process: client, f, key, value });
    const answer = await this.ask(node, f, key, value, clientTimeoutMs);
    if (answer.outcome === undefined) call.ok(answer.value);
    else if (answer.outcome === 'none' || f === 'get') call.fail(answer.code);
    else call.info(answer.code);
    this.#recordReply(key, answer);
    return answer;
  }

  /**
   * Runs a client that calls random nodes until `isDone` returns true. All clients contend for the same six
   * registers, and switch to new ones every two seconds.
   */
  async client(client: number, isDone: () => boolean): Promise<void> {
    let seen: unknown = null;
    for (let count = 0; !isDone(); count += 1) {
      const key = `${Math.floor(clock.monotonicMs() / 2_000)}-${randomInt(6)}`;
      const next = `${client}.${count}`;
      const f = (['get', 'get', 'put', 'cas'] as const)[randomInt(4)] ?? 'get';
      const value = { get: undefined, put: next, cas: { expected: seen, next } }[f];
      const answer = await this.call(client, f, key, value, randomInt(nodeCount));
      if (f === 'get') seen = answer.value ?? null;
      await time.pass(randomInt(20));
    }
  }

  async close(): Promise<void> {
    for (const node of this.nodes) this.signal(node, 'SIGKILL');
    await time.eventually(() => this.#processes.every(({ hasExited }) => hasExited), 'all nodes have exited');
    await this.network.close();
    rmSync(this.#dataDir, { recursive: true, force: true });
  }

  async #waitUntilServing(node: number): Promise<void> {
    while ((await this.ask(node, 'get', 'first')).code !== undefined) await time.pass(20);
  }

  #recordReply(key: string, { epoch, pid, code }: Answer): void {
    if (code !== undefined) this.failures.set(code, (this.failures.get(code) ?? 0) + 1);
    if (epoch === undefined || pid === undefined) return;
    const activation = `${key} in epoch ${epoch}`;
    const known = this.#pidByActivation.get(activation) ?? pid;
    if (known !== pid) this.doubles.push(`${activation}: ${known}, ${pid}`);
    this.#pidByActivation.set(activation, known);
  }
}
