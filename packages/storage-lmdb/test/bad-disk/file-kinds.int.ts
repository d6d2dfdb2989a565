// Fills each kind of LMDB file, and reads it back in each way that copies its data.

import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';

import { type NodeId, systemRuntime } from '@actor/core';
import { systemFiles } from '@actor/core/plugin';
import {
  assert,
  listingChangeOf,
  type StateReplica,
  type StateSnapshot,
  storageCorrupt,
  tableReads,
} from '@actor/core/plugin';

import { lmdbReplica, lmdbStateStore, lmdbStorage } from '../../src/index.ts';
import { digestOf } from '../../src/state-keys.ts';

interface FileKind {
  readonly fileName: string;
  readonly fill: (dir: string) => Promise<void>;
  readonly copy: (dir: string) => Promise<unknown>;
}

const context = {
  runtime: systemRuntime(),
  files: systemFiles(),
  clusterName: 'test',
  nodeId: 'a' as NodeId,
};
const numbers = Array.from({ length: 100 }, (_, number) => number);
const fence = { epoch: 1, version: 1 };
const page = { limit: 1_000, maxBytes: 1_000_000 };
const hashOf = (key: string): string => digestOf(key).toString('latin1');
/** Some values are large enough to get pages of their own. */
const valueOf = (number: number): Buffer => Buffer.alloc(number % 50 === 0 ? 5_000 : 40, `value ${number}`);

function optionsOf(number: number) {
  const bytes = Buffer.from(`part ${number}`);
  const message = {
    id: `m${number}`,
    sender: `k/${number}`,
    receiver: `k/${number % 40}`,
    sentMs: 1,
    content: bytes,
  };
  return {
    row: number % 10 === 0 ? ('unlisted' as const) : { fields: { number }, places: { by: bytes } },
    times: {
      revision: 1,
      wake: { shard: number % 2, dueMs: number, setMs: 0, count: 1, failed: 0, notes: bytes },
    },
    changes: { send: [message], consume: [], items: [{ name: bytes, value: bytes }] },
  };
}

/** Makes the calls of an export. */
async function exportAll(
  source: Pick<StateSnapshot, 'index' | 'queue' | 'items'>,
  read: (key: string) => unknown,
): Promise<unknown> {
  const { index, queue, items } = source;
  assert(
    index?.tombstones !== undefined && queue !== undefined && items !== undefined,
    'LMDB has all features',
  );
  const keys = [...(await index.keys('k', page)), ...(await index.tombstones('k', undefined)).keys];
  const parts: unknown[] = [keys, await index.due({ kind: 'k', shards: [0, 1], untilMs: 999, limit: 999 })];
  for (const key of keys) parts.push(await read(key));
  for (const { receiver } of await queue.heads('', 999)) parts.push(await queue.read(receiver, page));
  parts.push(await items.range({ from: Buffer.of(0), to: Buffer.of(255) }, page));
  for (let after = await index.verify?.(undefined); after !== undefined;) after = await index.verify?.(after);
  return parts;
}

async function withReplica<T>(dir: string, use: (replica: StateReplica) => Promise<T>): Promise<T> {
  const replica = lmdbReplica({ dir })(context, 'g');
  await replica.open();
  try {
    return await use(replica);
  } finally {
    await replica.close();
  }
}

const replicaFile = {
  fileName: 'group-g/replica.mdb',
  fill: (dir: string) =>
    withReplica(dir, async (replica) => {
      const limits = { valueMaxBytes: Infinity, totalMaxBytes: Infinity };
      for (const number of numbers) {
        const [name, options] = [`k/${number}`, optionsOf(number)];
        const write = { kind: 'save', bytes: valueOf(number) } as const;
        const changes = { receiver: name, ...options.changes };
        const change = { kind: 'write', write, fence, ...listingChangeOf(options), changes } as const;
        replica.table?.change(hashOf(name), { kind: 'claim', epoch: 1 }, limits);
        const refusal = replica.table?.change(hashOf(name), change, limits, name);
        assert(refusal === undefined, 'the write is accepted');
      }
      await replica.commit(Buffer.from('checkpoint'));
    }),
};

export const fileKinds = {
  'the backup of a replica': {
    ...replicaFile,
    copy: (dir) => withReplica(dir, async (replica) => buffer(Readable.from(replica.view().chunks))),
  },
  'the export of a replica': {
    ...replicaFile,
    copy: (dir) =>
      withReplica(dir, async ({ table }) => {
        assert(table !== undefined, 'the replica is open');
        const view = table.openView();
        const reads = tableReads(() => view);
        const verify = async (after: string | undefined) => view.verify?.(after);
        return exportAll({ ...reads, index: { ...reads.index, verify } }, (key) => view.read(hashOf(key)));
      }),
  },
  'the export of a state file': {
    fileName: 'states.mdb',
    async fill(dir) {
      await using store = lmdbStateStore({ dir })(context);
      await store.start();
      for (const id of [...numbers, 'empty']) await store.load(`k/${id}`, 1);
      await Promise.all(
        numbers.map((number) => store.save(`k/${number}`, valueOf(number), fence, optionsOf(number))),
      );
    },
    async copy(dir) {
      await using store = lmdbStateStore({ dir })(context);
      await store.start();
      const snapshot = await store.snapshot();
      return await exportAll(snapshot, (key) => snapshot.read(key));
    },
  },
  'the content of a log': {
    fileName: 'logs.mdb',
    async fill(dir) {
      await using log = lmdbStorage({ dir })(context);
      await log.start();
      const entries = numbers.map((number) => ({
        index: number + 1,
        term: 1,
        kind: 0,
        data: valueOf(number),
      }));
      await log.append([1, 2, 3].map((group) => ({ group, entries })));
    },
    async copy(dir) {
      await using log = lmdbStorage({ dir })(context);
      await log.start();
      if (log.damage().length > 0) throw storageCorrupt('the log reports damage');
      return await Promise.all(
        log.groups().map((group) => log.read(group, 1, log.state(group).last.index, Infinity)),
      );
    },
  },
} satisfies Record<string, FileKind>;
