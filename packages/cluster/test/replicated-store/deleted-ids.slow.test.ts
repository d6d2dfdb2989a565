// Where `replicatedState()` keeps the id of an entity that was deleted or only read.
import { ask, durable, protocol, type StateStoreFactory } from '@actor/core';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import { type ClusterManager, replicatedState } from '../../src/index.ts';
import { ShardTable } from '../../src/clustering/ownership/shard-table.ts';
import { decode, encode } from '../../src/clustering/ownership/table-command.ts';
import { encodeIndexedCommand } from '../../src/entity-engine/replicated-store/index-codec.ts';
import { encodeCommand, hashKey } from '../../src/entity-engine/replicated-store/state-codec.ts';
import { EntityStateMachine } from '../../src/entity-engine/replicated-store/state-machine.ts';
import { preparedReplicatedState } from '../older-formats.ts';
import { World } from '../world.ts';

let world: World;
beforeEach(() => (world = new World()));
afterEach(() => {
  vi.restoreAllMocks();
  return world.stop();
});

const { settle } = simulatedTime(() => world.simulation);
const Note = protocol('note', { keep: ask<void, void>(), read: ask<void, void>() });
const note = durable(Note, {
  state: () => ({ count: 0 }),
  on: { keep: (ctx) => void (ctx.state.count += 1), read() {} },
});
const ids = ['kept-id', 'deleted-id', 'read-id'];

const idsIn = (bytes: Buffer): readonly string[] =>
  ids.filter((id) => bytes.includes(id) || bytes.includes(Buffer.from(id, 'utf16le')));

async function start(store: StateStoreFactory = replicatedState()) {
  const apply = vi.spyOn(EntityStateMachine.prototype, 'apply');
  const nodes = [...'abc'].map((name) => world.make(name, world.withRaft(name)));
  for (const node of nodes) node.entities(note, { shards: 4, store, passivateAfterMs: 1_000 });
  await settle(Promise.all(nodes.map((node) => node.start())));
  await world.agree('abc');
  return {
    a: world.node('a'),
    logged: (since = 0) => idsIn(Buffer.concat(apply.mock.calls.slice(since).map(([entry]) => entry))),
    logLength: () => apply.mock.calls.length,
    /** Returns the ids in the snapshots of the three replicas, which must be identical. */
    stored: async (): Promise<readonly string[]> => {
      await world.simulation.advance(3_000);
      const machines = [...new Set(apply.mock.contexts as EntityStateMachine[])];
      const [first = Buffer.of(), ...others] = await Promise.all(machines.map(snapshotOf));
      expect(others).toEqual([first, first]);
      return idsIn(first);
    },
  };
}

async function snapshotOf(machine: EntityStateMachine | ShardTable): Promise<Buffer> {
  const pieces: Uint8Array[] = [];
  for await (const piece of machine.snapshot()) pieces.push(piece);
  return Buffer.concat(pieces);
}

async function use(node: ClusterManager): Promise<void> {
  const notes = node.entities(Note);
  for (const id of ['kept-id', 'deleted-id']) await settle(notes.get(id).ask.keep());
  await settle(notes.delete('deleted-id'));
  await settle(notes.get('read-id').ask.read());
}

test('the replicated store drops the id of a deleted entity, and logs no id for a read or a deletion', async () => {
  const { a, stored, logged, logLength } = await start();
  await use(a);
  const [notes, since] = [a.entities(Note), logLength()];
  await settle(notes.get('deleted-id').ask.read());
  await settle(notes.delete('read-id'));
  expect([await stored(), logged(since)]).toEqual([['kept-id'], []]);

  await settle(notes.get('deleted-id').ask.keep());
  expect((await settle(notes.find())).items).toEqual([{ id: 'deleted-id' }, { id: 'kept-id' }]);
});

test('a store that starts erases the ids of deleted entities that an older format has kept', async () => {
  const key = hashKey('note/deleted-id');
  const claim = encodeIndexedCommand(
    { name: 'note/deleted-id' },
    encodeCommand({ kind: 'claim', key, epoch: 1 }),
  );
  let release = (): void => {};
  const released = new Promise<void>((resolve) => (release = resolve));
  const { stored } = await start(
    preparedReplicatedState((group) => group.propose(claim).then(() => released)),
  );
  expect(await stored()).toEqual(['deleted-id']);
  release();
  expect(await stored()).toEqual([]);
});

test('the shard table rejects enabling the outbox while a node is too old to support it', async () => {
  const [table, copy] = [new ShardTable(() => {}), new ShardTable(() => {})];
  const apply = (index: number, command: object): unknown =>
    decode(table.apply(encode(command), { index, term: 1 }));
  const host = { nodeId: 'a', incarnation: 1, origin: 'tcp://a:1', metadata: {}, appVersion: '', knows: 4 };
  apply(1, { do: 'enter', host, kinds: [] });
  apply(2, { do: 'upgrade', since: 4 });
  expect(apply(3, { do: 'upgrade', since: 6 })).toEqual({ outdated: ['a'] });
  expect(decode(await snapshotOf(table))).toMatchObject({ since: 4 });
  apply(4, { do: 'enter', host: { ...host, incarnation: 1, knows: 6 }, kinds: [] });
  expect(apply(5, { do: 'upgrade', since: 6 })).toEqual({ version: 5 });
  await copy.restore(table.snapshot());
  expect([copy.version, copy.value]).toEqual([6, undefined]);
  expect(decode(await snapshotOf(copy))).toMatchObject({ since: 6 });
});

test('a shard table snapshot records that a node without shard counts was once registered', async () => {
  const [table, copy] = [new ShardTable(() => {}), new ShardTable(() => {})];
  const host = { nodeId: 'a', incarnation: 1, origin: 'tcp://a:1', metadata: {}, appVersion: '' };
  const enter = (index: number, knows: number): unknown =>
    table.apply(encode({ do: 'enter', host: { ...host, knows }, kinds: [] }), { index, term: 1 });
  const restored = async (snapshot: Uint8Array): Promise<unknown> => {
    await copy.restore(
      (async function* () {
        yield snapshot;
      })(),
    );
    return copy.mayLackShardCounts;
  };
  enter(1, 6);
  const snapshot = await snapshotOf(table);
  expect(await restored(snapshot)).toBe(false);
  expect(await restored(encode({ ...decode<object>(snapshot), oldestVersion: undefined }))).toBe(false);
  enter(2, 3);
  enter(3, 6);
  expect(await restored(await snapshotOf(table))).toBe(true);
});
