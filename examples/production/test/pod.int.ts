// Emulates a Kubernetes pod as a process in a network namespace, with its own address, DNS, environment and
// optional volume. Deleting the pod sends SIGTERM, then SIGKILL after the grace period, and removes its
// address.

import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { get } from 'node:http';
import { fileURLToPath } from 'node:url';
import type { Container, Probe } from './recipe.ts';

export interface PodOptions {
  readonly name: string;
  readonly host: string;
  /** The bridge that connects the pods. */
  readonly bridge: string;
  /** The file to mount as `/etc/resolv.conf`. */
  readonly resolver: string;
  readonly container: Container;
  readonly command: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  readonly graceSeconds: number;
  readonly probeTimeoutMs: number;
}

/** The default `failureThreshold` of a Kubernetes probe. */
const failuresMax = 3;

export const ip = (line: string): void => void execFileSync('ip', line.split(' '), { stdio: 'pipe' });
const folder = fileURLToPath(new URL('..', import.meta.url));

export class Pod {
  readonly name: string;
  readonly host: string;
  output = '';
  isReady = false;
  isTerminating = false;
  readonly #options: PodOptions;
  readonly #namespace: string;
  readonly #process: ChildProcess;
  readonly #exited: Promise<unknown>;
  #failures = 0;
  readonly #probing: NodeJS.Timeout;

  constructor(options: PodOptions) {
    const { name, host, bridge, resolver, command, env, container } = options;
    this.name = name;
    this.host = host;
    this.#options = options;
    const number = host.split('.').at(-1);
    this.#namespace = `${bridge}n${number}`;
    ip(`netns add ${this.#namespace}`);
    ip(`link add ${bridge}c${number} type veth peer name eth0 netns ${this.#namespace}`);
    ip(`link set ${bridge}c${number} master ${bridge} up`);
    ip(`-n ${this.#namespace} address add ${host}/24 dev eth0`);
    for (const device of ['eth0', 'lo']) ip(`-n ${this.#namespace} link set ${device} up`);
    const script = 'mount --bind "$0" /etc/resolv.conf && exec "$@"';
    this.#process = spawn(
      'ip',
      ['netns', 'exec', this.#namespace, 'sh', '-c', script, resolver, ...command],
      {
        cwd: folder,
        env: { PATH: process.env['PATH'], ...env },
        stdio: ['ignore', 'pipe', 'pipe'],
      },
    );
    const append = (chunk: Buffer): void => void (this.output += chunk.toString());
    this.#process.stdout?.on('data', append);
    this.#process.stderr?.on('data', append);
    this.#exited = once(this.#process, 'exit');
    const { readinessProbe } = container;
    this.#probing = setInterval(() => void this.#check(readinessProbe), readinessProbe.periodSeconds * 1_000);
  }

  get hasExited(): boolean {
    return this.#process.exitCode !== null || this.#process.signalCode !== null;
  }

  /** Runs an HTTP probe, and resolves to true if it succeeds. */
  probe({ httpGet }: Probe): Promise<boolean> {
    const port = this.#options.container.ports.find(({ name }) => name === httpGet.port)?.containerPort;
    return new Promise((resolve) => {
      const request = get(
        { host: this.host, port, path: httpGet.path, timeout: this.#options.probeTimeoutMs, agent: false },
        (response) => {
          response.resume();
          resolve(response.statusCode === 200);
        },
      );
      request.on('timeout', () => request.destroy());
      request.on('error', () => resolve(false));
    });
  }

  async #check(probe: Probe): Promise<void> {
    const isHealthy = await this.probe(probe);
    this.#failures = isHealthy ? 0 : this.#failures + 1;
    if (isHealthy || this.#failures >= failuresMax) this.isReady = isHealthy;
  }

  async ready(): Promise<void> {
    while (!this.isReady) {
      if (this.hasExited) throw new Error(`${this.name} exited before it was ready:\n${this.output}`);
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
  }

  /** Terminates the pod. Resolves to the exit code, or to the signal that killed the process. */
  async delete(): Promise<number | string> {
    this.isTerminating = true;
    this.#process.kill('SIGTERM');
    const killTimer = setTimeout(() => this.#process.kill('SIGKILL'), this.#options.graceSeconds * 1_000);
    await this.#exited;
    clearTimeout(killTimer);
    clearInterval(this.#probing);
    ip(`netns delete ${this.#namespace}`);
    return this.#process.exitCode ?? this.#process.signalCode ?? '';
  }
}
