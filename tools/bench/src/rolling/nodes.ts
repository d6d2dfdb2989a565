// Manages the three processes of the rolling restart. Each writes its log next to its data directory.
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync, readFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { freePorts } from '../../../testing/free-port.mjs';
import { members } from '../raft/cluster.ts';
import type { MemberOptions } from './member.ts';
import { isReady } from './ready.ts';

type NodesOptions = Omit<MemberOptions, 'self' | 'ports' | 'webPort'>;

/** The time that main threads spent running, and the time they spent runnable but waiting for a CPU. */
export interface ProcessorTimes {
  readonly ranMs: number;
  readonly waitedMs: number;
}

const readyTimeoutMs = 60_000;
const pollIntervalMs = 100;

export class Nodes {
  readonly webPorts: readonly number[];
  readonly #ports: readonly number[];
  readonly #options: NodesOptions;
  readonly #processes: ChildProcess[] = [];
  readonly #times = new Map<ChildProcess, ProcessorTimes>();

  private constructor(options: NodesOptions, ports: readonly number[]) {
    this.#options = options;
    this.#ports = ports.slice(0, members);
    this.webPorts = ports.slice(members);
  }

  static async create(options: NodesOptions): Promise<Nodes> {
    return new Nodes(options, await freePorts(2 * members));
  }

  /**
   * Returns the total times of all nodes so far. An exited node contributes its last sampled value. Available
   * only on Linux.
   */
  times(): ProcessorTimes {
    for (const child of this.#processes) {
      try {
        const [ran = 0, waited = 0] = readFileSync(`/proc/${child.pid}/schedstat`, 'utf8')
          .split(' ')
          .map(Number);
        this.#times.set(child, { ranMs: ran / 1e6, waitedMs: waited / 1e6 });
      } catch {
        // The process has exited.
      }
    }
    const sum = (key: keyof ProcessorTimes): number =>
      [...this.#times.values()].reduce((all, one) => all + one[key], 0);
    return { ranMs: sum('ranMs'), waitedMs: sum('waitedMs') };
  }

  /** Resolves when the node is ready. */
  async start(self: number): Promise<void> {
    const dir = `${this.#options.dir}/${self}`;
    const webPort = this.webPorts[self] ?? 0;
    const options: MemberOptions = { ...this.#options, self, ports: this.#ports, webPort, dir };
    const log = openSync(`${dir}.log`, 'a');
    const module = new URL('member.js', import.meta.url);
    // Use a separate session, as a service would, because Linux divides CPU time between sessions.
    this.#processes[self] = fork(module, [JSON.stringify(options)], {
      detached: true,
      stdio: ['ignore', log, log, 'ipc'],
    });
    closeSync(log);
    for (
      const untilMs = performance.now() + readyTimeoutMs;
      !(await isReady(webPort));
      await pause(pollIntervalMs)
    )
      if (performance.now() > untilMs) throw new Error(`Node ${self} is not ready: see ${dir}.log.`);
  }

  /** Sends the signal, and resolves when the process has exited. */
  async stop(self: number, signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    const child = this.#processes[self];
    if (child?.kill(signal) === true) await once(child, 'exit');
  }
}
