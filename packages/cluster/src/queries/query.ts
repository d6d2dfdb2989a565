// What a program writes to find entities: the option `index`, its queries, and their answers.

import type { AskOptions } from '@actor/core';
import type { IndexValue } from '@actor/core/plugin';

/** What `fields` of an index may return. `undefined` counts as `null`. Each item has its `id` anyway. */
export type IndexFields<F> = {
  readonly [Name in keyof F]: Name extends 'id' ? never : IndexValue | undefined;
};

/** The fields of entities without an index. */
export type NoFields = Record<never, never>;

/** The fields of any entities, for tools that learn their names at run time. */
export type AnyFields = Readonly<Record<string, IndexValue>>;

/** What `find` knows of each entity without loading it. */
export interface IndexOptions<S, F> {
  /**
   * What `find` returns of a state: null, booleans, finite numbers, dates and texts. It runs with each save and event, must not change the state,
   * and must depend on nothing else.
   */
  readonly fields: (state: S) => F;
  /**
   * A list serves the queries that fix its first fields and are in the order of the next one. At most 8 lists, of 1 to 4 fields.
   * @defaultValue []: entities are found in the order of their ids alone
   */
  readonly lists?: readonly (readonly NoInfer<FieldName<F>>[])[] | undefined;
  /**
   * Declares that all that `fields` reads is plain data, which a load returns unchanged. A save then computes the row from the state in memory,
   * instead of decoding the saved state again. It has no effect on an actor with `stored`.
   * @defaultValue false
   */
  readonly readsPlainData?: boolean | undefined;
}

/** The name of a field. Any text until the compiler knows the fields: it looks at `lists` before it reads `fields`. */
export type FieldName<F> = [keyof F] extends [never] ? string : keyof F & string;

/** A field as it is found. */
export type FieldValue<V> = V extends undefined ? null : V;

/** Values of one type. An end that is left out is open. */
export interface FieldRange<V> {
  /** The first value that belongs to it. */
  readonly from?: V | undefined;
  /** The first value that doesn't. */
  readonly before?: V | undefined;
}

/** A value for each field, and a range for at most one. `undefined` matches `null`: to match any value, leave the field out. */
export type Where<F> = [keyof F] extends [never]
  ? Readonly<Record<string, never>>
  : { readonly [Name in keyof F]?: F[Name] | FieldValue<F[Name]> | FieldRange<NonNullable<F[Name]>> };

/** Which entities to count. */
export interface CountQuery<F> {
  /** @defaultValue {}: all that have a stored state */
  readonly where?: Where<F> | undefined;
  /**
   * Answers even if the store has states from an earlier release whose ids it doesn't know yet, or the list lacks entities that can't be
   * indexed. The answer leaves those entities out.
   * @defaultValue false: the query is rejected
   */
  readonly allowIncomplete?: boolean | undefined;
}

/** Which entities to find, and in which order. */
export interface FindQuery<F> extends CountQuery<F> {
  /** @defaultValue the field with the range; else the order of the shortest complete list that serves the query */
  readonly orderBy?: (keyof F & string) | 'id' | undefined;
  /** @defaultValue false */
  readonly descending?: boolean | undefined;
  /**
   * How many entities a page has, at most 1,000.
   * @defaultValue 100
   */
  readonly limit?: number | undefined;
  /** The `next` of the page before. */
  readonly after?: string | undefined;
}

/** An entity as it is found. */
export type FoundEntity<F> = { readonly id: string } & { readonly [Name in keyof F]: FieldValue<F[Name]> };

/** One page of an answer. */
export interface FoundPage<F> {
  readonly items: readonly FoundEntity<F>[];
  /** Give it as `after`, with the same query, for the next page. Undefined after the last one. */
  readonly next: string | undefined;
  /**
   * The ids of the items that may lack fields, because `fields` throws for their state or the state can't be read. They match the query,
   * and have the fields that were indexed earlier. Absent if there are none.
   */
  readonly incomplete?: readonly string[] | undefined;
}

/**
 * Finds entities by what they have stored, and begins none. Each answer holds every save and event that was acknowledged before the call.
 *
 * Each call rejects with ACTOR_CONFIG_INVALID when the query is wrong or has no list, or the store can't find all entities; with
 * ACTOR_STORAGE_UNAVAILABLE while a list is being built and ACTOR_SHARD_MOVING while shards move, which pass; and as an ask would.
 */
export interface EntityFinder<F = NoFields> {
  /** A page of the entities that match. */
  find(query?: FindQuery<F>, options?: AskOptions): Promise<FoundPage<F>>;
  /** How many entities match. */
  count(query?: CountQuery<F>, options?: AskOptions): Promise<number>;
  /** Whether the entity has a stored state. */
  exists(id: string, options?: AskOptions): Promise<boolean>;
  /** The `lists` of the index; none without one. A node with only the protocol asks a node that has the actor. */
  lists(options?: AskOptions): Promise<readonly (readonly string[])[]>;
}
