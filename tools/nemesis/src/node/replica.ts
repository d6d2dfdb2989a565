// The node's replica in LMDB. It commits often, and tells the test process while it installs a snapshot.
import { setTimeout as sleep } from 'node:timers/promises';
import type { ReplicaStorage } from '@actor/core/plugin';
import type { Packages } from './packages.ts';
import { report } from './report.ts';

/** The store is small, so without a pause a transfer would end before a fault can hit it. */
const chunkPauseMs = 300;

export function watchedReplica({ storageLmdb }: Packages, dir: string): ReplicaStorage {
  const storage = storageLmdb.lmdbReplica({ dir, pendingMaxBytes: 20_000 });
  return (context, group) => {
    const replica = storage(context, group);
    const install = replica.install.bind(replica);
    replica.install = async (chunks, checkpoint) => {
      await report({ kind: 'installing', isInstalling: true });
      try {
        await install(slowly(chunks), checkpoint);
      } finally {
        await report({ kind: 'installing', isInstalling: false });
      }
    };
    return replica;
  };
}

async function* slowly(chunks: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
  for await (const chunk of chunks) {
    yield chunk;
    await sleep(chunkPauseMs);
  }
}
