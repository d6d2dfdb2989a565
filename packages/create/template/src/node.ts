// Configures this cluster node, and the store for entity states.

// #if postgres
import { ClusterManager } from '@actor/cluster';
import { prometheus } from '@actor/ops';
import { tcp } from '@actor/transport-tcp';
import { db } from './database.ts';
import { isDevelopment, readClusterSettings, settings } from './settings.ts';

const { host, port, secret } = readClusterSettings();

export const metrics = prometheus();
export const storage = { store: db.state };

// All processes that use the same database form one cluster. They find each other through a table.
export const cluster = new ClusterManager({
  clusterName: '__name__',
  appVersion: settings.appVersion,
  nodeName: `${host}-${port}`, // unique, even if all replicas have the same settings
  host,
  port,
  transport: tcp({ secret }),
  discovery: db.discovery,
  consensus: db.consensus, // ensures that each entity has only one owner
  metrics,
  logLevel: isDevelopment ? 'warn' : 'info',
});
// #else
import { ClusterManager, replicatedState } from '@actor/cluster';
import { staticDiscovery } from '@actor/discovery-static';
import { prometheus } from '@actor/ops';
import { fileStorage, raft } from '@actor/raft';
import { lmdbReplica, lmdbStateStore } from '@actor/storage-lmdb';
import { memory } from '@actor/transport-memory';
import { tcp } from '@actor/transport-tcp';
import { isDevelopment, readClusterSettings, settings } from './settings.ts';

export const metrics = prometheus();
const common = {
  clusterName: '__name__',
  appVersion: settings.appVersion,
  metrics,
  logLevel: isDevelopment ? 'warn' : 'info',
} as const;

/** One process, which stores the states in a local file. */
function standalone() {
  const cluster = new ClusterManager({ ...common, nodeName: 'standalone', transport: memory() });
  const store = lmdbStateStore({ dir: `${settings.dataDir}/standalone` });
  return { cluster, storage: { store, stateLoss: 'accepted' as const } };
}

/** One of several processes, which replicate the states with Raft. */
function clustered() {
  const { name, nodes, host, port, secret } = readClusterSettings();
  const cluster = new ClusterManager({
    ...common,
    nodeName: name,
    host,
    port,
    transport: tcp({ secret }),
    discovery: staticDiscovery(nodes),
    // A new cluster needs all nodes, because an absent one may already have the data.
    bootstrapExpect: nodes.length,
    consensus: raft({ storage: fileStorage({ dir: `${settings.dataDir}/raft` }) }),
  });
  const storage = settings.hasStatesOnDisk ? lmdbReplica({ dir: `${settings.dataDir}/states` }) : undefined;
  return { cluster, storage: { store: replicatedState({ storage }) } };
}

const node = settings.isStandalone ? standalone() : clustered();
export const cluster: ClusterManager = node.cluster;
export const storage = node.storage;
// #end
