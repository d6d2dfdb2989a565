// Validates a query and plans it. A plan is a range of sort keys in an index list (a composite index) that
// can serve the query. A query that no list can serve is rejected. A cursor holds the last sort key of a
// page, and a checksum that ties it to the query.

import { hash } from 'node:crypto';
import type { ActorError, OptionIssue } from '@actor/core';
import {
  type IndexValue,
  optionRules as rules,
  type OptionRule,
  optionsError,
  OptionTable,
  upgradeHint,
} from '@actor/core/plugin';
import {
  toIndexValue,
  isDate,
  type CompositeIndex,
  type IndexDefinition,
  fieldsPerCompositeIndexMax,
  compositeIndexName,
  invalidValueMessage,
} from '../indexes/index-definition.ts';
import { type Bounds, nextSortKey, sortKeyRange } from '../indexes/sort-keys.ts';
import type { AnyFields, CountQuery, FindQuery } from '../indexes/query.ts';
import { isRecord } from '../persistence/newer-fields.ts';

/** A query plan: the range of sort keys to read from one list (composite index) in the store. */
export interface QueryPlan {
  /**
   * The name of the list (composite index) to read, or undefined to scan all keys of the entity type. Such a
   * scan continues after the key in `from` or `before`, if one of them is not empty.
   */
  readonly list: string | undefined;
  readonly from: Uint8Array;
  readonly before: Uint8Array;
  readonly descending: boolean;
  /** True if the plan reads the incomplete rows of the list, whichever index definition has computed them. */
  readonly isOfIncompleteRows?: boolean | undefined;
}

/** A validated query. */
export interface Query {
  readonly fixed: AnyFields;
  readonly range: (Bounds & { readonly field: string }) | undefined;
  readonly orderBy: string | undefined;
  readonly descending: boolean;
  readonly limit: number;
  readonly after: string | undefined;
  readonly idPrefix?: string | undefined;
  /** Whether the result may omit entities that the store can't list or index. */
  readonly allowIncomplete?: boolean | undefined;
}

const pageSizeMax = 1_000;
const cursorChecksumBytes = 9;

/**
 * Returns true if a value in `where` is a range, which means any plain object. A class instance, such as an
 * id with private fields, must not be mistaken for a range.
 */
const isRange = (value: unknown): value is Readonly<Record<string, unknown>> =>
  isRecord(value) && Object.getPrototypeOf(Object.getPrototypeOf(value) ?? value) === null;

const typeOf = (value: unknown): string => (isDate(value) ? 'date' : typeof value);

const rangeBoundRule: OptionRule = (value) => {
  if (value === null) return 'can’t be null: omit it for an open bound';
  return toIndexValue(value) === undefined ? invalidValueMessage(value) : undefined;
};

// Ignoring part of a query would return the wrong entities.
const isUnsafeToIgnore = (): boolean => true;

const rangeOptions = new OptionTable<Bounds, keyof Bounds>(
  { from: { rule: rangeBoundRule }, before: { rule: rangeBoundRule } },
  {
    isUnsafeToIgnore,
    together: ({ from, before }) => ({
      before:
        from !== undefined &&
        before !== undefined &&
        typeOf(from) !== typeOf(before) &&
        `must be a ${typeOf(from)}, like from`,
    }),
  },
);

/** A condition that is undefined would match more entities, and its value is probably missing by mistake. */
const issueIfUndefined = (conditions: object, name: string, path: string): readonly OptionIssue[] =>
  name in conditions && Reflect.get(conditions, name) === undefined
    ? [{ path, message: 'can’t be undefined', hint: `omit it to match any value; ${upgradeHint('ranges')}` }]
    : [];

const where: OptionRule = (given, show) => {
  if (!isRecord(given)) return `must be a plain object, not ${show(given)}`;
  const ranges = Object.keys(given).filter((name) => isRange(given[name]));
  if (ranges.length > 1) return `may have a range for only one field, not for ${ranges.join(' and ')}`;
  return Object.entries(given).flatMap(([name, value]) => {
    if (!isRange(value))
      return toIndexValue(value) === undefined
        ? [{ path: `.${name}`, message: invalidValueMessage(value) }]
        : [];
    const issues = rangeOptions.issues(value).map((issue) => ({ ...issue, path: `.${name}.${issue.path}` }));
    if (issues.length > 0) return issues;
    if ((value['from'] ?? value['before']) !== undefined)
      return ['from', 'before'].flatMap((bound) => issueIfUndefined(value, bound, `.${name}.${bound}`));
    const hint = `give it "from" or "before", or omit the field to match any value; ${upgradeHint('ranges')}`;
    return [{ path: `.${name}`, message: 'is a range without a bound', hint }];
  });
};

const findOptions: OptionTable<FindQuery<AnyFields>, 'orderBy' | 'after' | 'idPrefix'> = new OptionTable(
  {
    where: { rule: where, default: {} },
    orderBy: { rule: rules.string },
    descending: { rule: rules.flag, default: false },
    limit: { rule: rules.whole(1, pageSizeMax), default: 100 },
    after: { rule: rules.string },
    idPrefix: { rule: rules.text(1_024) },
    allowIncomplete: { rule: rules.flag, default: false },
  },
  { called: 'query', isUnsafeToIgnore },
);

// The options of `find` are tolerated, so that one object can serve both `find` and `count`.
const countOptions = new OptionTable<CountQuery<AnyFields>>(
  { where: findOptions.rows.where, allowIncomplete: findOptions.rows.allowIncomplete },
  { called: 'query', others: Object.keys(findOptions.rows), isUnsafeToIgnore },
);

/**
 * Validates the query of a `find` call.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID naming the invalid options.
 */
export function parseFindQuery(given: FindQuery<AnyFields> | undefined): Query {
  const { where: wanted, ...rest } = findOptions.read(given);
  const issues = issueIfUndefined(given ?? {}, 'idPrefix', 'idPrefix');
  if (issues.length > 0) throw optionsError(issues);
  const fixed: [string, IndexValue][] = [];
  let range: Query['range'];
  for (const [field, value] of Object.entries<unknown>(wanted)) {
    const [from, before] = isRange(value) ? [value['from'], value['before']].map(toIndexValue) : [];
    if (isRange(value)) range = { field, from: from ?? undefined, before: before ?? undefined };
    else fixed.push([field, toIndexValue(value) ?? null]);
  }
  // Ignore `orderBy` for a field that `where` sets to an exact value, because all matches have that same
  // value.
  const orderBy = fixed.some(([field]) => field === rest.orderBy) ? undefined : rest.orderBy;
  if (range !== undefined && orderBy !== undefined && orderBy !== range.field)
    throw invalidQueryError('orderBy', `must be "${range.field}", because that field has the range`);
  return { ...rest, fixed: Object.fromEntries(fixed), range, orderBy: range?.field ?? orderBy };
}

/**
 * Validates the query of a `count` call.
 * @throws as {@link parseFindQuery} does.
 */
export function parseCountQuery(given: CountQuery<AnyFields> | undefined): Query {
  const { where: wanted, allowIncomplete } = countOptions.read(given);
  if ('idPrefix' in Object(given)) throw invalidQueryError('idPrefix', 'works only with find');
  return parseFindQuery({ where: wanted, allowIncomplete });
}

export class Planner {
  readonly #type: string;
  readonly #index: IndexDefinition | undefined;

  constructor(type: string, index: IndexDefinition | undefined) {
    this.#type = type;
    this.#index = index;
  }

  /** Returns the query plans that can answer a `count`. Counting all entities needs no index. */
  planCount(query: Query): readonly QueryPlan[] {
    return matchesAll(query) ? [keyScanPlan(false)] : this.#plansFor(query);
  }

  /**
   * Returns the plans that can answer the query, best first. For a query with a cursor, it returns only the
   * plan that produced the cursor. Each plan covers the whole result, starting from the first page.
   * @throws {@link ActorError} ACTOR_CONFIG_INVALID naming the index list that is missing, or for a cursor of
   * another query.
   */
  planFind(query: Query): readonly QueryPlan[] {
    const { after } = query;
    const plans = this.#plansFor(query);
    if (after === undefined) return plans;
    const continued = plans.find((plan) => this.encodeCursor(plan, cursorSortKey(after)) === after);
    if (continued !== undefined) return [continued];
    const hint = 'pass `next` from the previous page, with the same where, orderBy and descending';
    throw invalidQueryError('after', 'belongs to another query, or is damaged', hint);
  }

  #plansFor(query: Query): readonly QueryPlan[] {
    const { fixed, range, orderBy, descending } = query;
    if (Object.hasOwn(fixed, 'id') || range?.field === 'id')
      throw invalidQueryError('where.id', 'is not an indexed field', 'use get(id) or exists(id)');
    if (query.idPrefix !== undefined) {
      if (!matchesAll(query) || descending)
        throw invalidQueryError('idPrefix', "can't be combined with where, orderBy or descending");
      return [{ ...keyScanPlan(false), from: new TextEncoder().encode(`${this.#type}/${query.idPrefix}`) }];
    }
    const names = Object.keys(fixed);
    const lists = (this.#index?.allCompositeIndexes ?? []).filter(
      (one) =>
        names.every((name) => one.slice(0, names.length).includes(name)) &&
        (orderBy === undefined || orderBy === (one[names.length] ?? 'id')),
    );
    const omitsMatches = (list: CompositeIndex): boolean =>
      this.#index?.sparseIndexNames.has(compositeIndexName(list)) === true &&
      (fixed[list[0] ?? ''] ?? null) === null &&
      range?.field !== list[0];
    if (lists.length > 0 && lists.every(omitsMatches))
      throw invalidQueryError(
        `where.${lists[0]?.[0]}`,
        'must be a range, or a value other than null or undefined',
        'only those are indexed',
      );
    const plans = lists
      .filter((list) => !omitsMatches(list))
      .map((list): QueryPlan => {
        const values = list.slice(0, names.length).map((name) => fixed[name] ?? null);
        return { list: compositeIndexName(list), ...sortKeyRange(values, range), descending };
      });
    // For a query without a filter, add a fallback plan that scans all keys. That plan works while the index
    // is still being built, and also returns the entities in id order.
    if (matchesAll(query)) return [...plans.slice(0, 1), keyScanPlan(descending)];
    if (plans.length === 0)
      throw this.#missingIndexError([...names, ...(isOrderedById(query) ? [] : [orderBy ?? ''])]);
    return plans;
  }

  encodeCursor({ list, from, before, descending }: QueryPlan, sortKey: Uint8Array): string {
    const covered = [this.#type, list, descending, ...[from, before, sortKey].map((bytes) => bytes.join())];
    const checksum = hash('sha256', JSON.stringify(covered), 'buffer').subarray(0, cursorChecksumBytes);
    return Buffer.concat([checksum, sortKey]).toString('base64url');
  }

  #missingIndexError(needed: CompositeIndex): ActorError {
    const text = (list: CompositeIndex): string => `[${list.map((name) => `'${name}'`).join(', ')}]`;
    const has = this.#index?.allCompositeIndexes.slice(1).map(text).join(', ') || 'none';
    const option = this.#index === undefined ? 'give entities() an index with the list' : 'add the list';
    const hint =
      needed.length > fieldsPerCompositeIndexMax
        ? `a list has at most ${fieldsPerCompositeIndexMax} fields`
        : `${option} ${text(needed)}; existing lists: ${has}`;
    return optionsError(
      [{ path: 'index.lists', message: `of "${this.#type}" has no list for this query`, hint }],
      {
        details: { list: needed },
      },
    );
  }
}

/** Returns the part of a plan that follows the sort key, in the plan's order. */
export function narrowPlanAfter(plan: QueryPlan, sortKey: Uint8Array): QueryPlan {
  if (plan.descending) return { ...plan, before: sortKey };
  return { ...plan, from: plan.list === undefined ? sortKey : nextSortKey(sortKey) };
}

/** Returns the part of a plan up to and including the sort key, in the plan's order. */
export const narrowPlanUpTo = (plan: QueryPlan, sortKey: Uint8Array): QueryPlan =>
  plan.descending ? { ...plan, from: sortKey } : { ...plan, before: nextSortKey(sortKey) };

/** Returns the sort key after which a cursor continues. */
export const cursorSortKey = (cursor: string): Uint8Array =>
  new Uint8Array(Buffer.from(cursor, 'base64url').subarray(cursorChecksumBytes));

const keyScanPlan = (descending: boolean): QueryPlan => ({
  list: undefined,
  from: new Uint8Array(),
  before: new Uint8Array(),
  descending,
});

const isOrderedById = ({ orderBy }: Query): boolean => orderBy === undefined || orderBy === 'id';

const matchesAll = (query: Query): boolean =>
  isOrderedById(query) && query.range === undefined && Object.keys(query.fixed).length === 0;

const invalidQueryError = (path: string, message: string, hint?: string): ActorError =>
  optionsError([{ path, message, hint }]);
