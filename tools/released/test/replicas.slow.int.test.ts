// Applies one random log to a replica of the latest release and to a current one, which share a Raft group during a deploy.
// Both must accept the same entries, count the same size, give the same answers, and load each other's snapshots.

import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type ConsensusGroup, type StateMachine, systemRuntime } from '@actor/core';
import { encodeRow, encodeTimes, type ListingChange, systemFiles } from '@actor/core/plugin';
import { RandomStream } from '@actor/core/testkit';
import { describe, expect, onTestFinished, test } from 'vitest';
import {
  decodeIndexResult,
  encodeIndexedCommand,
  encodeIndexQuery,
  type IndexQuery,
} from '../../../packages/cluster/src/entity-engine/replicated-store/index-codec.ts';
import {
  decodeReadResult,
  encodeQueueCommand,
  encodeReadQuery,
} from '../../../packages/cluster/src/entity-engine/replicated-store/queue-codec.ts';
import {
  decodeResult,
  decodeState,
  encodeCommand,
  encodeQuery,
  hashKey,
} from '../../../packages/cluster/src/entity-engine/replicated-store/state-codec.ts';
import { current, type Packages, released } from './versions.int.ts';

type Machine = StateMachine & { readonly heldBytes: number };

const position = { index: 1, term: 1 };
const names = ['k/', 'k/1', 'k/10', 'k/2', 'k/é', 'k/\uE000', 'k/\u{10000}', 'k/a/b', 'other/1', 'plain'];
const page = { limit: 3, maxBytes: 500 };
const allItems = { from: Uint8Array.of(0), to: Uint8Array.of(255) };
const checkpoint = Buffer.from('checkpoint');

/** Starts a store whose groups have only this node, and returns the state machine that holds its data. */
async function startReplica({ cluster, storageLmdb }: Packages, isOnDisk: boolean): Promise<Machine> {
  const dir = await mkdtemp(join(tmpdir(), 'replica-'));
  const machines: StateMachine[] = [];
  onTestFinished(async () => {
    for (const machine of machines) await machine.storage?.close();
    await rm(dir, { recursive: true });
  });
  const replicate = async (_: string, machine: StateMachine) => {
    machines.push(machine);
    await machine.storage?.open();
    return {
      propose: async (entry: Uint8Array) => ({ kind: 'committed', result: machine.apply(entry, position) }),
      read: async ({ query }: { query: Uint8Array }) => machine.query(query),
    } as unknown as ConsensusGroup;
  };
  const storage = isOnDisk ? storageLmdb.simulatedReplica({ dir }) : undefined;
  const context = {
    runtime: systemRuntime(),
    files: systemFiles(),
    clusterName: 'test',
    nodeId: 'a',
    replicate,
  };
  await cluster
    .replicatedState({ storage })(context as never)
    .start();
  return machines.at(-1) as Machine;
}

const stateOf = (machine: Machine, name: string) =>
  decodeState(machine.query(encodeQuery({ kind: 'state', key: hashKey(name) })));
const ask = (machine: Machine, request: IndexQuery): unknown =>
  decodeIndexResult(machine.query(encodeIndexQuery(request)));

function randomEntry(model: Machine, random: RandomStream): Uint8Array {
  const name = random.pick(names);
  const [key, { owner, fence: last, value, events, listing }] = [hashKey(name), stateOf(model, name)];
  const bytes = (): Uint8Array => Buffer.alloc(random.below(600), random.below(256));
  const message = () => ({
    id: `m${random.below(1e9)}`,
    receiver: random.pick(['k/1', 'k/2', '$list']),
    sender: name,
    sentMs: 1,
    content: bytes(),
  });
  const receiver = random.chance(0.8) ? name : '$list';
  const refs = decodeReadResult(model.query(encodeReadQuery(receiver, { ...page, maxBytes: 1e6 })));
  if (random.chance(0.08)) return encodeCommand({ kind: 'claim', key, epoch: owner + random.below(3) - 1 });
  if (random.chance(0.03)) return encodeQueueCommand({ kind: 'clear', range: allItems, limit: 3 });
  if (random.chance(0.25)) {
    const updates = refs.map((ref) =>
      random.pick([
        { ...ref, kind: 'delete' },
        { ...ref, kind: 'postpone', attempts: 1, dueMs: 5 },
        { ...ref, kind: 'replace', message: message() },
      ] as const),
    );
    return encodeQueueCommand({ kind: 'update', receiver, updates });
  }
  // The limit is part of an entry, so it can follow the size of the store, and half of the writes meet it.
  const limits = { valueMaxBytes: 1_000, totalMaxBytes: model.heldBytes + random.pick([-1, 200, 1e6, 1e6]) };
  const stored = listing?.times === undefined ? undefined : Buffer.from(listing.times, 'latin1');
  const revision = (stored?.readDoubleBE() ?? 0) + random.pick([1, 1, 1, 1, 0, -1, 2]);
  const dueMs = random.pick([-5, 0, 7, 7, 7, 2 ** 40, Number.MAX_SAFE_INTEGER]);
  const wake = { shard: random.pick([0, 300]), dueMs, setMs: 3, count: 2, failed: 1, notes: bytes() };
  const times = random.pick([stored, encodeTimes({ revision }), encodeTimes({ revision, wake })]);
  const place = Uint8Array.of(random.pick([0, 9, 255]), names.indexOf(name));
  const row = encodeRow({ fields: random.chance(0.8) ? { name } : {}, places: { by: place } });
  const fence = {
    epoch: owner - Number(random.chance(0.05)),
    version: last.version + random.pick([1, 1, 1, 0, 2]),
  };
  const listed = (change: ListingChange, command: Uint8Array): Uint8Array =>
    encodeIndexedCommand({ name: name.includes('/') ? name : '', ...change }, command);
  if (random.chance(0.1))
    return listed({ row }, encodeCommand({ kind: 'row', key, fence: random.pick([last, fence]), limits }));
  if (random.chance(0.15)) return listed({ times }, encodeCommand({ kind: 'times', key, fence, limits }));
  const kind = random.pick(['save', 'save', 'save', 'append', 'delete'] as const);
  const content = random.chance(0.5) ? (events.at(-1) ?? value ?? bytes()) : bytes();
  const command = listed(
    {
      row: random.pick([row, row, 'same', 'unlisted', undefined] as const),
      times: random.chance(0.3) ? times : undefined,
    },
    encodeCommand({
      kind: 'write',
      key,
      write: kind === 'delete' ? { kind } : { kind, bytes: content },
      fence,
      limits,
    }),
  );
  if (kind === 'delete' || random.chance(0.4)) return command;
  const items = [{ name: Uint8Array.of(random.below(20)), value: random.chance(0.6) ? bytes() : undefined }];
  const changes = { receiver: name, send: random.chance(0.5) ? [message()] : [], consume: refs, items };
  return encodeQueueCommand({ kind: 'write', command, changes });
}

/** Returns the answers to queries of each sort, and every page of the due reminders with its cursor. */
function contentOf(machine: Machine, after: string): unknown {
  const range = { kind: 'k', list: 'by', from: Uint8Array.of(0, 2), before: Uint8Array.of(255, 6) };
  const indexRange = { ...range, fields: ['name'], behindMax: 2 };
  const queries: readonly IndexQuery[] = [
    { call: 'keys', args: ['k', { limit: 99 }] },
    { call: 'keys', args: ['k', { limit: 3, after }] },
    { call: 'keys', args: ['k', { limit: 3, after, descending: true }] },
    { call: 'countKeys', args: ['k'] },
    { call: 'find', args: [indexRange, { limit: 2 }] },
    {
      call: 'find',
      args: [
        { ...indexRange, fields: [] },
        { limit: 4, descending: true },
      ],
    },
    { call: 'count', args: [indexRange] },
    { call: 'tally', args: ['k', [0, 1, 300]] },
    { call: 'tombstones', args: ['k', after] },
    { call: 'otherKinds', args: [['k']] },
    { call: 'heads', after: '', limit: 99 },
    { call: 'itemRange', range: allItems, options: { ...page, reverse: true } },
  ];
  const answers = queries.map((request) => ask(machine, request));
  const due = { kind: 'k', shards: [0, 300], untilMs: 2 ** 40, limit: 2 };
  let next: string | undefined;
  do {
    const answer = ask(machine, { call: 'due', args: [{ ...due, after: next }] }) as { next?: string };
    answers.push(answer);
    next = answer.next;
  } while (next !== undefined);
  const messages = [{}, { after: 9, exceptSenders: [after] }, { exceptSequences: [1, 2, 3] }].map((options) =>
    machine.query(encodeReadQuery('k/1', { ...page, ...options })),
  );
  return [answers, messages.map(decodeReadResult), names.map((name) => stateOf(machine, name))];
}

async function snapshotOf(machine: Machine): Promise<Buffer> {
  await machine.storage?.commit(checkpoint);
  const view = machine.storage?.view();
  const chunks: Uint8Array[] = [];
  for await (const chunk of view?.chunks ?? machine.snapshot()) chunks.push(chunk);
  view?.release();
  return Buffer.concat(chunks);
}

async function restore(machine: Machine, snapshot: Buffer): Promise<void> {
  const chunks = (async function* () {
    yield snapshot;
  })();
  await (machine.storage?.install(chunks, checkpoint) ?? machine.restore(chunks));
}

describe.each([
  ['in memory', false],
  ['on disk', true],
])('replicas %s', (_, isOnDisk) => {
  test('of the latest release and of the current code agree on every entry, size, answer and snapshot', async () => {
    const random = new RandomStream(1);
    const [old, machine] = [await startReplica(released, isOnDisk), await startReplica(current, isOnDisk)];
    const results = new Set<string>();
    for (let step = 1; step <= 2_000; step += 1) {
      const entry = randomEntry(old, random);
      const result = decodeResult(old.apply(entry, position));
      expect([decodeResult(machine.apply(entry, position)), machine.heldBytes]).toEqual([
        result,
        old.heldBytes,
      ]);
      results.add(result);
      if (step % 25 !== 0) continue;
      const after = random.pick(names.filter((name) => name.startsWith('k/')));
      expect(contentOf(machine, after)).toEqual(contentOf(old, after));
      if (step % 250 !== 0) continue;
      const snapshot = await snapshotOf(old);
      expect((await snapshotOf(machine)).equals(snapshot)).toBe(true);
      await restore(random.pick([old, machine]), snapshot);
    }
    expect([...results]).toEqual(
      expect.arrayContaining(['taken', 'outdated', 'too-large', 'full', 'partial']),
    );
  });
});
