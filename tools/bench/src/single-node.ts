// Starts a cluster of one node, so that a measurement includes the store but no remote calls. The node has a consensus,
// because a cluster without one keeps the stored formats of the previous release.
import { type App, ClusterManager, replicatedState } from '@actor/cluster';
import type { Runtime } from '@actor/core';
import { freePorts } from '../../testing/free-port.mjs';
import { pollUntil } from './poll.ts';
import { loadPlugins, type PluginOptions } from './request/plugins.ts';

export interface SingleNodeOptions extends Pick<PluginOptions, 'dir' | 'connectionString' | 'postgres'> {
  readonly store: 'postgres' | 'raft' | 'raftInMemory';
  readonly runtime?: Runtime | undefined;
  readonly onRaftWrite?: (bytes: number) => void;
}

export interface SingleNode<H> extends AsyncDisposable {
  readonly cluster: ClusterManager;
  readonly handles: H;
}

/** The longest lease that a cluster accepts. It outlasts the pauses of a busy machine, and a short skip of the clock. */
const leaseMs = 600_000;

export async function startSingleNode<H>(app: App<H>, options: SingleNodeOptions): Promise<SingleNode<H>> {
  const { store, dir, runtime, onRaftWrite = () => {} } = options;
  const kind = store === 'postgres' ? store : 'raft';
  const plugins = await loadPlugins(
    { ...options, kind, self: 0, clusterPorts: await freePorts(1) },
    onRaftWrite,
  );
  const cluster = new ClusterManager({
    ...plugins.config,
    clusterName: 'shop',
    nodeName: 'one',
    logLevel: 'error',
    leaseMs,
    askTimeoutMs: 60_000,
    runtime,
  });
  const onDisk = async () =>
    replicatedState({ storage: (await import('@actor/storage-lmdb')).lmdbReplica({ dir: `${dir}/states` }) });
  const handles = app(cluster, { store: store === 'raft' ? await onDisk() : plugins.store });
  await cluster.start();
  await pollUntil('the node to be ready', () => cluster.health().ready);
  return { cluster, handles, [Symbol.asyncDispose]: () => cluster.stop() };
}
