import {
  type CatalogQuestion,
  decodeTimes,
  encodeRow,
  encodeTimes,
  hasWake,
  type ListingChange,
} from '@actor/core/plugin';
import { RandomStream } from '@actor/core/testkit';
import { expect, test } from 'vitest';
import {
  decodeIndexResult,
  encodeIndexQuery,
  encodeIndexedCommand,
  type IndexQuery,
} from '../../src/entity-engine/replicated-store/index-codec.ts';
import { encodeQueueCommand } from '../../src/entity-engine/replicated-store/queue-codec.ts';
import {
  decodeResult,
  decodeState,
  hashKey,
  encodeCommand,
  encodeQuery,
  type StateCommand,
} from '../../src/entity-engine/replicated-store/state-codec.ts';
import { EntityStateMachine } from '../../src/entity-engine/replicated-store/state-machine.ts';

/** The command with which older logs enable the index. */
const encodeUpgrade = (ifAllNamed: boolean): Uint8Array => Uint8Array.of(16, Number(ifAllNamed));

const limits = { valueMaxBytes: 1_000, totalMaxBytes: 6_000 };
const names = Array.from({ length: 30 }, (_, at) => `k/${at}${at % 3 === 0 ? '\ud800ü' : ''}`);
const range = { kind: 'k', list: 'by', from: Uint8Array.of(), before: Uint8Array.of(255) };
const queries: readonly CatalogQuestion[] = [
  { call: 'keys', args: ['k', { limit: 99 }] },
  { call: 'find', args: [{ ...range, fields: ['at'], behindMax: 99 }, { limit: 99 }] },
  { call: 'due', args: [{ kind: 'k', shards: [0, 1], untilMs: 99, limit: 99 }] },
];

const ask = (machine: EntityStateMachine, query: IndexQuery): unknown =>
  decodeIndexResult(machine.query(encodeIndexQuery(query)));

/**
 * Returns a random, possibly invalid log entry in two forms: one that may lack the key's name, and one that
 * has it.
 */
function randomEntries(machine: EntityStateMachine, random: RandomStream): readonly [Uint8Array, Uint8Array] {
  const name = random.pick(names);
  const key = hashKey(name);
  const { owner, fence, listing } = decodeState(machine.query(encodeQuery({ kind: 'state', key })));
  const { revision = 0 } =
    listing?.times === undefined ? {} : decodeTimes(Buffer.from(listing.times, 'latin1'));
  const at = random.below(99);
  const wake = {
    shard: at % 2,
    dueMs: at,
    setMs: 0,
    count: 1,
    failed: 0,
    notes: new Uint8Array(at).fill(200),
  };
  const row = encodeRow({ fields: { at }, places: { by: Uint8Array.of(at, names.indexOf(name)) } });
  const times = encodeTimes({ revision: revision + 1, wake: random.chance(0.7) ? wake : undefined });
  const write = random.pick([{ kind: 'delete' }, { kind: 'save', bytes: new Uint8Array(at) }] as const);
  const next = { epoch: owner, version: fence.version + 1 };
  const [command, change] = random.pick<readonly [StateCommand, ListingChange]>([
    [{ kind: 'claim', key, epoch: owner + 1 }, {}],
    [{ kind: 'row', key, fence, limits }, { row }],
    [{ kind: 'times', key, fence: next, limits }, { times }],
    [
      { kind: 'write', key, write, fence: next, limits },
      { row, times },
    ],
    [
      { kind: 'write', key, write, fence: next, limits },
      { row: random.pick(['same', 'unlisted', undefined] as const) },
    ],
  ]);
  const named = encodeIndexedCommand({ ...change, name }, encodeCommand(command));
  return [random.chance(0.3) ? named : encodeIndexedCommand(change, encodeCommand(command)), named];
}

function run(machine: EntityStateMachine, seed: string): readonly string[] {
  const random = new RandomStream(seed);
  return Array.from({ length: 600 }, () => decodeResult(machine.apply(randomEntries(machine, random)[0])));
}

async function collect(pieces: AsyncIterable<Uint8Array>): Promise<Buffer> {
  const all: Uint8Array[] = [];
  for await (const piece of pieces) all.push(piece);
  return Buffer.concat(all);
}

async function* inChunks(snapshot: Uint8Array, pieceBytes: number): AsyncIterable<Uint8Array> {
  for (let at = 0; at < snapshot.length; at += pieceBytes) yield snapshot.subarray(at, at + pieceBytes);
}

test.each([3, 1e9])(
  'key names, index rows and reminders behave identically after restoring a snapshot in chunks of %d bytes',
  async (bytes) => {
    const [one, other] = [new EntityStateMachine(), new EntityStateMachine()];
    one.apply(encodeUpgrade(false));
    run(one, 'before');
    const [snapshot, found] = [one.snapshot(), queries.map((query) => ask(one, query))];
    const results = run(one, 'after');
    await other.restore(inChunks(await collect(snapshot), bytes));
    expect(queries.map((query) => ask(other, query))).toEqual(found);
    expect(run(other, 'after')).toEqual(results);
    expect(results).toEqual(expect.arrayContaining(['taken', 'full']));
    expect(await collect(other.snapshot())).toEqual(await collect(one.snapshot()));
  },
);

test.each(['a', 'b', 'c'])(
  'enabling the outbox erases the names of keys that have no data, and changes nothing else (seed %s)',
  async (seed) => {
    const random = new RandomStream(seed);
    const [model, one] = [new EntityStateMachine(), new EntityStateMachine()];
    const restored = new EntityStateMachine();
    const stateIn = (machine: EntityStateMachine, name: string) =>
      decodeState(machine.query(encodeQuery({ kind: 'state', key: hashKey(name) })));
    for (const machine of [one, restored]) machine.apply(encodeUpgrade(false));
    const dropAt = 100 + random.below(200);
    for (let step = 0; step < 500; step += 1) {
      if (step === dropAt) {
        const [before, unread] = [await collect(one.snapshot()), one.snapshot()];
        for (const machine of [one, restored]) machine.apply(encodeQueueCommand({ kind: 'enable' }));
        expect(await collect(unread)).toEqual(before);
      }
      // The model keeps every name. The other machines get the entry as a store sends it, resent with the
      // name if they ask for it.
      const [entry, named] = randomEntries(model, random);
      const results = [one, restored].map((machine) => {
        const result = decodeResult(machine.apply(entry));
        return result === 'unnamed' ? decodeResult(machine.apply(named)) : result;
      });
      const expected = decodeResult(model.apply(named));
      expect(results).toEqual([expected, expected]);
      if (step % 25 !== 0) continue;
      const snapshot = await collect(one.snapshot());
      expect(snapshot.equals(await collect(restored.snapshot()))).toBe(true);
      await restored.restore(inChunks(snapshot, 999));
      expect(queries.map((each) => ask(restored, each))).toEqual(queries.map((each) => ask(model, each)));
      for (const name of step < dropAt ? [] : names) {
        const { listing, ...state } = stateIn(model, name);
        const isUsed = state.value !== undefined || hasWake(listing?.times ?? '');
        const unnamed = listing?.times === undefined ? undefined : { name: '', times: listing.times };
        expect(stateIn(restored, name)).toEqual({ ...state, listing: isUsed ? listing : unnamed });
      }
    }
  },
);

test('a snapshot records whether the state index is enabled, even if it has no keys', async () => {
  const [one, other] = [new EntityStateMachine(), new EntityStateMachine()];
  const before = await collect(one.snapshot());
  one.apply(encodeUpgrade(true));
  await other.restore(one.snapshot());
  expect(ask(other, { call: 'status' })).toEqual({
    isUpgraded: true,
    isQueueEnabled: false,
    isOnDisk: false,
    hasDataInMemory: false,
    unnamed: 0,
  });
  await other.restore(inChunks(before, 1));
  expect([before.length, ask(other, { call: 'status' })]).toEqual([
    0,
    { isUpgraded: false, isQueueEnabled: false, isOnDisk: false, hasDataInMemory: false, unnamed: 0 },
  ]);
});

test('the store is not upgraded automatically while it holds a state whose key name is unknown', () => {
  const [machine, key] = [new EntityStateMachine(), hashKey('k/1')];
  const write = { kind: 'save', bytes: new Uint8Array(1) } as const;
  machine.apply(encodeCommand({ kind: 'claim', key, epoch: 1 }));
  machine.apply(encodeCommand({ kind: 'write', key, write, fence: { epoch: 1, version: 1 }, limits }));
  expect(decodeResult(machine.apply(encodeUpgrade(true)))).toBe('unnamed');
  expect(ask(machine, { call: 'status' })).toEqual({
    isUpgraded: false,
    isQueueEnabled: false,
    isOnDisk: false,
    hasDataInMemory: true,
    unnamed: 1,
  });
});
