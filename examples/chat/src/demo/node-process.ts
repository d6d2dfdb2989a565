// Supervises one node, as systemd or Kubernetes would: when its process exits, a new one is started.

import { type ChildProcess, fork, type StdioOptions } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { setTimeout as pause } from 'node:timers/promises';
import type { NodeStatus } from './status.ts';

/** The restart delay after a kill: long enough to see that the chat works without the node. */
const restartDelayMs = 5_000;
const failedStartsMax = 3;

export interface NodeProgram {
  readonly entry: URL;
  /** Usually false. A node prints its own address, but visitors should open the load balancer's. */
  readonly showsOutput: boolean;
}

export class NodeProcess {
  readonly name: string;
  state: NodeStatus['state'] = 'starting';
  version = 1;
  /** The port of the node's HTTP server. */
  readonly port: number;
  readonly #program: NodeProgram;
  readonly #env: Readonly<Record<string, string>>;
  readonly #events = new EventEmitter();
  #child: ChildProcess | undefined;
  #nextVersion = 1;

  constructor(name: string, program: NodeProgram, env: Readonly<Record<string, string>>) {
    this.name = name;
    this.port = Number(env['PORT']);
    this.#program = program;
    this.#env = env;
  }

  /**
   * Runs the node and restarts it when it exits. Resolves once the signal has aborted and the process has
   * exited. Rejects if the node repeatedly fails to start.
   */
  async run(signal: AbortSignal): Promise<void> {
    signal.addEventListener('abort', () => this.#child?.kill('SIGKILL'));
    for (let failedStarts = 0; !signal.aborted;) {
      await once(this.#start(), 'exit');
      if (signal.aborted) return;
      failedStarts = this.state === 'starting' ? failedStarts + 1 : 0;
      if (failedStarts === failedStartsMax)
        throw new Error(`${this.name} failed to start ${failedStartsMax} times in a row.`);
      if (this.state === 'draining') continue;
      this.#setState('killed');
      await pause(restartDelayMs, undefined, { signal }).catch(() => {});
    }
  }

  /** Resolves the next time the node starts serving requests. */
  async waitUntilUp(): Promise<void> {
    await once(this.#events, 'up');
  }

  /** Kills the process without a graceful shutdown, like a power failure. */
  kill(): void {
    this.#setState('killed');
    this.#child?.kill('SIGKILL');
  }

  /**
   * Shuts the node down gracefully, which hands off its clients and rooms. The next process runs the given
   * version.
   */
  replace(version: number): void {
    this.#nextVersion = version;
    this.#setState('draining');
    this.#child?.kill('SIGTERM');
  }

  #start(): ChildProcess {
    this.version = this.#nextVersion;
    const env = { ...process.env, ...this.#env, NODE_NAME: this.name, APP_VERSION: String(this.version) };
    const { entry, showsOutput } = this.#program;
    const stdio: StdioOptions = ['ignore', showsOutput ? 'inherit' : 'ignore', 'inherit', 'ipc'];
    const child = (this.#child = fork(entry, { env, stdio }));
    this.#setState('starting');
    return child.once('message', () => this.#setState('up'));
  }

  #setState(state: NodeStatus['state']): void {
    if (state === this.state) return;
    this.state = state;
    console.log(`${this.name} is ${state} (version ${this.version}, process ${this.#child?.pid})`);
    this.#events.emit(state);
  }
}
