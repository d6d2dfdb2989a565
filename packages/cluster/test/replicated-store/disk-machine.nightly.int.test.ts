// Applies one random log to the state machine in memory and to two on disk. The one on LMDB commits, restarts and
// installs snapshots at random moments, and the other never does. No result may depend on that.
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { type MachineView, type StateMachine, systemRuntime } from '@actor/core';
import { type FileSystem, systemFiles } from '@actor/core/plugin';
import { encodeRow, encodeTimes, type ListingChange, type ReplicaStorage } from '@actor/core/plugin';
import { RandomStream } from '@actor/core/testkit';
import { lmdbReplica, simulatedReplica } from '@actor/storage-lmdb';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { seeds } from '../../../testkit/test/seeds.ts';
import { DiskStateMachine } from '../../src/entity-engine/replicated-store/disk-machine.ts';
import {
  decodeIndexResult,
  encodeIndexedCommand,
  encodeIndexQuery,
  type IndexQuery,
} from '../../src/entity-engine/replicated-store/index-codec.ts';
import {
  decodeReadResult,
  encodeQueueCommand,
  encodeReadQuery,
} from '../../src/entity-engine/replicated-store/queue-codec.ts';
import {
  decodeResult,
  decodeState,
  encodeCommand,
  encodeQuery,
  hashKey,
} from '../../src/entity-engine/replicated-store/state-codec.ts';
import { EntityStateMachine } from '../../src/entity-engine/replicated-store/state-machine.ts';
import { createPatch } from '../../src/entity-engine/replicated-store/value-patch.ts';

const limits = { valueMaxBytes: 2_000, totalMaxBytes: 1e9 };
const at = { index: 1, term: 1 };
const names = Array.from({ length: 12 }, (_, id) => `k/${id}`);
const page = { limit: 1_000, maxBytes: 1e6 };
const allItems = { from: Uint8Array.of(0), to: Uint8Array.of(255) };
const checkpoint = Buffer.from('checkpoint');

let root: string;
let machines: DiskStateMachine[];
beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), 'actor-replica-'));
  machines = [];
});
afterEach(async () => {
  for (const { storage } of machines) await storage.close();
  await rm(root, { recursive: true });
});

async function open(storage: ReplicaStorage, files: FileSystem = systemFiles(), onFailure = (): void => {}) {
  const context = { runtime: systemRuntime(), files, clusterName: 'test', nodeId: 'a' };
  const machine = new DiskStateMachine(storage(context, 'g'), onFailure);
  machines.push(machine);
  await machine.storage.open();
  return machine;
}

const stateOf = (machine: StateMachine, name: string) =>
  decodeState(machine.query(encodeQuery({ kind: 'state', key: hashKey(name) })));
const messagesOf = (machine: StateMachine, name: string) =>
  decodeReadResult(machine.query(encodeReadQuery(name, page)));
const claim = (name: string, epoch = 1): Uint8Array =>
  encodeCommand({ kind: 'claim', key: hashKey(name), epoch });

function save(name: string, text: string, version = 1, change: ListingChange = {}): Uint8Array {
  const write = { kind: 'save', bytes: Buffer.from(text) } as const;
  const command = encodeCommand({
    kind: 'write',
    key: hashKey(name),
    write,
    fence: { epoch: 1, version },
    limits,
  });
  return encodeIndexedCommand({ name, ...change }, command);
}

function randomEntry(model: StateMachine, random: RandomStream): Uint8Array {
  const name = random.pick(names);
  const { owner, fence: last, listing } = stateOf(model, name);
  const bytes = (): Uint8Array => Buffer.alloc(1 + random.below(700), random.below(256));
  const message = () => ({
    id: `m${random.below(1e9)}`,
    receiver: random.pick(names),
    sender: name,
    sentMs: 1,
    content: bytes(),
  });
  const refs = messagesOf(model, name).flatMap(({ sequence, id }) =>
    random.chance(0.6) ? [{ sequence, id }] : [],
  );
  if (owner === 0 || random.chance(0.05)) return claim(name, Math.max(1, owner + random.below(3) - 1));
  if (random.chance(0.03)) return encodeQueueCommand({ kind: 'clear', range: allItems, limit: 5 });
  if (random.chance(0.1)) {
    const updates = refs.map((ref) =>
      random.pick([
        { ...ref, kind: 'delete' },
        { ...ref, kind: 'postpone', attempts: 1, dueMs: 5 },
        { ...ref, kind: 'replace', message: message() },
      ] as const),
    );
    return encodeQueueCommand({ kind: 'update', receiver: name, updates });
  }
  const kind = random.pick(['save', 'save', 'append', 'delete'] as const);
  const revision = listing?.times === undefined ? 1 : Buffer.from(listing.times, 'latin1').readDoubleBE() + 1;
  const wake = {
    shard: 0,
    dueMs: 100 * random.below(50) + names.indexOf(name),
    setMs: 0,
    count: 1,
    failed: 0,
    notes: bytes(),
  };
  const row = encodeRow({
    fields: { name },
    places: { by: Uint8Array.of(random.below(200), names.indexOf(name)) },
  });
  const change = {
    name,
    row: kind === 'delete' ? undefined : random.pick([row, row, 'same', 'unlisted', undefined] as const),
    times: random.chance(0.3)
      ? encodeTimes({ revision, wake: random.chance(0.7) ? wake : undefined })
      : undefined,
  };
  const fence = { epoch: owner, version: last.version + (random.chance(0.9) ? 1 : 2) };
  const write = kind === 'delete' ? { kind } : { kind, bytes: bytes() };
  const command = encodeIndexedCommand(
    change,
    encodeCommand({ kind: 'write', key: hashKey(name), write, fence, limits }),
  );
  if (kind === 'delete' || random.chance(0.3)) return command;
  const items = [{ name: Uint8Array.of(random.below(30)), value: random.chance(0.7) ? bytes() : undefined }];
  return encodeQueueCommand({
    kind: 'write',
    command,
    changes: { receiver: name, send: [message()], consume: refs, items },
  });
}

const range = {
  kind: 'k',
  list: 'by',
  from: Uint8Array.of(0),
  before: Uint8Array.of(150),
  fields: [],
  behindMax: 99,
};
const queries: readonly IndexQuery[] = [
  { call: 'keys', args: ['k', { limit: 99, descending: true }] },
  { call: 'countKeys', args: ['k'] },
  { call: 'find', args: [range, { limit: 4 }] },
  { call: 'count', args: [range] },
  { call: 'due', args: [{ kind: 'k', shards: [0], untilMs: 3_000, limit: 99 }] },
  { call: 'tombstones', args: ['k', undefined] },
  { call: 'heads', after: '', limit: 99 },
  { call: 'itemRange', range: allItems, options: { ...page, limit: 9, reverse: true } },
];

/** Returns all that the machine's queries show, with byte arrays as strings. */
function contentOf(machine: StateMachine): unknown {
  const states = names.map((name) => {
    const { listing, ...state } = stateOf(machine, name);
    return [state, listing?.row || undefined, listing?.times, messagesOf(machine, name)];
  });
  const answers = queries.map(
    (query) => decodeIndexResult(machine.query(encodeIndexQuery(query))) as unknown,
  );
  return JSON.parse(
    JSON.stringify([states, answers], function (this: Record<string, unknown>, key, value: unknown) {
      return this[key] instanceof Uint8Array ? Buffer.from(this[key]).toString('base64') : value;
    }),
  );
}

async function bytesOf(view: MachineView): Promise<Buffer> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of view.chunks) chunks.push(chunk);
  view.release();
  return Buffer.concat(chunks);
}

async function* split(bytes: Uint8Array, length: number): AsyncIterable<Uint8Array> {
  for (let start = 0; start < bytes.length; start += length) yield bytes.subarray(start, start + length);
}

const seedRange = { first: 1, count: 2 };

test.each(seeds(seedRange))('commits, restarts and snapshots change no result, seed %i', async (seed) => {
  const random = new RandomStream(seed);
  const model: StateMachine = new EntityStateMachine();
  const steady = await open(simulatedReplica({ dir: `${root}/steady` }));
  const machine = await open(lmdbReplica({ dir: `${root}/lmdb` }));
  const { storage } = machine;
  const log: Uint8Array[] = [];
  let committing = Promise.resolve();
  model.apply(encodeQueueCommand({ kind: 'enable' }), at);
  while (log.length < 800) {
    const entry = randomEntry(model, random);
    const result = model.apply(entry, at);
    log.push(entry);
    expect([machine.apply(entry), steady.apply(entry)]).toEqual([result, result]);
    if (random.chance(0.1)) expect(contentOf(machine)).toEqual(contentOf(model));
    if (!random.chance(0.04)) continue;
    await committing;
    const position = Buffer.from(String(log.length));
    const action = random.pick(['commit', 'commit', 'restart', 'install'] as const);
    if (action === 'commit') {
      // The next entries are applied while the commit is in progress.
      committing = storage.commit(position);
    } else if (action === 'restart') {
      await storage.close();
      const applied = Number(Buffer.from((await storage.open()) ?? '0'));
      for (const again of log.slice(applied)) machine.apply(again);
    } else {
      await storage.commit(position);
      await storage.install(split(await bytesOf(storage.view()), 1 + random.below(999)), position);
    }
  }
  await committing;
  await Promise.all([storage.commit(checkpoint), steady.storage.commit(checkpoint)]);
  expect(contentOf(steady)).toEqual(contentOf(model));
  expect(machine.heldBytes).toBe(steady.heldBytes);
  expect((await bytesOf(storage.view())).equals(await bytesOf(steady.storage.view()))).toBe(true);
});

test('a view shows the last commit, and an incomplete snapshot leaves the old state', async () => {
  const machine = await open(lmdbReplica({ dir: root }));
  const { storage } = machine;
  for (const entry of [claim('k/1'), save('k/1', 'first')]) machine.apply(entry);
  await storage.commit(checkpoint);
  machine.apply(save('k/1', 'second', 2));
  const view = storage.view();
  await storage.commit(checkpoint);
  const snapshot = await bytesOf(view);
  expect([snapshot.includes('first'), snapshot.includes('second')]).toEqual([true, false]);

  const installing = storage.install(split(snapshot.subarray(0, -6), 99), Buffer.from('other'));
  await expect(installing).rejects.toMatchObject({ code: 'ACTOR_STORAGE_CORRUPT' });
  await storage.close();
  expect(await storage.open()).toEqual(checkpoint);
  expect(stateOf(machine, 'k/1').fence.version).toBe(2);
});

test('the changes in memory are bounded', async () => {
  const machine = await open(lmdbReplica({ dir: root, pendingMaxBytes: 10_000 }));
  let count = 0;
  for (; !machine.storage.isFull && count < 99; count += 1)
    for (const entry of [claim(`k/${count}`), save(`k/${count}`, 'x'.repeat(1_000))]) machine.apply(entry);
  expect(count).toBeLessThan(10);
  await machine.storage.commit(checkpoint);
  expect(machine.storage.isFull).toBe(false);
});

test('a write that LMDB could not store is rejected, and stops no replica', async () => {
  const machine = await open(lmdbReplica({ dir: root }));
  const row = encodeRow({ fields: {}, places: { by: new Uint8Array(3_000) } });
  const wake = { shard: 0, dueMs: 0.5, setMs: 0, count: 1, failed: 0, notes: new Uint8Array() };
  const entries = [
    claim('k/1'),
    save('k/1', 'x', 1, { row }),
    save('k/1', 'x', 1, { times: encodeTimes({ revision: 1, wake }) }),
    encodeQueueCommand({ kind: 'clear', range: { ...allItems, to: Buffer.alloc(9_000, 1) }, limit: 1 }),
    save('k/1', 'x'),
  ];
  const results = entries.map((entry) => decodeResult(machine.apply(entry)));
  expect(results).toEqual(['taken', 'too-large', 'too-large', 'taken', 'taken']);
});

test('a corrupt record stops the replica, and the reader is told that it is unavailable', async () => {
  const onFailure = vi.fn<() => void>();
  const machine = await open(lmdbReplica({ dir: root }), systemFiles(), onFailure);
  for (const entry of [claim('k/1'), save('k/1', 'precious')]) machine.apply(entry);
  await machine.storage.commit(checkpoint);
  await machine.storage.close();
  const path = `${root}/group-g/replica.mdb`;
  await writeFile(path, (await readFile(path, 'latin1')).replaceAll('precious', 'previous'), 'latin1');
  await machine.storage.open();
  expect(() => stateOf(machine, 'k/1')).toThrow(
    expect.objectContaining({ code: 'ACTOR_STORAGE_UNAVAILABLE' }),
  );
  expect(onFailure).toHaveBeenCalledOnce();
  const corrupt = {
    code: 'ACTOR_STORAGE_CORRUPT',
    message: expect.stringContaining(`${root}/group-g has stopped`),
  };
  expect(() => machine.apply(claim('k/2'))).toThrow(expect.objectContaining(corrupt));
});

test('a patch against a corrupt record stops the replica, instead of being rejected there alone', async () => {
  const machine = await open(lmdbReplica({ dir: root }));
  const base = 'precious'.padEnd(1_000, '.');
  for (const entry of [claim('k/1'), save('k/1', base)]) machine.apply(entry);
  await machine.storage.commit(checkpoint);
  await machine.storage.close();
  const path = `${root}/group-g/replica.mdb`;
  await writeFile(path, (await readFile(path, 'latin1')).replaceAll('precious', 'previous'), 'latin1');
  await machine.storage.open();
  const patch = createPatch(Buffer.from(base), Buffer.from(`${base}!`)) as Uint8Array;
  const fence = { epoch: 1, version: 2 };
  const command = encodeCommand({ kind: 'patch', key: hashKey('k/1'), patch, fence, limits });
  expect(() => machine.apply(encodeIndexedCommand({ name: 'k/1' }, command))).toThrow(
    expect.objectContaining({ code: 'ACTOR_STORAGE_CORRUPT' }),
  );
});

test('a commit on a full disk rejects, and leaves the last commit', async () => {
  const files = systemFiles();
  const machine = await open(lmdbReplica({ dir: root }), files);
  await machine.storage.commit(checkpoint);
  const full = vi
    .spyOn(files, 'open')
    .mockRejectedValue(Object.assign(new Error('no space left'), { code: 'ENOSPC' }));
  for (let id = 0; id < 2_000; id += 1)
    for (const entry of [claim(`k/${id}`), save(`k/${id}`, 'x'.repeat(2_000))]) machine.apply(entry);
  await expect(machine.storage.commit(Buffer.from('next'))).rejects.toMatchObject({
    code: 'ACTOR_STORAGE_FULL',
  });
  full.mockRestore();
  await machine.storage.close();
  expect(await machine.storage.open()).toEqual(checkpoint);
  expect(machine.heldBytes).toBe(0);
});
