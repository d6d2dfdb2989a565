// Turns a query into a range of each list that serves it, and refuses a query that no list serves. A cursor is the last place of a page, with a checksum that
// also covers the query.

import { hash } from 'node:crypto';
import type { ActorError } from '@actor/core';
import {
  type IndexValue,
  optionRules as rules,
  type OptionRule,
  optionsError,
  OptionTable,
} from '@actor/core/plugin';
import { indexValue, isDate, type List, listFieldsMax, nameOf, notAValue } from './kind-index.ts';
import { type Bounds, placeAfter, rangeOf } from './places.ts';
import type { AnyFields, CountQuery, FindQuery } from './query.ts';

/** What is read of a store. */
export interface Plan {
  /** Undefined for all keys. A key is its own place there, and `from` or `before` is the key to go on after, unless it is empty. */
  readonly list: string | undefined;
  readonly from: Uint8Array;
  readonly before: Uint8Array;
  readonly descending: boolean;
}

/** A query whose options are right. */
export interface Query {
  readonly fixed: AnyFields;
  readonly range: (Bounds & { readonly field: string }) | undefined;
  readonly orderBy: string | undefined;
  readonly descending: boolean;
  readonly limit: number;
  readonly after: string | undefined;
  /** Earlier releases don't send it. */
  readonly allowIncomplete?: boolean | undefined;
}

const limitMax = 1_000;
const checksumBytes = 9;

const isPlain = (value: unknown): value is Readonly<Record<string, unknown>> =>
  Object.prototype.toString.call(value) === '[object Object]';

/** An object of a class, such as an id with private fields, would be a range without ends. It may be of another realm. */
const isRange = (value: unknown): value is Readonly<Record<string, unknown>> =>
  isPlain(value) && Object.getPrototypeOf(Object.getPrototypeOf(value) ?? value) === null;

const typeOf = (value: unknown): string => (isDate(value) ? 'date' : typeof value);

const end: OptionRule = (value) => {
  if (value === null) return 'can’t be null: leave it out for an open end';
  return indexValue(value) === undefined ? notAValue(value) : undefined;
};

const rangeOptions = new OptionTable<Bounds, keyof Bounds>(
  { from: { rule: end }, before: { rule: end } },
  {
    together: ({ from, before }) => ({
      before:
        from !== undefined &&
        before !== undefined &&
        typeOf(from) !== typeOf(before) &&
        `must be a ${typeOf(from)}, as from is`,
    }),
  },
);

const where: OptionRule = (given, show) => {
  if (!isPlain(given)) return `must be a plain object, not ${show(given)}`;
  const ranges = Object.keys(given).filter((name) => isRange(given[name]));
  if (ranges.length > 1) return `may have a range for one field, not for ${ranges.join(' and ')}`;
  return Object.entries(given).flatMap(([name, value]) => {
    if (!isRange(value))
      return indexValue(value) === undefined ? [{ path: `.${name}`, message: notAValue(value) }] : [];
    return rangeOptions.issues(value).map((issue) => ({ ...issue, path: `.${name}.${issue.path}` }));
  });
};

export const findOptions: OptionTable<FindQuery<AnyFields>, 'orderBy' | 'after'> = new OptionTable(
  {
    where: { rule: where, default: {} },
    orderBy: { rule: rules.string },
    descending: { rule: rules.flag, default: false },
    limit: { rule: rules.whole(1, limitMax), default: 100 },
    after: { rule: rules.string },
    allowIncomplete: { rule: rules.flag, default: false },
  },
  { called: 'query' },
);

// One object may serve `find` and `count`.
const countOptions = new OptionTable<CountQuery<AnyFields>>(
  { where: findOptions.rows.where, allowIncomplete: findOptions.rows.allowIncomplete },
  { called: 'query', others: Object.keys(findOptions.rows) },
);

/** @throws {@link ActorError} ACTOR_CONFIG_INVALID naming what is wrong. */
export function readFind(given: FindQuery<AnyFields> | undefined): Query {
  const { where: wanted, ...rest } = findOptions.read(given);
  const fixed: [string, IndexValue][] = [];
  let range: Query['range'];
  for (const [field, value] of Object.entries<unknown>(wanted)) {
    const [from, before] = isRange(value) ? [value['from'], value['before']].map(indexValue) : [];
    if (isRange(value)) range = { field, from: from ?? undefined, before: before ?? undefined };
    else fixed.push([field, indexValue(value) ?? null]);
  }
  // All matches have the same value there.
  const orderBy = fixed.some(([field]) => field === rest.orderBy) ? undefined : rest.orderBy;
  if (range !== undefined && orderBy !== undefined && orderBy !== range.field)
    throw wrong('orderBy', `must be "${range.field}", as that field has the range`);
  return { ...rest, fixed: Object.fromEntries(fixed), range, orderBy: range?.field ?? orderBy };
}

/** @throws as {@link readFind} */
export function readCount(given: CountQuery<AnyFields> | undefined): Query {
  const { where: wanted, allowIncomplete } = countOptions.read(given);
  return readFind({ where: wanted, allowIncomplete });
}

export class Planner {
  readonly #kind: string;
  /** The shortest first; undefined without an index. */
  readonly #lists: readonly List[] | undefined;

  constructor(kind: string, lists: readonly List[] | undefined) {
    this.#kind = kind;
    this.#lists = lists;
  }

  /** To count all entities takes no list. */
  forCount(query: Query): readonly Plan[] {
    return isOfAll(query) ? [allKeys(false)] : this.#serving(query);
  }

  /**
   * Returns the plans that can answer the query from its first page on, the best one first. A cursor belongs to one of them.
   * @throws {@link ActorError} ACTOR_CONFIG_INVALID naming the list that is missing, or for a cursor of another query.
   */
  forFind(query: Query): readonly Plan[] {
    const { after } = query;
    const plans = this.#serving(query);
    if (after === undefined) return plans;
    const continued = plans.find((plan) => this.cursor(plan, placeIn(after)) === after);
    if (continued !== undefined) return [continued];
    const hint = 'give `next` of the page before, with the same where, orderBy and descending';
    throw wrong('after', 'belongs to another query, or is damaged', hint);
  }

  #serving(query: Query): readonly Plan[] {
    const { fixed, range, orderBy, descending } = query;
    if (Object.hasOwn(fixed, 'id') || range?.field === 'id')
      throw wrong('where.id', 'is no field', 'take get(id) or exists(id)');
    const names = Object.keys(fixed);
    const lists = (this.#lists ?? []).filter(
      (one) =>
        names.every((name) => one.slice(0, names.length).includes(name)) &&
        (orderBy === undefined || orderBy === (one[names.length] ?? 'id')),
    );
    const plans = lists.map((list): Plan => {
      const values = list.slice(0, names.length).map((name) => fixed[name] ?? null);
      return { list: nameOf(list), ...rangeOf(values, range), descending };
    });
    // The keys are always complete, and in the order of the list by id.
    if (isOfAll(query)) return [...plans.slice(0, 1), allKeys(descending)];
    if (plans.length === 0) throw this.#unserved([...names, ...(isById(query) ? [] : [orderBy ?? ''])]);
    return plans;
  }

  cursor({ list, from, before, descending }: Plan, place: Uint8Array): string {
    const covered = [this.#kind, list, descending, ...[from, before, place].map((bytes) => bytes.join())];
    const checksum = hash('sha256', JSON.stringify(covered), 'buffer').subarray(0, checksumBytes);
    return Buffer.concat([checksum, place]).toString('base64url');
  }

  #unserved(needed: List): ActorError {
    const text = (list: List): string => `[${list.map((name) => `'${name}'`).join(', ')}]`;
    const has = this.#lists?.slice(1).map(text).join(', ') || 'none';
    const option = this.#lists === undefined ? 'give entities() an index with the list' : 'add the list';
    const hint =
      needed.length > listFieldsMax
        ? `a list has at most ${listFieldsMax} fields`
        : `${option} ${text(needed)}; there are: ${has}`;
    return optionsError(
      [{ path: 'index.lists', message: `of "${this.#kind}" has no list for this query`, hint }],
      {
        details: { list: needed },
      },
    );
  }
}

/** What comes after the place, in the order of the plan. */
export function planAfter(plan: Plan, place: Uint8Array): Plan {
  if (plan.descending) return { ...plan, before: place };
  return { ...plan, from: plan.list === undefined ? place : placeAfter(place) };
}

/** Returns what comes up to and including the place, in the order of the plan. */
export const planUpTo = (plan: Plan, place: Uint8Array): Plan =>
  plan.descending ? { ...plan, from: place } : { ...plan, before: placeAfter(place) };

/** Returns the place that a cursor continues after. */
export const placeIn = (cursor: string): Uint8Array =>
  new Uint8Array(Buffer.from(cursor, 'base64url').subarray(checksumBytes));

const allKeys = (descending: boolean): Plan => ({
  list: undefined,
  from: new Uint8Array(),
  before: new Uint8Array(),
  descending,
});

const isById = ({ orderBy }: Query): boolean => orderBy === undefined || orderBy === 'id';

const isOfAll = (query: Query): boolean =>
  isById(query) && query.range === undefined && Object.keys(query.fixed).length === 0;

const wrong = (path: string, message: string, hint?: string): ActorError =>
  optionsError([{ path, message, hint }]);
