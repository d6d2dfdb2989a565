// The public packages that a node needs, one namespace for each. The latest release has a bundle of this file, so that a test can
// run any application on that release. `releasedPackages` in `programs.mjs` loads it. Existing names must not change.
export * as ai from '@actor/ai';
export * as aiClient from '@actor/ai/client';
export * as client from '@actor/client';
export * as clientFetch from '@actor/client/fetch';
export * as clientLive from '@actor/client/live';
export * as cluster from '@actor/cluster';
export * as core from '@actor/core';
export * as corePlugin from '@actor/core/plugin';
export * as coreTestkit from '@actor/core/testkit';
export * as discoveryStatic from '@actor/discovery-static';
export * as gateway from '@actor/gateway';
export * as gossip from '@actor/gossip';
export * as ops from '@actor/ops';
export * as patterns from '@actor/patterns';
export * as postgres from '@actor/postgres';
export * as raft from '@actor/raft';
export * as serve from '@actor/serve';
export * as servePostgres from '@actor/serve/postgres';
export * as serveRaft from '@actor/serve/raft';
export * as storageLmdb from '@actor/storage-lmdb';
export * as testkit from '@actor/testkit';
export * as transportMemory from '@actor/transport-memory';
export * as transportTcp from '@actor/transport-tcp';
export * as workflow from '@actor/workflow';
