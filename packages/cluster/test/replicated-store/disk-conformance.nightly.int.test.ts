// Runs the conformance suites on real LMDB files, behind one Raft member that each new store restarts.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { silentLogger, type StateStore, systemRuntime } from '@actor/core';
import { pluginHost } from '@actor/core/plugin';
import { realTime } from '@actor/core/testkit';
import { fileStorage, raft, type RaftConsensus } from '@actor/raft';
import { lmdbReplica } from '@actor/storage-lmdb';
import { memory, memoryFabric } from '@actor/transport-memory';
import { replicatedState } from '../../src/index.ts';
import { limits, pendingMaxBytes, testConformance } from './disk-conformance.ts';

const nothing = new Uint8Array(0);
const machine = { apply: () => nothing, query: () => nothing, async *snapshot() {}, async restore() {} };

testConformance(async () => {
  const root = await mkdtemp(join(tmpdir(), 'actor-replica-'));
  const runtime = systemRuntime();
  const transport = memory({ fabric: memoryFabric() });
  const listen = { host: 'a', port: 1 };
  const host = pluginHost({
    nodeId: 'a',
    clusterName: 'test',
    listen,
    transport,
    runtime,
    logger: silentLogger,
  });
  await host.start();
  const storage = lmdbReplica({ dir: `${root}/states`, pendingMaxBytes });
  let running: RaftConsensus | undefined;

  async function restart(): Promise<RaftConsensus> {
    await running?.stop();
    running = raft({ storage: fileStorage({ dir: `${root}/raft`, segmentBytes: 2_097_152 }) })({
      ...host.context,
      machine,
    });
    await running.start();
    return running;
  }

  function make(): StateStore {
    let starting: Promise<RaftConsensus> | undefined;
    return replicatedState({ ...limits, storage })({
      ...host.context,
      replicate: async (...args) => (await (starting ??= restart())).replicate(...args),
    });
  }

  async function close(): Promise<void> {
    await running?.stop();
    await host.stop();
    await rm(root, { recursive: true });
  }

  return { ...realTime(runtime), make, totalMaxBytes: limits.totalMaxBytes, close };
}, ['bounded', 'durable']);
