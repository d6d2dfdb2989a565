// Sums over the entities of a group. A member reports its values, not their changes, and the group's entity
// stores each member's last report. A member therefore stores nothing for a total, and any report makes up
// for earlier ones that were never sent. total-member.ts sends the reports.

import { hash } from 'node:crypto';
import {
  type Actor,
  collection,
  durable,
  type Entity,
  type Messages,
  type Protocol,
  protocol,
  tell,
  type TellSpec,
  view,
  type ViewSpec,
} from '@actor/core';
import { optionRules as rules, OptionTable } from '@actor/core/plugin';

/**
 * The options of {@link total}. Each function may depend only on the state, and a value is an integer or a
 * boolean.
 */
export interface TotalOptions<S = unknown, C extends string = string, U extends string = string> {
  /**
   * Returns the id of an entity's group, or `undefined` or `''` if it has none. The initial state must have
   * none.
   */
  readonly by: (state: S) => string | undefined;
  /** The values that count while an entity is in the group, such as a balance. A move takes them along. */
  readonly current?: Readonly<Record<C, (state: S) => number | boolean>> | undefined;
  /**
   * The values whose changes are added up permanently, such as a meter's reading. A change belongs to the
   * group that the entity has after the handler, and stays there when the entity moves or is deleted.
   */
  readonly cumulative?: Readonly<Record<U, (state: S) => number>> | undefined;
}

const functionsRule = rules.that(
  (value) =>
    typeof value === 'object' &&
    value !== null &&
    Object.values(value).every((one) => typeof one === 'function'),
  'an object of functions',
);

const totalOptions: OptionTable<TotalOptions> = new OptionTable(
  {
    by: { rule: rules.callable, required: true },
    current: { rule: functionsRule, default: {} },
    cumulative: { rule: functionsRule, default: {} },
  },
  {
    together({ current, cumulative }) {
      const names = ['count', ...Object.keys(current), ...Object.keys(cumulative)];
      return {
        current:
          new Set(names).size < names.length && 'and cumulative need different names, other than "count"',
      };
    },
  },
);

/** The view of a group's entity. `count` is the number of its members. */
export type GroupMessages<N extends string> = {
  totals: ViewSpec<void, Record<N | 'count', number>, object, false>;
};

/** A total over entities with the state `S`. It is also the protocol of its groups. */
export interface Total<S = never, N extends string = never> extends Protocol<GroupMessages<N>> {
  /** The functions that compute the total. */
  readonly options: TotalOptions<S>;
}

export type Values = Record<string, number>;
type Sums = { current: Values; cumulative: Values };

export interface Report extends Sums {
  readonly member: string;
  /** The cumulative values with which the member has joined. They are zero if no report says otherwise. */
  readonly baseline?: Values;
  readonly hasLeft?: true;
}

export type AllGroupMessages = GroupMessages<string> & { report: TellSpec<Report> };

/**
 * Defines exact sums and counts over groups of entities. Pass it to {@link manyEntities}. A total lags by up
 * to a minute.
 * @param name - The entity type of the groups. Their data is stored under this name.
 * @param _members - The entity whose states are summed. It only provides their type.
 * @example
 * const Usage = total('usage', meter, { by: (state) => state.tenant, cumulative: { wh: (state) => state.wh } });
 */
export function total<M extends Messages, S, A, C extends string = never, U extends string = never>(
  name: string,
  _members: Actor<M, S, A>,
  options: TotalOptions<NoInfer<S>, C, U>,
): Total<S, C | U> {
  const Group = protocol(name, {
    totals: view<void, Record<C | U | 'count', number>>(),
    report: tell<Report>(),
  });
  return { ...Group, options: totalOptions.read(options as TotalOptions) };
}

const Members = collection<Sums>('members');

export function groupEntity(
  Group: Protocol<AllGroupMessages>,
  options: TotalOptions,
): Entity<AllGroupMessages, Sums, void> {
  const pick = (sums: Readonly<Values>, functions: object = {}): Values =>
    Object.fromEntries(Object.keys(functions).map((name) => [name, sums[name] ?? 0]));
  return durable(Group, {
    state: (): Sums => ({ current: {}, cumulative: {} }),
    views: {
      totals: ({ state: { current, cumulative } }) => ({
        count: current['count'] ?? 0,
        ...pick(current, options.current),
        ...pick(cumulative, options.cumulative),
      }),
    },
    on: {
      async report(ctx, { member, current, cumulative, baseline = {}, hasLeft }) {
        // Hash the member's id, because it can exceed the size limit of an item's key.
        const key = hash('sha256', member, 'base64url');
        const last = (await ctx.collection(Members).get(key)) ?? { current: {}, cumulative: baseline };
        // During a deploy, a report can lack a value that an earlier one had.
        const next = {
          current: hasLeft ? {} : { ...last.current, ...current, count: 1 },
          cumulative: { ...last.cumulative, ...cumulative },
        };
        addDifference(ctx.state.current, last.current, next.current);
        addDifference(ctx.state.cumulative, last.cumulative, next.cumulative);
        if (hasLeft) ctx.collection(Members).delete(key);
        else ctx.collection(Members).put(key, next);
      },
    },
  });
}

function addDifference(sums: Values, before: Values, after: Values): void {
  for (const name of Object.keys({ ...before, ...after })) {
    sums[name] = (sums[name] ?? 0) + ((after[name] ?? 0) - (before[name] ?? 0));
    if (!Number.isSafeInteger(sums[name]))
      throw new RangeError(`The total "${name}" is too large to be exact. Use a larger unit.`);
  }
}
