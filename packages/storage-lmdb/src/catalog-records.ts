// Stores the tables of the index in the state file. Each entry is one record, whose key is the table's prefix and the
// entry's key. Nothing is cached in memory.

import type { CatalogTables, OrderedTable, TableEntry, TotalsTable } from '@actor/core/plugin';

import type { KeyRange, RecordReader } from './record-file.ts';
import { encodeDataRecord, readRequiredRecordData } from './record.ts';
import { tablePrefixes } from './state-keys.ts';
import { requireJson, type WriteBatch } from './write-batch.ts';

/** Returns the tables of a file. Their changes go to the batch, and only `get` sees those before the commit. */
export const openCatalogTables = (file: RecordReader, batch: WriteBatch): CatalogTables => ({
  groups: new JsonTable(file, batch, tablePrefixes.groups, 'a key group record'),
  ids: new KeyTable(file, batch, tablePrefixes.ids, "a state's key record"),
  places: new TextTable(file, batch, tablePrefixes.places, 'an index entry'),
  tallies: new JsonTable(file, batch, tablePrefixes.tallies, "a shard's reminder tally"),
  wakes: new TextTable(file, batch, tablePrefixes.wakes, 'a wake-up record'),
  tieBreak: 'digest',
});

abstract class RecordTable<E> implements OrderedTable<E> {
  protected readonly batch: WriteBatch;
  /** What an error calls a corrupt record. */
  protected readonly what: string;
  readonly #file: RecordReader;
  readonly #prefix: string;

  constructor(file: RecordReader, batch: WriteBatch, prefix: number, what: string) {
    this.batch = batch;
    this.what = what;
    this.#file = file;
    this.#prefix = String.fromCharCode(prefix);
  }

  *range(from: string, before: string, isDescending = false): Iterable<E> {
    for (const { key, value } of this.#file.range(this.#toKeyRange(from, before), isDescending))
      yield this.decode(key, value);
  }

  count(from: string, before: string): number {
    return this.#file.countKeysInRange(this.#toKeyRange(from, before));
  }

  delete(key: string): void {
    this.batch.remove(this.toRecordKey(key));
  }

  abstract set(entry: E): void;

  protected abstract decode(recordKey: Buffer, record: Buffer): E;

  protected toRecordKey(key: string): Buffer {
    return Buffer.from(this.#prefix + key, 'latin1');
  }

  protected putText(key: string, text: string): void {
    const recordKey = this.toRecordKey(key);
    this.batch.put(recordKey, encodeDataRecord(recordKey, Buffer.from(text)));
  }

  #toKeyRange(from: string, before: string): KeyRange {
    return { from: this.toRecordKey(from), before: this.toRecordKey(before) };
  }
}

const toEntryKey = (recordKey: Buffer): string => recordKey.toString('latin1', 1);

class KeyTable extends RecordTable<string> {
  set(key: string): void {
    this.putText(key, '');
  }

  protected decode(recordKey: Buffer, record: Buffer): string {
    readRequiredRecordData(recordKey, record, this.what);
    return toEntryKey(recordKey);
  }
}

class TextTable extends RecordTable<TableEntry<string>> {
  set({ key, value }: TableEntry<string>): void {
    this.putText(key, value);
  }

  protected decode(recordKey: Buffer, record: Buffer): TableEntry<string> {
    return {
      key: toEntryKey(recordKey),
      value: readRequiredRecordData(recordKey, record, this.what).toString(),
    };
  }
}

class JsonTable<V extends object> extends RecordTable<TableEntry<V>> implements TotalsTable<TableEntry<V>> {
  get(key: string): TableEntry<V> | undefined {
    const value = this.batch.text(this.toRecordKey(key), this.what) as V | undefined;
    return value && { key, value };
  }

  set({ key, value }: TableEntry<V>): void {
    this.batch.putJson(this.toRecordKey(key), value);
  }

  protected decode(recordKey: Buffer, record: Buffer): TableEntry<V> {
    return { key: toEntryKey(recordKey), value: requireJson(recordKey, record, this.what) as V };
  }
}
