// Runs the queries and changes of a replicated store on the state records. A change is either applied whole or
// rejected, and only its own arguments and the records decide which.

import { isActorError } from '@actor/core';
import {
  hasWake,
  type ReplicaReader,
  type ReplicaTable,
  type StateChange,
  type StateRefusal,
} from '@actor/core/plugin';

import { clearItems, itemKeyRange } from '../item-records.ts';
import type { RecordReader } from '../record-file.ts';
import type { StateRecords } from '../state-records.ts';
import { WriteBatch } from '../write-batch.ts';

export interface OpenRecords {
  readonly file: RecordReader;
  readonly records: StateRecords;
}

export interface WritableRecords extends OpenRecords {
  /** Applies the batch, unless that would grow the store beyond `totalMaxBytes`. Returns whether it did. */
  readonly tryApply: (batch: WriteBatch, totalMaxBytes: number) => boolean;
}

/** Runs an operation on the records, or throws if they can't be used any more. */
type WithRecords<R> = <T>(operation: (open: R) => T) => T;

type ReplicaWrites = Pick<ReplicaTable, 'change'> &
  Pick<ReplicaTable['queue'], 'update'> &
  Pick<ReplicaTable['items'], 'clear'>;

const digestFrom = (key: string): Buffer => Buffer.from(key, 'latin1');

export function createReplicaReads(use: WithRecords<OpenRecords>): ReplicaReader {
  return {
    read: (key) => use(({ records }) => records.read(digestFrom(key))),
    ownerOf: (key) => use(({ records }) => records.ownerOf(digestFrom(key))),
    catalog: { answer: (question) => use(({ records }) => records.catalog.answer(question)) },
    queue: {
      read: (...all) => use(({ records }) => records.queue.read(...all)),
      heads: (...all) => use(({ records }) => records.queue.heads(...all)),
      count: (receiver) => use(({ records }) => records.queue.count(receiver)),
    },
    items: {
      get: (names) => use(({ records }) => records.items.get(names)),
      range: (...all) => use(({ records }) => records.items.range(...all)),
    },
  };
}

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

  return {
    change: (key, change, { valueMaxBytes, totalMaxBytes }, name = '') =>
      execute(isUnlimited(change) ? Infinity : totalMaxBytes, (batch, { records }) =>
        records.change(batch, { key: name, digest: digestFrom(key) }, change, valueMaxBytes),
      ),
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
 * Returns true if `totalMaxBytes` doesn't apply to a change. That is a claim, a deletion, the removal of all reminders,
 * or a tombstone that stores no items and sends messages only to internal receivers. This is part of the log's format,
 * because every replica and every replay must reach the same result.
 */
function isUnlimited(change: StateChange): boolean {
  if (change.kind === 'times') return !hasWake(change.times);
  if (change.kind !== 'write') return change.kind === 'claim';
  if (change.write.kind === 'delete') return true;
  if (change.changes === undefined || change.row !== 'unlisted') return false;
  const { items, send } = change.changes;
  return (
    items.every(({ value }) => value === undefined) && send.every(({ receiver }) => receiver.startsWith('$'))
  );
}
