// The entry point of one node with a replicated store, which it writes to directly.
import { randomBytes } from 'node:crypto';
import { ClusterManager, replicatedState } from '@actor/cluster';
import { ask, durable, isActorError, protocol, silentLogger, type StateStore } from '@actor/core';
import { fileStorage, raft } from '@actor/raft';
import { lmdbReplica } from '@actor/storage-lmdb';
import { tcp } from '@actor/transport-tcp';
import { serve } from '../child.ts';
import { processorMs } from '../growth/meter.ts';

export interface MemberOptions {
  readonly port: number;
  /** The ports of the nodes that bootstrap the cluster. */
  readonly ports: readonly number[];
  readonly dir: string;
  readonly isOnDisk: boolean;
  readonly stateBytes: number;
}

export type LargeRequest =
  | ({ readonly kind: 'start' } & MemberOptions)
  /** `add` saves new states, and `change` saves randomly chosen ones again. Only one node may write. */
  | { readonly kind: 'add' | 'change'; readonly count: number }
  /** Reads the state with this number from the node's own replica. */
  | { readonly kind: 'read'; readonly at: number }
  | { readonly kind: 'status' | 'stop' };

export interface LargeResponse {
  readonly isReady: boolean;
  readonly cpuMs: number;
  /** The highest sample since the process started, including garbage. */
  readonly peakHeapBytes: number;
  readonly peakBufferBytes: number;
  /** The number of saves that were repeated after a retryable error. */
  readonly retries: number;
  /** The size of the state that `read` has found. */
  readonly foundBytes?: number | undefined;
}

const concurrentSaves = { add: 200, change: 32 };
const attemptsMax = 20;
const peak = { peakHeapBytes: 0, peakBufferBytes: 0 };
setInterval(() => {
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  peak.peakHeapBytes = Math.max(peak.peakHeapBytes, heapUsed);
  peak.peakBufferBytes = Math.max(peak.peakBufferBytes, arrayBuffers);
}, 100);

class Node {
  readonly cluster: ClusterManager;
  store!: StateStore;
  retries = 0;
  readonly #value: Uint8Array;
  readonly #versions: number[] = [];
  #lastChanged = 0;

  constructor({ port, ports, dir, isOnDisk, stateBytes }: MemberOptions) {
    this.#value = randomBytes(stateBytes);
    this.cluster = new ClusterManager({
      clusterName: 'large',
      nodeName: String(port),
      port,
      logger: silentLogger,
      transport: tcp({ insecure: true }),
      joinAddresses: ports.map((one) => `127.0.0.1:${one}`),
      consensus: raft({ storage: fileStorage({ dir: `${dir}/log` }), bootstrapExpect: ports.length }),
    });
    const storage = isOnDisk ? lmdbReplica({ dir: `${dir}/states` }) : undefined;
    const createStore = replicatedState({ storage, totalMaxBytes: 100e9 });
    this.cluster.entities(
      durable(protocol('blob', { ping: ask() }), { state: () => ({}), on: { ping() {} } }),
      {
        store: (context) => (this.store = createStore(context)),
      },
    );
  }

  async save(kind: 'add' | 'change', count: number): Promise<void> {
    let left = count;
    const saveInTurn = async (): Promise<void> => {
      for (; left > 0;) {
        left -= 1;
        // The stride is a prime, so concurrent saves never have the same key. The store hashes the keys.
        this.#lastChanged = (this.#lastChanged + 7_919) % (this.#versions.length || 1);
        await this.#saveOne(kind === 'add' ? this.#versions.push(0) - 1 : this.#lastChanged);
      }
    };
    await Promise.all(Array.from({ length: concurrentSaves[kind] }, saveInTurn));
  }

  async #saveOne(at: number): Promise<void> {
    const version = (this.#versions[at] = (this.#versions[at] ?? 0) + 1);
    for (let attempts = 1; ; attempts += 1) {
      try {
        if (version === 1 && attempts === 1) await this.store.load(`blob/${at}`, 1);
        return await this.store.save(`blob/${at}`, this.#value, { epoch: 1, version });
      } catch (error) {
        if (!isActorError(error) || !error.retryable || attempts === attemptsMax) throw error;
        if (version === 1) await this.store.load(`blob/${at}`, 1).catch(() => {});
        this.retries += 1;
      }
    }
  }
}

let node: Node | undefined;
let startError: Error | undefined;

serve<LargeRequest, LargeResponse>(async (request) => {
  if (request.kind === 'start') {
    node = new Node(request);
    // Catching up may take longer than a request may, so the parent polls.
    node.cluster.start().catch((error: Error) => (startError = error));
  }
  if (node === undefined || startError !== undefined)
    throw startError ?? new Error('The node is not started.');
  if (request.kind === 'add' || request.kind === 'change') await node.save(request.kind, request.count);
  const found = request.kind === 'read' ? await node.store.read?.(`blob/${request.at}`) : undefined;
  const { cluster, retries } = node;
  return {
    ...peak,
    isReady: cluster.health().ready,
    cpuMs: processorMs(),
    retries,
    foundBytes: found?.value?.length,
  };
});
