// Tests the damage that no single read can detect: a page of an LMDB file has lost a record, and the others are intact.

import { readFile, writeFile } from 'node:fs/promises';
import { type ClusterConfig, ClusterManager, replicatedState } from '@actor/cluster';
import { ask, durable, type Logger, protocol, silentLogger, type StateStoreFactory } from '@actor/core';
import { fileStorage, raft } from '@actor/raft';
import { lmdbReplica, lmdbStateStore } from '@actor/storage-lmdb';
import { memory, memoryFabric } from '@actor/transport-memory';
import { expect, onTestFinished, test } from 'vitest';
import { createFolder } from './shop.int.ts';

const account = durable(protocol('account', { open: ask() }), {
  state: () => ({ isOpen: false }),
  on: { open: ({ state }) => void (state.isOpen = true) },
});
const ids = Array.from({ length: 1_000 }, (_, number) => `customer-${number}`);
const pageLayout = { bytes: 4_096, flags: 18, nodeOffsetsBytes: 20 };
const leafFlag = 2;

function create(dir: string, store: StateStoreFactory, config: Partial<ClusterConfig> = {}) {
  const transport = memory({ fabric: memoryFabric() });
  const consensus = raft({
    storage: fileStorage({ dir: `${dir}/raft`, segmentBytes: 1_048_576 }),
    snapshotAfterBytes: 16_384,
    keepEntries: 5,
  });
  const cluster = new ClusterManager({
    clusterName: 'bank',
    nodeName: 'a',
    transport,
    consensus,
    logger: silentLogger,
    ...config,
  });
  onTestFinished(() => cluster.stop());
  const accounts = cluster.entities(account, { store, shards: 1, stateLoss: 'accepted' });
  return { cluster, accounts };
}

async function start(...options: Parameters<typeof create>) {
  const { cluster, accounts } = create(...options);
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
/** An export reads a wrapped store without a snapshot. */
const wrapped = {
  ...standalone,
  storeIn:
    (dir: string): StateStoreFactory =>
    (context) =>
      new Proxy(lmdbStateStore({ dir })(context), {
        get(store, name) {
          const member: unknown = Reflect.get(store, name);
          return typeof member === 'function' ? member.bind(store) : member;
        },
      }),
};
const replicated = {
  file: 'group-entity-state/replica.mdb',
  storeIn: (dir: string) => replicatedState({ storage: lmdbReplica({ dir }) }),
};

/** Returns the directory of a stopped node whose file has lost a record. */
async function createDamagedNode({ file, storeIn }: typeof wrapped): Promise<string> {
  const dir = createFolder();
  const intact = await start(dir, storeIn(`${dir}/states`));
  for (let at = 0; at < ids.length; at += 50)
    await Promise.all(ids.slice(at, at + 50).map((id) => intact.accounts.get(id).ask.open()));
  // A backup makes a replica write its changes to the file.
  await intact.cluster.backup(`${dir}/first`);
  await exportAll(intact.cluster);
  await intact.cluster.stop();
  await hideOneId(`${dir}/states/${file}`);
  return dir;
}

test.each([
  ['an export of a state file', standalone, exportAll],
  ['an export of a wrapped state file', wrapped, exportAll],
  ['an export of a replica', replicated, exportAll],
  [
    'a backup of a replica',
    replicated,
    (cluster: ClusterManager, dir: string) => cluster.backup(`${dir}/second`),
  ],
])('%s fails if a page has lost a record', async (_, kind, copy) => {
  const dir = await createDamagedNode(kind);
  const { cluster } = await start(dir, kind.storeIn(`${dir}/states`));
  await expect(copy(cluster, dir)).rejects.toThrow('but the file should have');
});

test('a new member installs nothing from a leader whose replica has lost a record', async () => {
  const [dir, emptyDir] = [await createDamagedNode(replicated), createFolder()];
  const warnings: string[] = [];
  const warn = (fields: { err?: Error } | string, message = '') =>
    void warnings.push(typeof fields === 'string' ? fields : `${message}: ${fields.err?.message}`);
  const logger: Logger = { ...silentLogger, warn, child: () => logger };
  const shared = { transport: memory({ fabric: memoryFabric() }), port: 1, logger };
  await start(dir, replicated.storeIn(`${dir}/states`), { ...shared, host: 'a' });
  const config = { ...shared, nodeName: 'b', host: 'b', joinAddresses: ['a:1'] };
  const { cluster } = create(emptyDir, replicated.storeIn(`${emptyDir}/states`), config);
  await cluster.start();
  const hasEnded = () => cluster.health().ready || warnings.join().includes('failed to download');
  await expect.poll(hasEnded, { timeout: 60_000 }).toBe(true);
  expect(warnings.join('\n')).toMatch(/failed to read a Raft snapshot: .*but the file should have/);
  expect(cluster.health().ready).toBe(false);
  expect(cluster.inspect().groups?.at(-1)).toMatchObject({ name: 'entity-state:disk', applied: 0 });
});
