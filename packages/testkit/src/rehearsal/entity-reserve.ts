// Holds the entities that a sample lacks, until something calls one. They don't fit in memory, and a simulation can't
// wait for the export, which may be compressed. So they are in a hash table in a temporary file, which has no name.

import { closeSync, mkdtempSync, openSync, readSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type FileRecord, shardOf } from '@actor/core/internal';
import { keyOf } from './findings.ts';

export interface ExportedEntity {
  readonly type: string;
  readonly id: string;
  /** The oldest version of its snapshot and events. Undefined if it has only reminders. */
  readonly version: number | undefined;
}

interface ReservedEntity {
  readonly entity: ExportedEntity;
  readonly group: string;
  readonly records: readonly FileRecord[];
}

/** The offset and the length of an entry. Each entry starts with that of the previous one in its bucket. */
type Extent = readonly [number, number];

const bucketCount = 1_000_000;

export class EntityReserve {
  /** The number of entities of each group that have not been taken. */
  readonly counts: Map<string, number> = new Map();
  readonly #lastByBucket = new Map<number, Extent>();
  #file: number | undefined;
  #bytes = 0;

  add(reserved: ReservedEntity): void {
    const bucket = shardOf(keyOf(reserved.entity), bucketCount);
    const entry = Buffer.from(JSON.stringify([this.#lastByBucket.get(bucket), reserved]));
    writeFileSync((this.#file ??= openNamelessFile()), entry);
    this.#lastByBucket.set(bucket, [this.#bytes, entry.length]);
    this.#bytes += entry.length;
    this.#count(reserved, 1);
  }

  /** Call it at most once for each key. */
  take(key: string): ReservedEntity | undefined {
    let extent = this.#lastByBucket.get(shardOf(key, bucketCount)) ?? null;
    while (extent !== null && this.#file !== undefined) {
      const entry = Buffer.alloc(extent[1]);
      readSync(this.#file, entry, { position: extent[0] });
      const [previous, reserved] = JSON.parse(entry.toString()) as [Extent | null, ReservedEntity];
      if (keyOf(reserved.entity) === key) return (this.#count(reserved, -1), reserved);
      extent = previous;
    }
    return undefined;
  }

  close(): void {
    if (this.#file !== undefined) closeSync(this.#file);
    this.#file = undefined;
  }

  #count({ group }: ReservedEntity, change: number): void {
    this.counts.set(group, (this.counts.get(group) ?? 0) + change);
  }
}

/** The data is personal, so it must not outlast the process, however that ends. */
function openNamelessFile(): number {
  const folder = mkdtempSync(join(tmpdir(), 'rehearsal-'));
  const file = openSync(join(folder, 'reserve'), 'wx+', 0o600);
  rmSync(folder, { recursive: true });
  return file;
}
