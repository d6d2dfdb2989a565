// The packages that a node needs, in the namespaces of tools/released/packages.mjs.
export * as cluster from '@actor/cluster';
export * as core from '@actor/core';
export * as postgres from '@actor/postgres';
export * as raft from '@actor/raft';
export * as storageLmdb from '@actor/storage-lmdb';
export * as transportTcp from '@actor/transport-tcp';
export * as workflow from '@actor/workflow';
export * as corePlugin from '@actor/core/plugin';
