// The demo's handle to a node. It starts the child process, sends it commands and waits for its reports.

import { fork, type ChildProcess } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import type { Commands, Report } from './commands.ts';

export interface NodeOptions {
  readonly name: string;
  /** The data directory, which is reused when a node with the same name restarts. */
  readonly dir: string;
  readonly port: number;
  readonly seeds: readonly string[];
  readonly secret: string;
}

type Timed<R> = R & { readonly atMs: number };
type Match<R> = (report: Report) => R | undefined;

const reportTimeoutMs = 120_000;

export class NodeProcess {
  readonly name: string;
  readonly #child: ChildProcess;
  readonly #reports: Timed<Report>[] = [];
  readonly #listeners = new Set<(report: Timed<Report>) => void>();
  readonly #exited: Promise<void>;
  #lastCommandId = 0;
  #address = '';

  constructor({ name, dir, port, seeds, secret }: NodeOptions) {
    this.name = name;
    const main = fileURLToPath(new URL('./node.js', import.meta.url));
    this.#child = fork(main, [name, dir, String(port), ...seeds], {
      env: { ...process.env, CLUSTER_SECRET: secret },
    });
    this.#exited = new Promise((resolve) => this.#child.once('exit', () => resolve()));
    this.#child.on('message', (report: Report) => {
      const timed = { ...report, atMs: performance.now() };
      this.#reports.push(timed);
      for (const listener of this.#listeners) listener(timed);
    });
  }

  /** The node's address, such as `tcp://127.0.0.1:8081`. Empty until the node is running. */
  get address(): string {
    return this.#address;
  }

  get hostAndPort(): string {
    return new URL(this.#address).host;
  }

  get port(): number {
    return Number(new URL(this.#address).port);
  }

  async running(): Promise<{ readonly incarnation: number }> {
    const running = await this.waitForReport('running', (report) =>
      report.kind === 'running' ? report : undefined,
    );
    this.#address = running.address;
    return running;
  }

  /** Resolves to the first matching report, including reports already received, with its arrival time. */
  waitForReport<R extends Report>(description: string, match: Match<R>, sinceMs = 0): Promise<Timed<R>> {
    const matched = (report: Timed<Report>): Timed<R> | undefined => {
      const found = report.atMs >= sinceMs ? match(report) : undefined;
      return found && { ...found, atMs: report.atMs };
    };
    for (const report of this.#reports) {
      const found = matched(report);
      if (found !== undefined) return Promise.resolve(found);
    }
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => settle(undefined), reportTimeoutMs);
      const settle = (found: Timed<R> | undefined): void => {
        clearTimeout(timer);
        this.#listeners.delete(listener);
        if (found === undefined) reject(new Error(`${this.name} did not report "${description}" in time`));
        else resolve(found);
      };
      const listener = (report: Timed<Report>): void => {
        const found = matched(report);
        if (found !== undefined) settle(found);
      };
      this.#listeners.add(listener);
      void this.#exited.then(() => settle(undefined));
    });
  }

  /** Waits until the node sees the given number of members. */
  async waitForMembers(members: number): Promise<void> {
    await this.waitForReport(`${members} members`, (report) =>
      report.kind === 'member' && report.members === members ? report : undefined,
    );
  }

  async send<K extends keyof Commands>(name: K, order: Commands[K]['order']): Promise<Commands[K]['result']> {
    const id = (this.#lastCommandId += 1);
    this.#child.send({ id, name, order });
    const answer = await this.waitForReport(`the result of ${name}`, (report) =>
      (report.kind === 'done' || report.kind === 'failed') && report.id === id ? report : undefined,
    );
    if (answer.kind === 'failed') throw new Error(`${this.name}, ${name}: ${answer.reason}`);
    return answer.result as Commands[K]['result'];
  }

  /** Kills the process without a graceful shutdown. Returns the time at which the signal was sent. */
  kill(): number {
    this.#child.kill('SIGKILL');
    return performance.now();
  }

  async exited(): Promise<void> {
    await this.#exited;
  }
}
