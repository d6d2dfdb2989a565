// Writes data in the formats that a store converts when it starts, and that no current code writes.
import type { ConsensusGroup, StateStore, StateStoreFactory } from '@actor/core';
import { shardOf } from '@actor/core/internal';
import { msgpack } from '../src/codec/msgpack.ts';
import { encodeCommand, hashKey } from '../src/entity-engine/replicated-store/state-codec.ts';
import { EntityStateMachine } from '../src/entity-engine/replicated-store/state-machine.ts';
import { replicatedState, type ReplicatedStateOptions } from '../src/index.ts';

/** The first write of a key. */
export interface OldRecord {
  readonly key: string;
  readonly kind: 'save' | 'append';
  readonly bytes: Uint8Array;
}

const fence = { epoch: 1, version: 1 };

export const oldState = (key: string, state: unknown): OldRecord => ({
  key,
  kind: 'save',
  bytes: msgpack().encode([state]),
});

/** A reminder that sends `ring` with its name. */
export type OldReminder = readonly [id: string, name: string, dueMs: number];

/** Returns the reminder list of each shard that has one, as an event or as a snapshot. */
export function oldReminderLists(
  type: string,
  shards: number,
  reminders: readonly OldReminder[],
  kind: OldRecord['kind'] = 'append',
): OldRecord[] {
  const changes = reminders.map(([id, name, dueMs], at) => {
    const token = `${at}`.padStart(8, 't');
    return {
      id,
      name,
      set: { token, message: 'ring', payload: name, bytes: 200, course: { dueMs, setMs: 0 } },
    };
  });
  return Array.from({ length: shards }, (_, shard) => shard).flatMap((shard) => {
    const listed = changes.filter(({ id }) => shardOf(id, shards) === shard);
    return listed.length === 0
      ? []
      : { key: `${type}:${shard}:reminders`, kind, bytes: msgpack().encode([listed]) };
  });
}

export async function writeRecords(store: StateStore, records: readonly OldRecord[]): Promise<void> {
  await store.start();
  for (const { key, kind, bytes } of records) {
    await store.load(key, fence.epoch);
    await store[kind](key, bytes, fence);
  }
}

/** Writes to the group of a replicated store that has never started, under the hashes of the keys alone. */
export async function writeUnnamed(group: ConsensusGroup, records: readonly OldRecord[]): Promise<void> {
  const limits = { valueMaxBytes: 1e6, totalMaxBytes: 1e9 };
  for (const { key: name, ...write } of records) {
    const key = hashKey(name);
    await group.propose(encodeCommand({ kind: 'claim', key, epoch: fence.epoch }));
    await group.propose(encodeCommand({ kind: 'write', key, write, fence, limits }));
  }
}

/** Returns a replicated store whose start first joins the group, and waits for `prepare` to write to it. */
export const preparedReplicatedState =
  (prepare: (group: ConsensusGroup) => Promise<void>, options?: ReplicatedStateOptions): StateStoreFactory =>
  (context) => {
    const store = replicatedState(options)(context);
    const start = store.start.bind(store);
    store.start = async (...all) => {
      await prepare(await context.replicate!(store.group, new EntityStateMachine()));
      await start(...all);
    };
    return store;
  };
