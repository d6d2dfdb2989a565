// The data of one group of a total, and how a report changes it. The group stores the last report of each share, and
// adds the difference to the next one, so a repeated report changes nothing.
//
// A member's item that df220638 has stored has readings, but no `shareId`. The next report of a share continues from
// those readings.

import { hash } from 'node:crypto';
import { type Collection, collection, type DurableContext } from '@actor/core';
import { baselineOf, isAllZero } from './measurement.ts';
import type { AllGroupMessages, AnyTotal, Report, ShareReport, Sums, Values } from './total.ts';

/** A sum beyond the safe integers is a bigint, so that it is still exact when it returns to them. */
export type ExactSums = Record<keyof Sums, Record<string, number | bigint>>;

export interface GroupState extends ExactSums {
  /** The reports that are not applied yet, and the sums when the first of them arrived. */
  buffer?: { reports: ShareReport[]; sums: ExactSums } | undefined;
  /** Set if only former members have reported since the group was deleted. */
  isDeleted?: true | undefined;
  /** The key up to which the shares have been searched for expired ones. */
  purgedKey?: string | undefined;
  /** The start of the newest sweep, until that has finished. */
  sweepStartMs?: number | undefined;
}

export type GroupContext = DurableContext<AllGroupMessages, GroupState, void>;

/** `sweptMs` is the time at which a recount has found no share for the member. */
type Member = Sums & { readonly shareId?: string; readonly sweptMs?: number };

/** A settled share has no `member`, and remains only so that a restored member doesn't count twice. */
export interface ShareCopy {
  readonly member?: string;
  readonly settledMs?: number;
  readonly move: number;
  readonly amounts: Values;
  /** The share's actual part of the sums. It is set only if reports without a share have made it differ from `amounts`. */
  readonly added?: Values;
}

export const Members: Collection<Member> = collection('members');
export const Shares: Collection<ShareCopy> = collection('shares');

/** Hashes the member's id, because it can exceed the size limit of an item's key. */
const memberKeyOf = (member: string): string => hash('sha256', member, 'base64url');

function difference(after: Values, before: Values): Values {
  const names = Object.keys({ ...before, ...after });
  return Object.fromEntries(names.map((name) => [name, (after[name] ?? 0) - (before[name] ?? 0)]));
}

export function addDifference(sums: ExactSums['current'], before: Values, after: Values): void {
  for (const name of Object.keys({ ...before, ...after })) {
    const sum = BigInt(sums[name] ?? 0) + BigInt(after[name] ?? 0) - BigInt(before[name] ?? 0);
    sums[name] = Number.isSafeInteger(Number(sum)) ? Number(sum) : sum;
  }
}

/** The items of some members and shares, read beforehand, so that a failed read changes nothing. */
export class GroupBooks {
  readonly #ctx: GroupContext;
  readonly #members: Items<Member>;
  readonly #shares: Items<ShareCopy>;

  private constructor(ctx: GroupContext, members: Items<Member>, shares: Items<ShareCopy>) {
    this.#ctx = ctx;
    this.#members = members;
    this.#shares = shares;
  }

  static async open(
    ctx: GroupContext,
    members: readonly string[],
    shareIds: readonly string[],
  ): Promise<GroupBooks> {
    const items = [
      prefetch(ctx, Members, members.map(memberKeyOf)),
      prefetch(ctx, Shares, shareIds),
    ] as const;
    return new GroupBooks(ctx, ...(await Promise.all(items)));
  }

  applyShare(total: AnyTotal, { member, share, current, isSettled, isRepeat }: ShareReport): void {
    const { id, move, amounts, readings } = share;
    const [last, copy] = [this.#members.get(memberKeyOf(member)), this.#shares.get(id)];
    const lacksShare =
      last !== undefined &&
      last.shareId === undefined &&
      (last.sweptMs === undefined || share.isInferred === true);
    const [from, to] = lacksShare
      ? [
          isRepeat ? last.cumulative : baselineOf(total, last.cumulative, readings),
          { ...last.cumulative, ...readings },
        ]
      : [copy?.amounts ?? {}, amounts];
    addDifference(this.#ctx.state.cumulative, from, to);
    const added = difference(copy?.added ?? copy?.amounts ?? {}, difference(from, to));
    const next = { move, amounts, ...(!isAllZero(difference(added, amounts)) && { added }) };
    if (current === undefined && isAllZero(amounts)) this.#shares.set(id, undefined);
    else this.#shares.set(id, isSettled ? { ...next, settledMs: this.#ctx.now() } : { ...next, member });
    this.#setMember(
      member,
      current && { current, cumulative: { ...last?.cumulative, ...readings }, shareId: id },
    );
  }

  applyReadings({ member, current, cumulative, baseline = {}, hasLeft }: Report): void {
    const last = this.#members.get(memberKeyOf(member))?.cumulative ?? baseline;
    const readings = { ...last, ...cumulative };
    addDifference(this.#ctx.state.cumulative, last, readings);
    this.#setMember(member, hasLeft ? undefined : { current, cumulative: readings });
  }

  /** Ends a share that its member no longer lists. */
  close(id: string, { member = '', ...copy }: ShareCopy, verdict: 'settled' | 'undone'): void {
    if (this.#members.get(memberKeyOf(member))?.shareId === id) this.#setMember(member, undefined);
    if (verdict === 'undone') addDifference(this.#ctx.state.cumulative, copy.added ?? copy.amounts, {});
    const remains = verdict === 'settled' && !isAllZero(copy.amounts);
    this.#shares.set(id, remains ? { ...copy, settledMs: this.#ctx.now() } : undefined);
  }

  #setMember(member: string, item: Member | undefined): void {
    const key = memberKeyOf(member);
    const before = this.#members.get(key)?.current ?? {};
    // During a deploy, a report can lack a value that an earlier one had.
    const next = item && { ...item, current: { ...before, ...item.current, count: 1 } };
    addDifference(this.#ctx.state.current, before, next?.current ?? {});
    this.#members.set(key, next);
  }
}

interface Items<T> {
  get(key: string): T | undefined;
  set(key: string, value: T | undefined): void;
}

/** Reads the items concurrently, and returns a write-through cache of them. */
async function prefetch<T>(
  ctx: GroupContext,
  declared: Collection<T>,
  keys: readonly string[],
): Promise<Items<T>> {
  const items = ctx.collection(declared);
  const cache = new Map<string, T | undefined>();
  await Promise.all(keys.map(async (key) => cache.set(key, await items.get(key))));
  return {
    get: (key) => cache.get(key),
    set(key, value) {
      cache.set(key, value);
      if (value === undefined) items.delete(key);
      else items.put(key, value);
    },
  };
}
