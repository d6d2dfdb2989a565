// Answers the queries of a replicated store from the state records.

import {
  type CatalogQuestion,
  encodeRow,
  encodeTimes,
  type OwnedState,
  type ReplicaReader,
  type StateCatalog,
} from '@actor/core/plugin';

import { readItem, readItemPage } from '../item-records.ts';
import type { RecordReader } from '../record-file.ts';
import { findDueReminders, readReminderCountsByShard } from '../reminder-index.ts';
import { EntityTypeIndexes, findOtherKinds } from '../state-indexes.ts';
import type { StateRecords } from '../state-records.ts';

export interface OpenRecords {
  readonly file: RecordReader;
  readonly records: StateRecords;
}

/** Runs an operation on the records, or throws if they can't be used any more. */
export type WithRecords<R = OpenRecords> = <T>(operation: (open: R) => T) => T;

export const digestFrom = (key: string): Buffer => Buffer.from(key, 'latin1');

export function createReplicaReads(use: WithRecords): ReplicaReader {
  return {
    unnamed: 0,
    read: (key) => use(({ records }) => withListing(records.read(digestFrom(key)))),
    ownerOf: (key) => use(({ records }) => records.ownerOf(digestFrom(key))),
    catalog: { answer: (question) => use(({ file }) => answer(file, question)) },
    queue: {
      read: (receiver, options) => use(({ records }) => records.queue.read(receiver, options)),
      heads: (...all) => use(({ records }) => records.queue.heads(...all)),
      count: (receiver) => use(({ records }) => records.queue.count(receiver)),
    },
    items: {
      get: (names) => use(({ file }) => names.map((name) => readItem(file, name))),
      range: (range, options) => use(({ file }) => readItemPage(file, range, options)),
    },
  };
}

const toLatin1 = (bytes: Uint8Array): string => Buffer.from(bytes).toString('latin1');

/** The name in the listing is empty, because the records of an entity don't contain it. */
function withListing({ row, times, ...state }: OwnedState): OwnedState {
  const listing = {
    name: '',
    row: row && toLatin1(encodeRow(row)),
    times: times && toLatin1(encodeTimes(times)),
  };
  return { ...state, listing };
}

function answer(file: RecordReader, { call, args }: CatalogQuestion): ReturnType<StateCatalog['answer']> {
  if (call === 'otherKinds') return findOtherKinds(file, ...args);
  if (call === 'due') return findDueReminders(file, ...args);
  if (call === 'tally') return readReminderCountsByShard(file, ...args);
  const indexes = new EntityTypeIndexes(file, typeof args[0] === 'string' ? args[0] : args[0].kind);
  switch (call) {
    case 'keys':
      return indexes.keys(args[1], args[1].after);
    case 'countKeys':
      return indexes.size;
    case 'find':
      return indexes.find(...args);
    case 'count':
      return indexes.count(...args);
    case 'tombstones':
      return indexes.tombstones(args[1]);
  }
}
