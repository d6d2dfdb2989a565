// Creates discoveries that use a real etcd, in real time.

import { silentLogger, systemRuntime, type NodeId, type NodeInfo, type Runtime } from '@actor/core';
import { realTime } from '@actor/core/testkit';
import { etcd, type EtcdDiscovery, type EtcdOptions } from '../src/index.ts';

export const clock: Runtime = systemRuntime();
/** Waiting helpers with a timeout that is long enough for a busy machine. */
export const time: ReturnType<typeof realTime> = realTime(clock, { withinMs: 120_000 });

export const nodeOf = (nodeId: NodeId, port = 8_081): NodeInfo => ({
  nodeId,
  address: { host: '10.0.0.1', port },
  incarnation: 1,
});

/** Short delays keep the tests fast. The lease is as short as a busy machine can still renew. */
const fastTiming = { requestTimeoutMs: 30_000, leaseTtlMs: 3_000 };

export class Nodes {
  readonly #made: EtcdDiscovery[] = [];

  make(nodeId: NodeId, options: EtcdOptions, runtime: Runtime = clock): EtcdDiscovery {
    const make = etcd({ ...fastTiming, ...options });
    const discovery = make({ clusterName: 'shop', nodeId, runtime, logger: silentLogger });
    this.#made.push(discovery);
    return discovery;
  }

  async registered(nodeId: NodeId, options: EtcdOptions, runtime?: Runtime): Promise<EtcdDiscovery> {
    const discovery = this.make(nodeId, options, runtime);
    await discovery.start();
    await discovery.register(nodeOf(nodeId));
    return discovery;
  }

  async stop(): Promise<void> {
    await Promise.all(this.#made.splice(0).map((discovery) => discovery.stop({ deadlineMs: 1_000 })));
  }
}

/** Records the sorted node ids of each list that a watch yields. */
export class Watcher {
  latest: string | undefined;
  readonly reports: string[] = [];

  constructor(discovery: EtcdDiscovery) {
    void (async () => {
      for await (const nodes of discovery.watch()) {
        this.latest = nodes
          .map(({ nodeId = '' }) => nodeId)
          .toSorted()
          .join();
        this.reports.push(this.latest);
      }
    })();
  }

  async waitFor(ids: string): Promise<void> {
    await time.eventually(() => this.latest === ids, `the watcher sees "${ids}"`);
  }
}

export async function failureOf(promise: Promise<unknown>): Promise<unknown> {
  return promise.then(
    () => undefined,
    (error: unknown) => error,
  );
}
