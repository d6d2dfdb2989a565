// Defines sums over the entities of a group. A group's `current` sums are those of the members' stored states. Its
// `cumulative` sums are those of the shares that the members' ledgers have for it, and of the settled shares.
//
// A member reports its values, not their changes, so any report makes up for earlier ones that are missing.
// total-reporter.ts sends the reports, and total-group.ts adds them up.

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
import { optionRules as rules, OptionTable } from '@actor/core/plugin';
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
   * sets the value to zero, and any other decrease is subtracted as a correction.
   * @defaultValue 'zero'
   */
  readonly resetOn?: 'zero' | 'decrease' | undefined;
  /**
   * How long a restore can correct what an entity has added before it moved or was deleted, in milliseconds. An import
   * of an older export warns if the entity may count twice.
   * @defaultValue 7_776_000_000
   */
  readonly keepMs?: number | undefined;
}

const defaultKeepMs = 90 * 86_400_000;
export const keepMsOf = ({ options }: AnyTotal): number => options.keepMs ?? defaultKeepMs;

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
    resetOn: { rule: rules.oneOf('zero', 'decrease'), default: 'zero' },
    keepMs: { rule: rules.whole(1), default: defaultKeepMs },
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
export type Sums = { current: Values; cumulative: Values };

/** A member's contribution to one group, summed over all periods in which it has belonged to that group. */
export interface Share {
  readonly id: string;
  readonly group: string;
  /** The number of the move with which the member last joined the group. */
  readonly move: number;
  readonly amounts: Values;
  /** The member's last cumulative values in the group. */
  readonly readings: Values;
  /** Set if the ledger hasn't seen the member join, so that the group may have counted it without a share. */
  readonly isInferred?: true;
}

export interface ShareReport {
  readonly member: string;
  readonly share: Share;
  /** The member's current values, if it is in the group. */
  readonly current?: Values;
  /** Set if the member's ledger drops the share, or is deleted. */
  readonly isSettled?: true;
  /** Set if the member has left the group earlier. Such a report doesn't bring back a deleted group. */
  readonly isRepeat?: true;
}

/** A report that df220638 has left in an outbox. Its cumulative values are the member's readings. */
export interface Report extends Sums {
  readonly member: string;
  /** The cumulative values with which the member has joined. They are zero if no report says otherwise. */
  readonly baseline?: Values;
  readonly hasLeft?: true;
}

export type SweepPosition = { readonly of: 'shares' | 'members'; readonly after?: string | undefined };
/** `startMs` tells apart the sweeps of concurrent recounts. */
type Sweep = SweepPosition & { readonly startMs: number };

export type AllGroupMessages = GroupMessages<string> & {
  report: TellSpec<Report>;
  reportShare: TellSpec<ShareReport>;
  applyBuffer: TellSpec<void>;
  finishRecount: AskSpec<void, void>;
  sweep: TellSpec<Sweep>;
  isSweeping: ViewSpec<void, boolean, object, false>;
};

export type AnyTotal = Protocol<AllGroupMessages> & { readonly options: TotalOptions };

const totalsSchema = checkingSchema<Values>((totals) =>
  typeof totals?.['count'] === 'number' && Object.values(totals).every(Number.isSafeInteger)
    ? undefined
    : 'expected an object of integers with a count',
);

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
  const Group = protocol<AllGroupMessages>(name, {
    totals: view(undefined, totalsSchema),
    report: tell<Report>(),
    reportShare: tell<ShareReport>(),
    applyBuffer: tell(),
    finishRecount: ask(),
    sweep: tell<Sweep>(),
    isSweeping: view<void, boolean>(),
  });
  return { ...Group, options: totalOptions.read(options as TotalOptions) };
}
