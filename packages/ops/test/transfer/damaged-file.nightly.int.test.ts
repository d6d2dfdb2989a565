// Tests the damage that no single read can detect: a page of an LMDB file has lost a record, and the others are intact.

import { readFile, writeFile } from 'node:fs/promises';
import { ClusterManager, replicatedState } from '@actor/cluster';
import { ask, entity, protocol, silentLogger, type StateStoreFactory } from '@actor/core';
import { fileStorage, raft } from '@actor/raft';
import { lmdbReplica, lmdbStateStore } from '@actor/storage-lmdb';
import { memory, memoryFabric } from '@actor/transport-memory';
import { expect, onTestFinished, test } from 'vitest';
import { createFolder } from './shop.int.ts';

const account = entity(protocol('account', { save: ask() }), {
  state: () => ({}),
  on: { save: (ctx) => ctx.save() },
});
const ids = Array.from({ length: 1_000 }, (_, number) => `customer-${number}`);
const pageLayout = { bytes: 4_096, flags: 18, nodeOffsetsBytes: 20 };
const leafFlag = 2;

async function start(dir: string, store: StateStoreFactory) {
  const transport = memory({ fabric: memoryFabric() });
  const consensus = raft({ storage: fileStorage({ dir: `${dir}/raft`, segmentBytes: 1_048_576 }) });
  const cluster = new ClusterManager({
    clusterName: 'bank',
    nodeName: 'a',
    transport,
    consensus,
    logger: silentLogger,
  });
  onTestFinished(() => cluster.stop());
  const accounts = cluster.entities(account, { store, shards: 1, stateLoss: 'accepted' });
  await cluster.start();
  await expect.poll(() => accounts.count(), { timeout: 30_000 }).toBeDefined();
  return { cluster, accounts };
}

async function exportAll(cluster: ClusterManager): Promise<void> {
  let { cursor } = await cluster.exportPage({});
  while (cursor !== undefined) ({ cursor } = await cluster.exportPage({ cursor }));
}

async function hideOneId(path: string): Promise<void> {
  const bytes = await readFile(path);
  for (let at = 0; at < bytes.length; at += pageLayout.bytes) {
    const page = bytes.subarray(at, at + pageLayout.bytes);
    if (page[pageLayout.flags] === leafFlag && page.includes('customer-500'))
      page.writeUInt16LE(page.readUInt16LE(pageLayout.nodeOffsetsBytes) - 2, pageLayout.nodeOffsetsBytes);
  }
  await writeFile(path, bytes);
}

const standalone = { file: 'states.mdb', storeIn: (dir: string) => lmdbStateStore({ dir }) };
const replicated = {
  file: 'group-entity-state/replica.mdb',
  storeIn: (dir: string) => replicatedState({ storage: lmdbReplica({ dir }) }),
};

test.each([
  ['an export of a state file', standalone, exportAll],
  ['an export of a replica', replicated, exportAll],
  [
    'a backup of a replica',
    replicated,
    (cluster: ClusterManager, dir: string) => cluster.backup(`${dir}/second`),
  ],
])('%s fails if a page has lost a record', async (_, { file, storeIn }, copy) => {
  const dir = createFolder();
  const intact = await start(dir, storeIn(`${dir}/states`));
  for (let at = 0; at < ids.length; at += 50)
    await Promise.all(ids.slice(at, at + 50).map((id) => intact.accounts.get(id).ask.save()));
  // A backup makes a replica write its changes to the file.
  await intact.cluster.backup(`${dir}/first`);
  await exportAll(intact.cluster);
  await intact.cluster.stop();
  await hideOneId(`${dir}/states/${file}`);
  const { cluster } = await start(dir, storeIn(`${dir}/states`));
  await expect(copy(cluster, dir)).rejects.toThrow('but the file should have');
});
