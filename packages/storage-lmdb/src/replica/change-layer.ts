// The changes to a replica's records during one stretch of the log. Most changes are never read in key order, so a
// table (the keys with the same first byte) is sorted only once a range of it is read.

import { SnapshotMap } from '@actor/core/plugin';

export interface LayerEntry {
  /** The key in Latin-1, which sorts like its bytes. */
  readonly key: string;
  /** The new record, or undefined if the key is removed. */
  readonly record: Buffer | undefined;
  /** Whether the key had a record before this layer. */
  readonly wasPresent: boolean;
}

/** The memory that an entry needs in addition to its key and record. It also bounds the records of a commit. */
const entryOverheadBytes = 256;

const bytesOf = (entry: LayerEntry | undefined): number =>
  entry === undefined ? 0 : entry.key.length + (entry.record?.length ?? 0) + entryOverheadBytes;

export class ChangeLayer {
  readonly #entries = new Map<string, LayerEntry>();
  readonly #sortedTables = new Map<number, SnapshotMap<LayerEntry>>();
  #bytes = 0;

  get bytes(): number {
    return this.#bytes;
  }

  get(key: string): LayerEntry | undefined {
    return this.#entries.get(key);
  }

  entries(): Iterable<LayerEntry> {
    return this.#entries.values();
  }

  /** @param isPresent - whether the key has a record before this call */
  set(key: string, record: Buffer | undefined, isPresent: boolean): void {
    const before = this.#entries.get(key);
    const entry = { key, record, wasPresent: before?.wasPresent ?? isPresent };
    const sorted = this.#sortedTables.get(key.charCodeAt(0));
    this.#bytes -= bytesOf(before);
    // A record that comes and goes within the layer, like most messages, leaves nothing to skip or to commit.
    if (record === undefined && !entry.wasPresent) {
      this.#entries.delete(key);
      sorted?.delete(key);
      return;
    }
    this.#bytes += bytesOf(entry);
    this.#entries.set(key, entry);
    sorted?.set(entry);
  }

  /** Yields the entries from `from` to `before` that are in the same table as `from`. */
  range(from: string, before: string, isDescending = false): Iterable<LayerEntry> {
    const table = from.charCodeAt(0);
    let sorted = this.#sortedTables.get(table);
    if (sorted === undefined) {
      this.#sortedTables.set(table, (sorted = new SnapshotMap()));
      for (const entry of this.#entries.values()) if (entry.key.charCodeAt(0) === table) sorted.set(entry);
    }
    return sorted.range(from, before, isDescending);
  }
}
