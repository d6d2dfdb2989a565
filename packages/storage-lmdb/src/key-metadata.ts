// An entity's metadata record, in its two stored formats.

import { type StateMark, storageCorrupt } from '@actor/core/plugin';

import { encodeDataRecord, hasIntegerFields, recordHeaderBytes } from './record.ts';
import type { WriteBatch } from './write-batch.ts';

export interface KeyMetadata extends StateMark {
  /**
   * The version of the entity's oldest stored state or event. If the entity has no stored state or events,
   * this is the version that its next write will have.
   */
  readonly first: number;
  /**
   * The entity's position in the eviction ring, a fixed-size circular list of the entities that have no
   * state, events or reminders. The entity's metadata is deleted when that position is reused. It is absent
   * if the entity has data.
   */
  readonly slot?: number | undefined;
  /**
   * The entity version at which a write hid this entity from queries, if any. The entity is hidden only while
   * this equals its current version. Older data can have a lower version here.
   */
  readonly unlisted?: number | undefined;
  /** A bit set of `metadataFlags`, which says which optional records the entity has. */
  readonly has?: number | undefined;
}

export interface MetadataFormat {
  read(batch: WriteBatch, key: Buffer): KeyMetadata | undefined;
  write(batch: WriteBatch, key: Buffer, mark: KeyMetadata): void;
}

/** The format of a node-local store. */
export const jsonMetadata: MetadataFormat = {
  read(batch, key) {
    const mark = batch.text(key, "a state's metadata record");
    if (mark === undefined || isKeyMetadata(mark)) return mark;
    throw storageCorrupt("a state's metadata record does not match its checksum");
  },
  write: (batch, key, mark) => batch.putJson(key, mark),
};

function isKeyMetadata(value: unknown): value is KeyMetadata {
  if (!hasIntegerFields(value, 'owner', 'bytes', 'first')) return false;
  return hasIntegerFields((value as Partial<KeyMetadata>).fence, 'epoch', 'version');
}

/**
 * The format of a replica: eight little-endian doubles, with -1 for an absent field. A replica reads and writes the
 * record for each command, which is much slower with JSON. It has verified the checksum before `read` gets the record.
 */
export const binaryMetadata: MetadataFormat = {
  read(batch, key) {
    const record = batch.get(key);
    if (record === undefined) return undefined;
    const field = (at: number): number => record.readDoubleLE(recordHeaderBytes + 8 * at);
    const optional = (at: number): number | undefined => (field(at) < 0 ? undefined : field(at));
    return {
      owner: field(0),
      fence: { epoch: field(1), version: field(2) },
      bytes: field(3),
      first: field(4),
      slot: optional(5),
      unlisted: optional(6),
      has: optional(7),
    };
  },
  write(batch, key, { owner, fence, bytes, first, slot = -1, unlisted = -1, has = -1 }) {
    const data = Buffer.allocUnsafe(64);
    let at = 0;
    for (const field of [owner, fence.epoch, fence.version, bytes, first, slot, unlisted, has])
      at = data.writeDoubleLE(field, at);
    batch.put(key, encodeDataRecord(key, data));
  },
};
