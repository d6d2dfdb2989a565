// One process of a node, seen from the test process.
import { type ChildProcess, fork } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { pollUntil } from '../clock.ts';
import type { History } from '../history.ts';
import type { Input, NodeConfig, NodeMessage, Output, RequestName, Response } from '../messages.ts';

const program = new URL('../node/main.js', import.meta.url);
/** The limit for a response and for a graceful shutdown. It is far above their timeouts on the node. */
const hangTimeoutMs = 120_000;

export class NodeProcess {
  readonly name: string;
  readonly slot: number;
  readonly release: string | undefined;
  readonly #history: History;
  readonly #child: ChildProcess;
  readonly #pending = new Map<number, (response: Response<unknown>) => void>();
  #requestCount = 0;
  #phase: 'starting' | 'running' | 'ending' = 'starting';
  #hasExited = false;
  #isInstalling = false;

  constructor(config: NodeConfig, slot: number, history: History) {
    this.name = config.name;
    this.slot = slot;
    this.release = config.release;
    this.#history = history;
    const log = openSync(history.fileOf(`${config.name}.log`), 'a');
    this.#child = fork(program, [JSON.stringify(config)], {
      execArgv: ['--expose-gc'],
      stdio: ['ignore', log, log, 'ipc'],
    });
    closeSync(log);
    history.write('start', { node: this.name, release: this.release, pid: this.#child.pid });
    this.#child.on('message', (message: NodeMessage) => this.#receive(message));
    this.#child.on('error', () => {});
    this.#child.once('exit', (code, signal) => this.#onExit(code, signal));
  }

  get isRunning(): boolean {
    return this.#phase === 'running' && !this.#hasExited;
  }

  /** Whether the node is writing a snapshot to its replica on disk, or was when it died. */
  get isInstalling(): boolean {
    return this.#isInstalling;
  }

  get pendingCount(): number {
    return this.#pending.size;
  }

  request<N extends RequestName>(name: N, input: Input<N>): Promise<Response<Output<N>>> {
    if (!this.isRunning) return Promise.resolve({ isOk: false, code: 'node not running', outcome: 'none' });
    const requestId = (this.#requestCount += 1);
    return new Promise((resolve) => {
      const timer = setTimeout(() => {
        this.#history.violate({ rule: 'progress', details: `${name} on ${this.name} never returned` });
        this.#pending.get(requestId)?.({ isOk: false, code: 'no response', outcome: 'unknown' });
      }, hangTimeoutMs);
      this.#pending.set(requestId, (response) => {
        clearTimeout(timer);
        this.#pending.delete(requestId);
        resolve(response as Response<Output<N>>);
      });
      this.#child.send({ requestId, name, input }, () => {});
    });
  }

  async pause(forMs: number): Promise<void> {
    this.#child.kill('SIGSTOP');
    await sleep(forMs);
    this.#child.kill('SIGCONT');
  }

  /** Resolves when the process has exited. */
  async end(signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    this.#phase = 'ending';
    this.#child.kill(signal);
    if (await pollUntil(() => this.#hasExited, hangTimeoutMs, 20)) return;
    this.#history.violate({ rule: 'progress', details: `${this.name} did not exit after ${signal}` });
    this.#child.kill('SIGKILL');
  }

  #receive(message: NodeMessage): void {
    switch (message.kind) {
      case 'started':
        if (this.#phase === 'starting') this.#phase = 'running';
        return;
      case 'installing':
        this.#isInstalling = message.isInstalling;
        return;
      case 'response':
        return this.#pending.get(message.requestId)?.(message.response);
      case 'sample':
        return this.#history.addSample(this.name, message.sample);
      case 'effect':
        return this.#history.addEffect(this.name, message.effect);
      case 'lock-acquired':
        return this.#history.acknowledged.add('lock');
    }
  }

  #onExit(code: number | null, signal: string | null): void {
    this.#hasExited = true;
    const isExpected = this.#phase === 'ending' && (code === 0 || signal === 'SIGKILL');
    if (!isExpected)
      this.#history.violate({ rule: 'crash', details: `${this.name} exited with ${code ?? signal}` });
    for (const settle of this.#pending.values())
      settle({ isOk: false, code: 'node exited', outcome: 'unknown' });
  }
}
