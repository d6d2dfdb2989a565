// Starts a single node with one of the four stores, and counts the writes to that store.
import { ClusterManager, replicatedState } from '@actor/cluster';
import { memoryStateStore, silentLogger, type StateStoreFactory } from '@actor/core';
import { postgres } from '@actor/postgres';
import { fileStorage, raft } from '@actor/raft';
import { lmdbStateStore } from '@actor/storage-lmdb';
import { memory, memoryFabric } from '@actor/transport-memory';
import { connectionsMax } from '../postgres/order.ts';
import { Server } from '../postgres/server.ts';
import { StoreCounter } from './store-counter.ts';

export interface StoreNode {
  readonly cluster: ClusterManager;
  readonly store: StateStoreFactory;
  readonly counter: StoreCounter;
  readonly stop: () => Promise<void>;
}

function createStore(name: string, dir: string, server: Server | undefined): StateStoreFactory {
  // One connection is reserved for the cluster.
  if (server !== undefined)
    return postgres({ connectionString: server.connectionString, connectionsMax: connectionsMax + 1 }).state;
  if (name === 'memory') return memoryStateStore();
  if (name === 'lmdb') return lmdbStateStore({ dir });
  if (name === 'raft') return replicatedState();
  throw new Error(`Unknown store "${name}".`);
}

export async function startStoreNode(storeName: string, dir: string): Promise<StoreNode> {
  const server = storeName === 'postgres' ? await Server.start(dir) : undefined;
  const cluster = new ClusterManager({
    clusterName: 'bank',
    nodeName: 'a',
    transport: memory({ fabric: memoryFabric() }),
    logger: silentLogger,
    ...(storeName === 'raft' && { consensus: raft({ storage: fileStorage({ dir }), bootstrapExpect: 1 }) }),
  });
  await cluster.start();
  const counter = new StoreCounter();
  const store = createStore(storeName, dir, server);
  return {
    cluster,
    store: (context) => counter.attach(store(context)),
    counter,
    async stop() {
      await cluster.stop();
      await server?.stop();
    },
  };
}
