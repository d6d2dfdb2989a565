// Defines sums over the entities of a group. A group's `current` sums are those of the members' stored states. Its
// `cumulative` sums are those of the differences that members have reported, and of the operators' corrections.
//
// total-reporter.ts sends the reports, total-group.ts adds them up, and total-recount.ts finds what no report has said.

import {
  type Actor,
  ask,
  type AskSpec,
  type Messages,
  type Protocol,
  protocol,
  tell,
  type TellSpec,
  view,
  type ViewSpec,
} from '@actor/core';
import { optionRules as rules, OptionTable, upgradeHint } from '@actor/core/plugin';
import { checkingSchema } from './stored-value.ts';

/**
 * The options of {@link total}. Each function may depend only on the state, and a value is an integer or a
 * boolean.
 */
export interface TotalOptions<S = unknown, C extends string = string, U extends string = string> {
  /**
   * Returns the id of an entity's group, or `undefined` or `''` if it has none. The initial state must have
   * none. `manyEntities` checks that, for which it calls its option `args` with the id `example`.
   */
  readonly by: (state: S) => string | undefined;
  /** The values that count while an entity is in the group, such as a balance. A move takes them along. */
  readonly current?: Readonly<Record<C, (state: S) => number | boolean>> | undefined;
  /**
   * The values whose changes are added up permanently, such as a meter's reading. A change belongs to the
   * group that the entity has after the handler, and stays there when the entity moves or is deleted.
   * To change a value's unit, rename the value. The new one starts with each member's whole reading.
   */
  readonly cumulative?: Readonly<Record<U, (state: S) => number>> | undefined;
  /**
   * When a cumulative value counts as reset. Its group then keeps the sum so far, and the value counts again from zero.
   * With `decrease`, that is whenever the value falls, as for a Prometheus counter. With `zero`, it is when a handler
   * sets the value to zero, and any other decrease is subtracted.
   * @defaultValue none: `cumulative` requires it
   */
  readonly resetOn?: 'zero' | 'decrease' | undefined;
}

const functionsRule = rules.that(
  (value) =>
    typeof value === 'object' &&
    value !== null &&
    Object.values(value).every((one) => typeof one === 'function'),
  'an object of functions',
);

/** Returns the names of a total's sums. */
export const namesOf = ({ current, cumulative }: TotalOptions): readonly string[] =>
  ['count'].concat(Object.keys(current ?? {}), Object.keys(cumulative ?? {}));

const totalOptions: OptionTable<TotalOptions, 'resetOn'> = new OptionTable(
  {
    by: { rule: rules.callable, required: true },
    current: { rule: functionsRule, default: {} },
    cumulative: { rule: functionsRule, default: {} },
    resetOn: { rule: rules.oneOf('zero', 'decrease') },
  },
  {
    removed: { keepMs: 'totals' },
    together: (options) => ({
      current:
        new Set(namesOf(options)).size < namesOf(options).length &&
        'and cumulative need different names, other than "count"',
      resetOn:
        options.resetOn === undefined &&
        Object.keys(options.cumulative).length > 0 &&
        `is required with cumulative: pass 'decrease' or 'zero', and ${upgradeHint('totals')}`,
    }),
  },
);

/** A change that an operator makes to the cumulative sums of a group. */
export interface Correction<N extends string = string> {
  /** What to add to each sum. A negative amount lowers it. */
  readonly add: Readonly<Partial<Record<N, number>>>;
  readonly reason: string;
}

/** The messages of a group's entity. */
export type GroupMessages<N extends string> = {
  /** The sums. `count` is the number of members. */
  totals: ViewSpec<void, Record<N | 'count', number>, object, false>;
  /** Stores the correction in the group's collection `corrections`, with its time and its operator. */
  correct: AskSpec<Correction<N>, void>;
};

/** A total over entities with the state `S`. It is also the protocol of its groups. */
export interface Total<S = never, N extends string = never> extends Protocol<GroupMessages<N>> {
  /** The functions that compute the total. */
  readonly options: TotalOptions<S>;
}

export type Values = Readonly<Record<string, number>>;

/**
 * The previous release adds the `amounts` of a share, less those that it has seen under the same `id`. A share with a
 * new id is therefore a difference for both releases.
 */
export interface Share {
  readonly id: string;
  readonly group: string;
  readonly move: number;
  readonly amounts: Values;
  /** The member's cumulative values. A ledger's share has them only if it is a running total that was reported. */
  readonly readings?: Values;
  /** Set if the member had no ledger, so that a report of its `Readings` may have been counted. */
  readonly isInferred?: boolean;
}

export interface Report {
  readonly member: string;
  readonly share: Share;
  /** The member's current values, unless it has left the group. */
  readonly current?: Values | undefined;
  /** Absent if the share's amounts are a running total: see total-conversion.ts. */
  readonly isDifference?: true;
  /** Set if no later report has this share. */
  readonly isSettled?: true;
  /** Set if the share's amounts have been reported before. */
  readonly isRepeat?: true;
  /** When the report was sent, and the time of the oldest reading in its amounts. Absent if that is unknown. */
  readonly sentMs?: number;
  readonly sinceMs?: number | undefined;
}

/** The oldest stored report. `cumulative` has the member's readings, and `baseline` those with which it has joined. */
type Readings = Record<'current' | 'cumulative', Values> & {
  member: string;
  baseline?: Values;
  hasLeft?: true;
};
/** The key of a member's item in its group, and the id of its last share. */
type Listed = { readonly key: string; readonly shareId: string | undefined };

/** The last two belong to a recount of the previous release, and have no effect. */
export type AllGroupMessages = GroupMessages<string> & {
  reportShare: TellSpec<Report>;
  applyBuffer: TellSpec<void>;
  dropMember: AskSpec<Listed, void>;
  report: TellSpec<Readings>;
  sweep: TellSpec<{ readonly after?: string | undefined }>;
  finishRecount: AskSpec<void, void>;
  isSweeping: ViewSpec<void, boolean, object, false>;
};

export type AnyTotal = Protocol<AllGroupMessages> & { readonly options: TotalOptions };

const totalsSchema = checkingSchema<Values>((totals) =>
  typeof totals?.['count'] === 'number' && Object.values(totals).every(Number.isSafeInteger)
    ? undefined
    : 'expected an object of integers with a count',
);

const correctionSchema = (names: readonly string[]) =>
  checkingSchema<Correction>((correction) => {
    const { add = {}, reason } = Object(correction) as Partial<Correction>;
    if (typeof reason !== 'string' || !/\S/.test(reason))
      return 'reason: expected a string that is not blank';
    const isValid = ([name, one]: [string, unknown]) => names.includes(name) && Number.isSafeInteger(one);
    if (Object.keys(add ?? {}).length > 0 && Object.entries(add).every(isValid)) return undefined;
    return `add: expected integers for the cumulative values (${names.join(', ')})`;
  });

/**
 * Defines exact sums and counts over groups of entities. Pass it to {@link manyEntities}. A total lags by up
 * to a minute. Each change of a member also stores one item with it, in the same write.
 * If a function throws for a member, or returns a fraction, the member keeps working. The total keeps that member's last
 * values until the state or the function is fixed, and the CLI's `status` names it.
 * Reads continue during a recount only if the last one has counted the same `appVersion` on a node that still runs, and
 * this one has found no difference. Otherwise they reject, and a watch waits.
 * @param name - The entity type of the groups. Their data is stored under this name.
 * @param _members - The entity whose states are summed. It only provides their type.
 * @example
 * const Usage = total('usage', meter, { by: (state) => state.tenant, current: { amps: (state) => state.amps } });
 */
export function total<M extends Messages, S, A, C extends string = never, U extends string = never>(
  name: string,
  _members: Actor<M, S, A>,
  options: TotalOptions<NoInfer<S>, C, U> &
    NoInfer<[U] extends [never] ? unknown : { readonly resetOn: 'zero' | 'decrease' }>,
): Total<S, C | U> {
  const read = totalOptions.read(options as TotalOptions);
  const Group = protocol<AllGroupMessages>(name, {
    totals: view(undefined, totalsSchema),
    correct: ask<Correction>(correctionSchema(Object.keys(read.cumulative))),
    reportShare: tell<Report>(),
    applyBuffer: tell(),
    dropMember: ask<Listed>(),
    report: tell<Readings>(),
    finishRecount: ask(),
    sweep: tell<{ after?: string | undefined }>(),
    isSweeping: view<void, boolean>(),
  });
  return { ...Group, options: read };
}
