// This node of the cluster. All that differs between machines comes from the environment.

import { existsSync } from 'node:fs'; // #if !postgres
import { ClusterManager, replicatedState } from '@actor/cluster'; // #if !postgres
import { ClusterManager } from '@actor/cluster'; // #if postgres
import { staticDiscovery } from '@actor/discovery-static'; // #if !postgres
import { fileStorage, raft } from '@actor/raft'; // #if !postgres
import { lmdbStateStore } from '@actor/storage-lmdb'; // #if !postgres
import { memory } from '@actor/transport-memory';
import { tcp } from '@actor/transport-tcp';
import { db } from './database.ts'; // #if postgres

// #if !postgres
if (existsSync('.env')) process.loadEnvFile();

// #end
const {
  NODE_NAME = '', // its own for each node, and the same after a restart. Without it, the node runs alone
  NODE_HOST = NODE_NAME, // where the other nodes reach this one
  NODE_PORT = '8081',
  NODES = '', // host:port of all nodes, with commas // #if !postgres
  CLUSTER_SECRET, // the same for all nodes
  DATA_DIR = 'data', // #if !postgres
} = process.env;

export const isAlone = NODE_NAME === '';

export const cluster: ClusterManager = new ClusterManager(
  isAlone
    ? { clusterName: '__name__-alone', nodeName: 'alone', transport: memory(), logLevel: 'warn' }
    : {
        clusterName: '__name__',
        nodeName: NODE_NAME,
        host: NODE_HOST,
        port: Number(NODE_PORT),
        transport: tcp({ secret: CLUSTER_SECRET }),
        // #if postgres
        discovery: db.discovery,
        consensus: db.consensus, // the nodes agree on one owner for each entity
        // #else
        discovery: staticDiscovery(NODES.split(',')),
        consensus: raft({ storage: fileStorage({ dir: `${DATA_DIR}/raft` }) }),
        // #end
      },
);

// #if postgres
/** Where entities keep their states. */
export const storage = { store: db.state };
// #else
/** Where entities keep their states: in a file while the node is alone, and on all nodes in a cluster. */
export const storage = isAlone
  ? { store: lmdbStateStore({ dir: `${DATA_DIR}/alone` }), stateLoss: 'accepted' as const }
  : { store: replicatedState() };
// #end
