// Maps an entity's collection items and moved deduplication keys to names in the store's ordered map. This is a stored format:
//
// ```
// hash of the entity's key 8 | generation 8 | "c" | collection | 00 | key in UTF-8
// hash of the entity's key 8 | generation 8 | "k" | expiry time | "h" | hash of a deduplication key
// hash of the entity's key 8 | generation 8 | "r" | number of a batch of recent deduplication keys
// ```
//
// Times and numbers have 12 hexadecimal digits. Before cluster version 9, a reply has the name of a deduplication key in
// the generation zero. See reply-windows.ts for later ones.

import { ActorError } from '@actor/core';
import { keyItemName, toSortableHex } from '@actor/core/internal';
import { type ItemRange, queuePosition } from '@actor/core/plugin';

const keyMaxBytes = 256;

export const replyGeneration: string = '00'.repeat(8);

/** Returns 8 bytes in hexadecimal. They are copied, because a slice would keep the whole hash in each loaded entity. */
export const hashEntityKey = (entityKey: string): string =>
  Buffer.from(queuePosition(entityKey), 'latin1').toString('latin1', 0, 16);

/** Returns the key of a collection's item that was appended as the given number, starting at 1. */
export const appendedKeyOf = (count: number): string => String(count).padStart(16, '0');

/** Returns the number for which {@link appendedKeyOf} returns this key, if there is one. */
export function numberOfKey(key: string): number | undefined {
  return /^\d{16}$/.test(key) && Number.isSafeInteger(Number(key)) ? Number(key) : undefined;
}

export class ItemNames {
  /** The bytes that all names start with, as Latin-1. A string takes a seventh of the memory of a `Uint8Array`. */
  readonly #prefix: string;

  /**
   * @param entity - the entity's key, or the hash that {@link hashEntityKey} returns for it
   * @param generation - 8 bytes in hexadecimal
   */
  constructor(entity: string | { readonly hash: string }, generation: string) {
    const hex = (typeof entity === 'string' ? hashEntityKey(entity) : entity.hash) + generation;
    this.#prefix = Buffer.from(hex, 'hex').toString('latin1');
  }

  /** Splits a name that `nameOfDeduplicationKey` has built. `entity` is the hash of the entity's key. */
  static parseDeduplicationKey(name: Uint8Array): { entity: string; dueMs: number; hash: string } {
    const bytes = Buffer.from(name);
    const dueMs = Number.parseInt(bytes.toString('latin1', 17, 29), 16);
    return { entity: bytes.toString('hex', 0, 8), dueMs, hash: bytes.toString('latin1', 30) };
  }

  /** Returns the generation in an item's name, in hexadecimal. */
  static generationOf(name: Uint8Array): string {
    return Buffer.from(name.subarray(8, 16)).toString('hex');
  }

  /** The range of all items of the entity. */
  get allItemsRange(): ItemRange {
    const from = this.withSuffix('');
    return { from, to: Buffer.concat([from, Uint8Array.of(0xff)]) };
  }

  of(collection: string, key: string): Buffer {
    return this.withSuffix(`c${collection}\0${key}`);
  }

  keyOf(collection: string, name: Uint8Array): string {
    return Buffer.from(name.subarray(this.#prefix.length + collection.length + 2)).toString();
  }

  /** The range of the items of all collections. */
  get allCollectionsRange(): ItemRange {
    return { from: this.withSuffix('c'), to: this.withSuffix('d') };
  }

  collectionOf(name: Uint8Array): string {
    const start = this.#prefix.length + 1;
    return Buffer.from(name.subarray(start, name.indexOf(0, start))).toString();
  }

  /** Returns the range of the collection's keys between two exclusive bounds. */
  collectionRangeBetween(
    collection: string,
    after: string | undefined,
    before: string | undefined,
  ): ItemRange {
    return {
      from: this.of(collection, after === undefined ? '' : `${after}\0`),
      to: before === undefined ? this.withSuffix(`c${collection}\u0001`) : this.of(collection, before),
    };
  }

  nameOfDeduplicationKey(dueMs: number, hash: string): Buffer {
    return this.withSuffix(keyItemName(dueMs, hash));
  }

  nameOfKeyBatch(number: number): Buffer {
    return this.withSuffix(`r${toSortableHex(number)}`);
  }

  numberOfKeyBatch(name: Uint8Array): number {
    return Number.parseInt(Buffer.from(name.subarray(this.#prefix.length + 1)).toString(), 16);
  }

  /** The range of the batches of recent keys, oldest first. */
  get keyBatchesRange(): ItemRange {
    return { from: this.withSuffix('r'), to: this.withSuffix('s') };
  }

  /** Returns the range of all keys of one window. */
  keyWindowRange(dueMs: number): ItemRange {
    return {
      from: this.withSuffix(`k${toSortableHex(dueMs)}`),
      to: this.withSuffix(`k${toSortableHex(dueMs)}z`),
    };
  }

  /** Returns the range of all keys whose window expires after `afterMs`. */
  keyWindowsRangeAfter(afterMs: number): ItemRange {
    return { from: this.keyWindowRange(afterMs).to, to: this.withSuffix('l') };
  }

  /** Returns the part of a name after the generation. */
  suffixOf(name: Uint8Array): string {
    return Buffer.from(name.subarray(this.#prefix.length)).toString();
  }

  withSuffix(text: string): Buffer {
    const name = Buffer.allocUnsafe(this.#prefix.length + Buffer.byteLength(text));
    name.write(this.#prefix, 'latin1');
    name.write(text, this.#prefix.length);
    return name;
  }
}

/** @throws {@link ActorError} ACTOR_CONFIG_INVALID if the value can't be the key of an item. */
export function requireItemKey(path: string, key: string): void {
  if (typeof key === 'string' && !/\p{Surrogate}/u.test(key) && Buffer.byteLength(key) <= keyMaxBytes) return;
  const why = `${path}: the key of a collection item must be a well-formed string of at most ${keyMaxBytes} bytes in UTF-8.`;
  throw new ActorError('ACTOR_CONFIG_INVALID', why, { details: { path, value: String(key).slice(0, 64) } });
}
