// The public types of entity queries: the `index` option, queries and their results.

import type { AskOptions } from '@actor/core';
import type { IndexValue } from '@actor/core/plugin';

/**
 * The values that `index.fields` may return. `undefined` is stored as `null`. The name `id` is reserved,
 * because every item has its id.
 */
export type IndexFields<F> = {
  readonly [Name in keyof F]: Name extends 'id' ? never : IndexValue | undefined;
};

/** The fields of entities without an index. */
export type NoFields = Record<never, never>;

/** The indexed fields of an entity of any type, for tools that learn the field names at run time. */
export type AnyFields = Readonly<Record<string, IndexValue>>;

/** Defines the secondary index through which `find` queries entities without loading them. */
export interface IndexOptions<S, F> {
  /**
   * Returns the indexed fields of a state: null, booleans, finite numbers, dates and strings. It runs on each
   * save and event, and must be a pure function of the state.
   */
  readonly fields: (state: S) => F;
  /**
   * The composite indexes: at most 8 lists, each of 1 to 4 fields. A list serves queries that match its
   * leading fields exactly and are ordered by the next field. A list by id always exists.
   * @defaultValue []: entities can be listed only in id order
   */
  readonly lists?: readonly (readonly NoInfer<FieldName<F>>[])[] | undefined;
  /**
   * Fields that are usually null. A list that begins with one omits the entities where it is null, and serves only
   * queries for another value or a range of it.
   * @defaultValue []
   */
  readonly sparse?: readonly NoInfer<FieldName<F>>[] | undefined;
  /**
   * Declares that `fields` reads only plain data, which is the same after it has been saved and loaded. A
   * save can then compute the index row from the state in memory, instead of decoding the saved state again.
   * @defaultValue false, but true for `durable()` with MessagePack
   */
  readonly readsPlainData?: boolean | undefined;
  /**
   * Whether PostgreSQL stores a copy of the fields in each list, so that `find` reads a page from the list
   * alone. With `false`, saves that change a field are cheaper, and `find` is slower. Results are the same,
   * and you can change the option at any time.
   * @defaultValue true
   */
  readonly covering?: boolean | undefined;
}

/**
 * The name of an indexed field. It falls back to `string` while the compiler has not inferred the fields yet,
 * because the compiler checks `lists` before `fields`.
 */
export type FieldName<F> = [keyof F] extends [never] ? string : keyof F & string;

/** The type of a field in a query result, where `undefined` has become `null`. */
export type FieldValue<V> = V extends undefined ? null : V;

/** A range of values of one type. `from` is inclusive, and `before` is exclusive. It needs at least one, and neither may be undefined. */
export type FieldRange<V> =
  | { readonly from: V; readonly before?: V }
  | { readonly from?: V; readonly before: V };

/**
 * A filter with exact values for fields, and a range for at most one field. `undefined` matches `null`; omit
 * a field to match any value.
 */
export type Where<F> = [keyof F] extends [never]
  ? Readonly<Record<string, never>>
  : { readonly [Name in keyof F]?: F[Name] | FieldValue<F[Name]> | FieldRange<NonNullable<F[Name]>> };

/** Which entities to count. */
export interface CountQuery<F> {
  /**
   * The value that each field must equal. One field can have a range `{ from, before }` instead.
   * @defaultValue {}: all entities that have a stored state
   */
  readonly where?: Where<F> | undefined;
  /**
   * Allows a result that omits some entities: those that can't be indexed, and those from an earlier release
   * whose ids the store doesn't know yet.
   * @defaultValue false: the query is rejected if it could miss an entity
   */
  readonly allowIncomplete?: boolean | undefined;
}

/** Which entities to find, and in which order. */
export interface FindQuery<F> extends CountQuery<F> {
  /**
   * The field to sort by, or `'id'`.
   *
   * @defaultValue the field for which `where` has a range. Without a range, results have the order of the
   * index list that answers the query, which is the fully built one with the fewest fields.
   */
  readonly orderBy?: (keyof F & string) | 'id' | undefined;
  /**
   * Reverses the sort order.
   * @defaultValue false
   */
  readonly descending?: boolean | undefined;
  /**
   * The page size, at most 1,000.
   * @defaultValue 100
   */
  readonly limit?: number | undefined;
  /**
   * The cursor to continue from: `next` of the previous page. It is rejected if `where`, `orderBy` or
   * `descending` has changed.
   */
  readonly after?: string | undefined;
  /**
   * Lists only the ids that start with this string and are longer. It can't be combined with `where`, `orderBy` or
   * `descending`, and works only on a node that hosts the entity type.
   * @defaultValue all ids
   * @experimental
   */
  readonly idPrefix?: string;
}

/** An entity in a query result: its id and its indexed fields. */
export type FoundEntity<F> = { readonly id: string } & { readonly [Name in keyof F]: FieldValue<F[Name]> };

/** One page of query results. */
export interface FoundPage<F> {
  readonly items: readonly FoundEntity<F>[];
  /** The cursor for the next page. Pass it as `after` with the same query. Undefined on the last page. */
  readonly next: string | undefined;
  /**
   * The ids of the items that may lack fields, because `fields` throws for their state or the state can't be read. They match the query,
   * and have the fields that were indexed earlier. Absent if there are none.
   */
  readonly incomplete?: readonly string[] | undefined;
}

/**
 * Queries entities by their stored state, without activating them. A result reflects every save and event
 * that was acknowledged before the call.
 *
 * A call rejects with ACTOR_CONFIG_INVALID if the query is invalid, no list serves it, or the store can't
 * list all entities. It rejects with the transient errors ACTOR_STORAGE_UNAVAILABLE while a list is being
 * built, and ACTOR_SHARD_MOVING while shards move. It can also fail like an ask.
 */
export interface EntityFinder<F = NoFields> {
  /**
   * Returns one page of the matching entities.
   * @example
   * const { items, next } = await orders.find({ where: { status: 'open' }, limit: 20 });
   */
  find(query?: FindQuery<F>, options?: AskOptions): Promise<FoundPage<F>>;
  /**
   * Returns the number of matching entities.
   * @example
   * const open = await orders.count({ where: { status: 'open' } });
   */
  count(query?: CountQuery<F>, options?: AskOptions): Promise<number>;
  /**
   * Returns whether the entity has a stored state.
   * @example
   * if (await orders.exists('A-1001')) await orders.delete('A-1001');
   */
  exists(id: string, options?: AskOptions): Promise<boolean>;
  /**
   * Returns the `lists` of the index, or an empty array without an index. A node with only the contract asks
   * a node that hosts the actor.
   */
  lists(options?: AskOptions): Promise<readonly (readonly string[])[]>;
}
