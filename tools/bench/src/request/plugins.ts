// Chooses a node's transport, consensus and store, as the application that @actor/create generates does. A
// process imports only the plugins that it uses, so that its startup time is realistic.
import { type ClusterConfig, replicatedState } from '@actor/cluster';
import type { StateStoreFactory } from '@actor/core';
import type { FileSystem } from '@actor/core/plugin';
import { systemFiles } from '@actor/core/plugin';
import type { PostgresOptions } from '@actor/postgres';
import type { ServerOptions } from './contender.ts';

export type PluginOptions = Pick<
  ServerOptions,
  'kind' | 'self' | 'clusterPorts' | 'dir' | 'connectionString'
> & { readonly postgres?: Pick<PostgresOptions, 'connectionsMax' | 'schema'> };

interface Plugins {
  readonly config: Omit<ClusterConfig, 'clusterName' | 'nodeName'>;
  readonly store: StateStoreFactory;
}

const secret = 'the secret of a cluster that exists only in this benchmark';

/** Returns the real file system, and reports each write to a segment of the Raft log. */
function observedFiles(onWalWrite: (bytes: number) => void): FileSystem {
  const files = systemFiles();
  const open = files.open.bind(files);
  files.open = async (path, mode, ...more) => {
    const handle = await open(path, mode, ...more);
    // A segment gets its final name after it was opened, so only the mode identifies it.
    if (mode !== 'durable') return handle;
    const write = handle.write.bind(handle);
    handle.write = (bytes, position) => {
      onWalWrite(bytes.length);
      return write(bytes, position);
    };
    return handle;
  };
  return files;
}

export async function loadPlugins(
  { kind, self, clusterPorts, dir, connectionString, postgres }: PluginOptions,
  onWalWrite: (bytes: number) => void,
): Promise<Plugins> {
  if (kind === 'lmdb') {
    const { lmdbStateStore } = await import('@actor/storage-lmdb');
    const { memory } = await import('@actor/transport-memory');
    return { config: { transport: memory() }, store: lmdbStateStore({ dir: `${dir}/state` }) };
  }
  const { tcp } = await import('@actor/transport-tcp');
  const network = {
    transport: tcp({ secret }),
    host: '127.0.0.1',
    port: clusterPorts[self],
    joinAddresses: clusterPorts.map((port) => `127.0.0.1:${port}`),
  };
  if (kind === 'postgres') {
    const db = (await import('@actor/postgres')).postgres({ ...postgres, connectionString });
    return { config: { ...network, consensus: db.consensus }, store: db.state };
  }
  const { fileStorage, raft } = await import('@actor/raft');
  const storage = fileStorage({ dir: `${dir}/log-${self}` });
  return {
    config: {
      ...network,
      consensus: raft({ storage, bootstrapExpect: clusterPorts.length }),
      files: observedFiles(onWalWrite),
    },
    store: replicatedState(),
  };
}
