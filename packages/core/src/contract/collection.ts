// Defines collections: ordered items that belong to an entity but are stored outside its state, so that they can
// grow without limit.

import { shown } from '../argument-checks.ts';
import { configError } from '../errors.ts';
import { readVersionOptions } from './version-options.ts';

declare const itemType: unique symbol;

/** The options of {@link collection}. Set both when you change the type of the items. */
export interface CollectionOptions<T> {
  /**
   * The version of the item type, which is stored with each item. Reading an item of a higher version throws.
   * @defaultValue 1
   */
  readonly version?: number | undefined;
  /**
   * Converts an item of any earlier version to the current type. It runs each time such an item is read, and the
   * stored item stays unchanged.
   */
  readonly migrate?: ((item: never, version: number) => T) | undefined;
}

/** The name and item type of a collection. Create one with {@link collection}. */
export interface Collection<T> extends CollectionOptions<T> {
  readonly name: string;
  readonly [itemType]?: T;
}

/** An item of a collection, with its key. */
export interface CollectionItem<T> {
  readonly key: string;
  readonly value: T;
}

/** Selects a page of a collection. Keys are ordered by their Unicode code points. */
export interface CollectionRange {
  /** Returns only items with a greater key. */
  readonly after?: string | undefined;
  /** Returns only items with a smaller key. */
  readonly before?: string | undefined;
  /**
   * The maximum number of items, up to 1,000. A page also ends at about 1 MB.
   * @defaultValue 100
   */
  readonly limit?: number | undefined;
  /**
   * Starts at the greatest key, and returns the items in descending order.
   * @defaultValue false
   */
  readonly reverse?: boolean | undefined;
}

/** A page of a collection. */
export interface CollectionPage<T> {
  readonly items: readonly CollectionItem<T>[];
  /** True if more items may follow. To get them, pass the last key as `after`, or as `before` if you read in reverse. */
  readonly hasMore: boolean;
}

/** Reads one entity's items of a collection, including the changes that are not saved yet. */
export interface CollectionReader<T> {
  /** Returns the item with this key, or undefined if there is none. */
  get(key: string): Promise<T | undefined>;
  /**
   * Returns a page of items in the order of their keys.
   * @example
   * const { items, hasMore } = await ctx.collection(History).range({ reverse: true, limit: 50 });
   */
  range(range?: CollectionRange): Promise<CollectionPage<T>>;
}

/** Reads and changes one entity's items of a collection. A change is staged, and stored with the entity's next write. */
export interface CollectionItems<T> extends CollectionReader<T> {
  /**
   * Adds an item after all items that were appended before, and returns its key. The keys are the numbers from 1
   * upwards, padded with zeros to 16 digits. They continue after any such key that `put` has written.
   */
  append(value: T): string;
  /** Adds or replaces the item with this key, which has at most 256 bytes in UTF-8. */
  put(key: string, value: T): void;
  /** Deletes the item with this key, if there is one. */
  delete(key: string): void;
}

/**
 * Declares a collection. Each entity has its own items of it, which it reaches through `ctx.collection`.
 * @param name - 1 to 64 letters, digits, "-" or "_". The items are stored under this name, so it must not change.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID if the name or an option is invalid.
 * @example
 * const History = collection<{ user: string; text: string }>('history');
 * const Tags = collection<{ tag: string }>('tags', { version: 2, migrate: (tag: string) => ({ tag }) });
 */
export function collection<T>(name: string, options?: CollectionOptions<T>): Collection<T> {
  if (typeof name === 'string' && /^[\w-]{1,64}$/.test(name))
    return Object.freeze({
      name,
      ...(options !== undefined && readVersionOptions(options)),
    }) as Collection<T>;
  const why = `The name of a collection must be 1 to 64 letters, digits, "-" or "_", not ${shown(name)}.`;
  throw configError(why, { path: 'name', value: name });
}
