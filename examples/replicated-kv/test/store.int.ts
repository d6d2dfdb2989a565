// Runs three store nodes as separate processes, connected through proxies that can simulate partitions.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { Proxy } from '../../../packages/cluster/test/processes/proxy.int.ts';
import { Program } from '../../../tools/program.ts';
import { freePorts } from '../../../tools/testing/free-port.mjs';

export const names = ['a', 'b', 'c'] as const;
const main = fileURLToPath(new URL('../dist/main.js', import.meta.url));
const detour = new URL('../../../packages/cluster/test/processes/detour.mjs', import.meta.url).href;

export interface Reply {
  readonly status: number;
  readonly body: unknown;
}

export async function ask(port: number, path: string, options: RequestInit = {}): Promise<Reply> {
  const response = await fetch(`http://127.0.0.1:${port}/${path}`, options);
  return { status: response.status, body: await response.json() };
}

export class Store {
  readonly #data = mkdtempSync(join(tmpdir(), 'replicated-kv-'));
  readonly #ports: readonly number[];
  /** The proxies, indexed by source node and then by destination node. */
  readonly #proxies: readonly (readonly Proxy[])[];
  readonly #nodes: Program[] = [];

  private constructor(ports: readonly number[], proxies: readonly (readonly Proxy[])[]) {
    this.#ports = ports;
    this.#proxies = proxies;
  }

  static async open(): Promise<Store> {
    const proxies = await Promise.all(names.map(() => Promise.all(names.map(() => Proxy.open()))));
    // Pick the ports after opening the proxies, so that no proxy is assigned one of them.
    const ports = await freePorts(2 * names.length);
    const store = new Store(ports, proxies);
    for (const row of proxies) for (const [to, proxy] of row.entries()) proxy.forwardTo(store.#peerPort(to));
    for (const node of names.keys()) store.start(node);
    return store;
  }

  start(node: number): void {
    const detours = names.map((_, to) => `${this.#peerPort(to)}=${this.#proxies[node]?.[to]?.port}`);
    const peers = names.map((_, to) => `127.0.0.1:${this.#peerPort(to)}`);
    const options = {
      name: names[node],
      dir: join(this.#data, String(node)),
      port: this.#ports[node],
      'peer-port': this.#peerPort(node),
      peers,
    };
    const args = Object.entries(options).map(([name, value]) => `--${name}=${String(value)}`);
    this.#nodes[node] = new Program('--import', `${detour}?${detours.join('&')}`, main, ...args);
  }

  signal(node: number, signal: 'SIGKILL' | 'SIGSTOP' | 'SIGCONT'): void {
    this.#nodes[node]?.process.kill(signal);
  }

  /** Silently drops all traffic between the two nodes. */
  cut(one: number, other: number): void {
    this.#proxies[one]?.[other]?.cut('silent');
    this.#proxies[other]?.[one]?.cut('silent');
  }

  heal(): void {
    for (const proxy of this.#proxies.flat()) proxy.heal();
  }

  ask(node: number, path: string, options: RequestInit = {}): Promise<Reply> {
    return ask(this.#ports[node] ?? 0, path, { signal: AbortSignal.timeout(1_000), ...options });
  }

  /**
   * Resolves to the leader's index once all nodes agree on it and are voters. Rejects if a node has exited
   * unexpectedly.
   */
  async leader(): Promise<number> {
    for (;;) {
      for (const { process, output } of this.#nodes) if (process.exitCode !== null) throw new Error(output);
      const replies = await Promise.all(
        names.map((_, node) => this.ask(node, 'status').catch(() => undefined)),
      );
      const leaders = replies.map((reply) => (reply?.body as { leader?: string } | undefined)?.leader);
      const leader = names.findIndex((name) => leaders.every((each) => each === name));
      // Two nodes can bootstrap the cluster, and both are required until the third becomes a voter.
      if (leader >= 0 && (await this.#areAllVoters(leader))) return leader;
      await pause(20);
    }
  }

  async #areAllVoters(leader: number): Promise<boolean> {
    const reply = await this.ask(leader, 'members').catch(() => undefined);
    const members = (reply?.body ?? []) as readonly { readonly isVoter: boolean }[];
    return members.filter(({ isVoter }) => isVoter).length === names.length;
  }

  async close(): Promise<void> {
    for (const node of names.keys()) this.signal(node, 'SIGKILL');
    await Promise.all(this.#proxies.flat().map((proxy) => proxy.close()));
    rmSync(this.#data, { recursive: true, force: true });
  }

  #peerPort(node: number): number {
    return this.#ports[names.length + node] ?? 0;
  }
}
