// Executes the changes of a replicated store on the state records. A change is either applied whole or rejected, and
// only its own arguments and the records decide which.

import { isActorError } from '@actor/core';
import { decodeTimes, type ReplicaTable, type StateLimits, type StateRefusal } from '@actor/core/plugin';

import { clearItems, itemKeyRange } from '../item-records.ts';
import type { StateChange } from '../state-records.ts';
import { freesSpace } from '../state-requests.ts';
import { WriteBatch } from '../write-batch.ts';
import { digestFrom, type OpenRecords, type WithRecords } from './replica-reads.ts';

export interface WritableRecords extends OpenRecords {
  /** Applies the batch, unless that would grow the store beyond `totalMaxBytes`. Returns whether it did. */
  readonly tryApply: (batch: WriteBatch, totalMaxBytes: number) => boolean;
}

export type ReplicaWrites = Pick<ReplicaTable, 'claim' | 'write' | 'putRow' | 'putTimes'> &
  Pick<ReplicaTable['queue'], 'update'> &
  Pick<ReplicaTable['items'], 'clear'>;

const noLimits: StateLimits = { valueMaxBytes: Infinity, totalMaxBytes: Infinity };

export function createReplicaWrites(use: WithRecords<WritableRecords>): ReplicaWrites {
  const execute = (
    totalMaxBytes: number,
    prepare: (batch: WriteBatch, open: OpenRecords) => StateRefusal | undefined,
  ): StateRefusal | undefined =>
    use((open) => {
      const batch = new WriteBatch(open.file);
      try {
        return prepare(batch, open) ?? (open.tryApply(batch, totalMaxBytes) ? undefined : 'full');
      } catch (error) {
        // A key is too long for LMDB. Throwing would stop every replica, and again at each restart.
        if (isActorError(error, 'ACTOR_ASSERTION')) return 'too-large';
        throw error;
      }
    });

  function changeState(
    key: string,
    name: string | undefined,
    change: StateChange,
    limits: StateLimits,
  ): StateRefusal | undefined {
    if ('times' in change && !fitsReminderIndex(change.times)) return 'too-large';
    const subject = { key: name ?? '', digest: digestFrom(key) };
    const totalMaxBytes =
      freesSpace({ kind: 'state', subject, change }) || isBareTombstone(change)
        ? Infinity
        : limits.totalMaxBytes;
    return execute(totalMaxBytes, (batch, { records }) =>
      records.change(batch, subject, change, limits.valueMaxBytes),
    );
  }

  return {
    claim: (key, epoch) =>
      Number.isSafeInteger(epoch) && changeState(key, '', { kind: 'claim', epoch }, noLimits) === undefined,
    write(key, write, fence, limits, listing, changes) {
      const { name, row, times } = listing ?? {};
      // A key without an entity type has an empty name, but may still consume messages.
      const receiver = name || changes?.receiver;
      return changeState(key, receiver, { kind: 'write', write, fence, row, times, changes }, limits);
    },
    putRow: (key, row, fence, limits, name) => changeState(key, name, { kind: 'row', row, fence }, limits),
    putTimes: (key, times, epoch, limits, name) =>
      changeState(key, name, { kind: 'times', times, epoch }, limits),
    update: (receiver, updates) =>
      void execute(Infinity, (batch, { records }) => {
        records.queue.update(batch, receiver, updates);
        return undefined;
      }),
    clear(range, limit) {
      let isEmpty = false;
      execute(
        Infinity,
        (batch, { file }) => void (isEmpty = clearItems(file, batch, itemKeyRange(range), limit)),
      );
      return isEmpty;
    },
  };
}

/**
 * Returns true for a tombstone that stores no items, and sends messages only to internal receivers. No limit applies to
 * it. This is part of the log's format, because every replica and every replay must reach the same result.
 */
function isBareTombstone(change: StateChange): boolean {
  if (change.kind !== 'write' || change.changes === undefined || change.row !== 'unlisted') return false;
  const { items, send } = change.changes;
  return (
    items.every(({ value }) => value === undefined) && send.every(({ receiver }) => receiver.startsWith('$'))
  );
}

function fitsReminderIndex(times: Uint8Array | undefined): boolean {
  const { shard = 0, dueMs = 0 } = (times && decodeTimes(times).wake) ?? {};
  return Number.isSafeInteger(dueMs) && Number.isInteger(shard) && shard >= 0 && shard <= 0xff_ff;
}
