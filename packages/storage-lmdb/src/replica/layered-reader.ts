// Reads the records of one commit together with the layers of changes on top of it. Results never depend on which
// changes have been committed. A range covers only the table of its first key, which is all that the state records need.

import { type KeyedRecord, type KeyRange, keyMaxBytes, type RecordReader } from '../record-file.ts';
import { prefixRange } from '../state-keys.ts';
import type { ChangeLayer, LayerEntry } from './change-layer.ts';
import type { CommitView } from './committed-records.ts';

export class LayeredReader implements RecordReader {
  readonly #base: CommitView['file'];
  readonly #layers: readonly ChangeLayer[];

  /** @param layers - oldest first */
  constructor(base: CommitView['file'], layers: readonly ChangeLayer[]) {
    this.#base = base;
    this.#layers = layers;
  }

  get(key: Buffer): Buffer | undefined {
    const entry = this.#entryOf(key.toString('latin1'));
    if (entry !== undefined || key.length > keyMaxBytes) return entry?.record;
    return this.#base.get(key);
  }

  /** @param name - the key in Latin-1 */
  lengthOf(key: Buffer, name: string): number | undefined {
    const entry = this.#entryOf(name);
    return entry === undefined ? this.#base.lengthOf(key) : entry.record?.length;
  }

  firstKeyFrom(from: Buffer): Buffer | undefined {
    const [first] = this.keys({ from, before: prefixRange(from.subarray(0, 1)).before });
    return first;
  }

  range(keyRange: KeyRange, isDescending = false): Iterable<KeyedRecord> {
    const range = withinKeyLimit(keyRange);
    const [from, before] = [range.from.toString('latin1'), range.before.toString('latin1')];
    let records = this.#base.range(range, isDescending);
    for (const layer of this.#layers)
      records = merge(records, layer.range(from, before, isDescending), isDescending);
    return records;
  }

  *keys(range: KeyRange): Iterable<Buffer> {
    for (const { key } of this.range(range)) yield key;
  }

  countUpTo(keyRange: KeyRange, max: number): number {
    const range = withinKeyLimit(keyRange);
    const growth = this.#countGrowth(range);
    return growth >= max ? max : this.#base.countUpTo(range, max - growth) + growth;
  }

  countKeysInRange(keyRange: KeyRange): number {
    const range = withinKeyLimit(keyRange);
    return this.#base.countKeysInRange(range) + this.#countGrowth(range);
  }

  #countGrowth({ from, before }: KeyRange): number {
    let growth = 0;
    for (const layer of this.#layers)
      for (const { record, wasPresent } of layer.range(from.toString('latin1'), before.toString('latin1')))
        growth += Number(record !== undefined) - Number(wasPresent);
    return growth;
  }

  #entryOf(name: string): LayerEntry | undefined {
    for (let at = this.#layers.length - 1; at >= 0; at -= 1) {
      const entry = this.#layers[at]?.get(name);
      if (entry !== undefined) return entry;
    }
    return undefined;
  }
}

/** Shortens overlong bounds. LMDB would reject them, and that error would stop every replica. */
const withinKeyLimit = ({ from, before }: KeyRange): KeyRange => ({
  from: from.subarray(0, keyMaxBytes),
  before: before.subarray(0, keyMaxBytes),
});

function* merge(
  records: Iterable<KeyedRecord>,
  changes: Iterable<LayerEntry>,
  isDescending: boolean,
): Iterable<KeyedRecord> {
  const entries = changes[Symbol.iterator]() as Iterator<LayerEntry, undefined>;
  let entry = entries.next().value;
  if (entry === undefined) {
    yield* records;
    return;
  }
  for (const stored of records) {
    const name = stored.key.toString('latin1');
    let isReplaced = false;
    for (; entry && (isDescending ? entry.key >= name : entry.key <= name); entry = entries.next().value) {
      isReplaced = entry.key === name;
      if (entry.record !== undefined) yield { key: Buffer.from(entry.key, 'latin1'), value: entry.record };
    }
    if (!isReplaced) yield stored;
  }
  for (; entry !== undefined; entry = entries.next().value)
    if (entry.record !== undefined) yield { key: Buffer.from(entry.key, 'latin1'), value: entry.record };
}
