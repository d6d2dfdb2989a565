// An @actor/raft node, set up as an application would use it.
import { type NodeAddress } from '@actor/core';
import { pluginHost, type PluginHost, type TransportFactory } from '@actor/core/plugin';
import { fileStorage, memoryStorage, raft, type RaftConsensus } from '@actor/raft';
import { electionTimeoutMs } from './cluster.ts';
import { encode, KeyValues } from './key-values.ts';
import type { Store } from './store.ts';

export interface NodeOptions {
  readonly transport: TransportFactory;
  /** The addresses of all nodes. A node's name is its index in this list. */
  readonly addresses: readonly NodeAddress[];
  readonly self: number;
  /** The log directory, or undefined to keep the log in memory. */
  readonly dir: string | undefined;
}

/** The startup timeout, which is long because all contenders start at the same time. */
const startMs = 30_000;

export class Node implements Store {
  readonly #host: PluginHost;
  readonly #raft: RaftConsensus;

  private constructor(host: PluginHost, consensus: RaftConsensus) {
    this.#host = host;
    this.#raft = consensus;
  }

  /** Starts the member, and resolves when it knows a leader and has applied all committed entries. */
  static async start({ transport, addresses: peers, self, dir }: NodeOptions): Promise<Node> {
    const listen = peers[self] ?? { host: '127.0.0.1', port: 0 };
    const timing = { leaderTimeoutMs: startMs };
    const host = pluginHost({ nodeId: String(self), clusterName: 'bench', transport, listen, timing });
    const storage = dir === undefined ? memoryStorage() : fileStorage({ dir });
    const consensus = raft({ storage, peers, electionTimeoutMs, bootstrapExpect: peers.length })({
      ...host.context,
      machine: new KeyValues(),
    });
    await host.start();
    await consensus.start();
    await consensus.read({ query: encode(0), timeoutMs: startMs });
    return new Node(host, consensus);
  }

  get leader(): number {
    return Number(this.#raft.leader());
  }

  write(key: number, value: Uint8Array): Promise<unknown> {
    return this.#raft.propose(encode(key, value));
  }

  read(key: number): Promise<Uint8Array> {
    return this.#raft.read({ query: encode(key) });
  }

  async stop(): Promise<void> {
    await this.#raft.stop();
    await this.#host.stop();
  }
}
