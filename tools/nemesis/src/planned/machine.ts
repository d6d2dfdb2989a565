// One machine of a planned run: its environment, the application's process, and the commands that run beside it.
import { type ChildProcess, execFile, fork } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { pollUntil } from '../clock.ts';
import type { History } from '../history.ts';
import type { Meter } from './meter.ts';
import type { Vitals } from './vitals.ts';

/** The limit for a step whose duration grows with the data. */
export const stepTimeoutMs = 600_000;
/** The time that the manual tells a supervisor to allow. */
const shutdownTimeoutMs = 30_000;
const reloadTimeoutMs = 30_000;
const commandFile = 'node_modules/@actor/serve/dist/cli/main.js';

export interface MachineContext {
  readonly projectDir: string;
  readonly history: History;
  readonly meter: Meter;
  /** Kills all processes. */
  readonly signal: AbortSignal;
}

export class Machine {
  readonly env;
  /** The number of shards that the node last reported. */
  shards = 0;
  readonly #context: MachineContext;
  #child: ChildProcess | undefined;
  #isStopping = false;

  constructor(name: string, ports: readonly number[], context: MachineContext) {
    this.#context = context;
    this.env = {
      NODE_ENV: 'production',
      NODE_NAME: name,
      NODE_HOST: '127.0.0.1',
      NODE_PORT: `${ports[0]}`,
      PORT: `${ports[1]}`,
      ADMIN_PORT: `${ports[2]}`,
      DATA_DIR: join(context.projectDir, 'data', name),
    };
  }

  get name(): string {
    return this.env.NODE_NAME;
  }

  /** Resolves when the node is ready. */
  async start(sharedEnv: NodeJS.ProcessEnv): Promise<void> {
    const { projectDir: cwd, history, meter, signal } = this.#context;
    const log = openSync(history.fileOf(`${this.name}.log`), 'a');
    const env = { ...sharedEnv, ...this.env };
    this.#isStopping = false;
    this.#child = fork('dist/main.js', {
      cwd,
      env,
      signal,
      // The project's `start` script and Dockerfile have the same option.
      execArgv: ['--no-memory-reducer'],
      killSignal: 'SIGKILL',
      stdio: ['ignore', log, log, 'ipc'],
    });
    closeSync(log);
    meter.note('start', { node: this.name, pid: this.#child.pid });
    this.#child.on('error', () => {});
    this.#child.on('message', (vitals: Vitals) => {
      this.shards = vitals.shards;
      meter.addVitals(this.name, vitals);
    });
    this.#child.once('exit', (code, killedBy) => {
      this.#child = undefined;
      this.shards = 0;
      if (!signal.aborted && !(this.#isStopping && (code === 0 || killedBy === 'SIGKILL')))
        history.violate({ rule: 'crash', details: `${this.name} exited with ${code ?? killedBy}` });
    });
    const hasEnded = await pollUntil(() => !this.#child || this.isReady(), stepTimeoutMs);
    if (!hasEnded || !this.#child) throw new Error(`${this.name} did not become ready`);
    meter.note('ready', { node: this.name });
  }

  async stop(signal: 'SIGTERM' | 'SIGKILL' = 'SIGTERM'): Promise<void> {
    this.#context.meter.note('stop', { node: this.name });
    this.#isStopping = true;
    this.#child?.kill(signal);
    if (!(await pollUntil(() => !this.#child, shutdownTimeoutMs, 20)))
      throw new Error(`${this.name} did not exit within ${shutdownTimeoutMs} ms of ${signal}`);
  }

  /** Changes certificate files, and waits until the node has applied them. */
  async changeCertificates(change: () => Promise<void>): Promise<void> {
    const log = this.#context.history.fileOf(`${this.name}.log`);
    const { length } = await readFile(log);
    await change();
    const isApplied = async () => (await readFile(log)).includes('reloaded the certificate files', length);
    if (!(await pollUntil(isApplied, reloadTimeoutMs)))
      throw new Error(`${this.name} did not reload its certificate files`);
  }

  async pause(forMs: number): Promise<void> {
    this.#child?.kill('SIGSTOP');
    await sleep(forMs);
    this.#child?.kill('SIGCONT');
  }

  async isReady(): Promise<boolean> {
    const url = `http://127.0.0.1:${this.env.ADMIN_PORT}/health/ready`;
    return fetch(url, { signal: AbortSignal.timeout(2_000) })
      .then((response) => response.text().then(() => response.ok))
      .catch(() => false);
  }

  /** Runs the `actor` command in the project, and rejects if it fails. */
  async run(...args: string[]): Promise<void> {
    const { projectDir: cwd, meter, signal } = this.#context;
    const options = { cwd, env: this.env, signal, timeout: stepTimeoutMs };
    meter.note('command', {
      node: this.name,
      args,
      ...(await promisify(execFile)(process.execPath, [commandFile, ...args], options)),
    });
  }
}
