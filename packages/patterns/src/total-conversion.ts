// Converts what df220638 and 4187d223 have stored for a total, or still send during a deploy. member-ledger.ts decodes
// their ledgers.
//
// - df220638 reports a member's readings. The member's item in the group has the last ones, and no `shareId`.
// - 4187d223 reports the running total of a share. The collection `shares` has the last one.

import { ask, type Collection, collection, type Entity, type Reminder, tell } from '@actor/core';
import { type AnyContext, extendEntity } from './extend-entity.ts';
import { hasAmounts, isReset } from './measurement.ts';
import { Ledgers } from './member-ledger.ts';
import type { AnyTotal, Report, Values } from './total.ts';

/** A group's item for a member. Only this release stores `member`. */
export interface MemberItem {
  readonly current: Values;
  /** The member's last readings. */
  readonly cumulative: Values;
  readonly member?: string | undefined;
  readonly shareId?: string | undefined;
  /** Set if a recount has not found a member that df220638 has reported. Its readings remain for a late report. */
  readonly sweptMs?: number;
}

export type ShareCopy = { readonly member?: string; readonly move: number; readonly amounts: Values };

export const Shares: Collection<ShareCopy> = collection('shares');

/** Returns two sets of values whose difference the report adds to its group. */
export function differenceOf(
  total: AnyTotal,
  { share, isRepeat }: Report,
  last: MemberItem | undefined,
  copy: ShareCopy | undefined,
): readonly [from: Values, to: Values] {
  // Without a copy, a repeat comes from before the group's deletion.
  if (last === undefined || last.shareId !== undefined || (last.sweptMs !== undefined && !share.isInferred))
    return [copy?.amounts ?? (isRepeat ? share.amounts : {}), share.amounts];
  const to = { ...last.cumulative, ...share.readings };
  const from = Object.entries(last.cumulative).filter(
    ([name, one]) => isRepeat || !isReset(total, one, to[name] ?? 0),
  );
  return [Object.fromEntries(from), to];
}

/** Returns the copy of a share after its report, or undefined if no later report needs one. */
export function copyAfter(report: Report, copy: ShareCopy | undefined): ShareCopy | undefined {
  const { member, share, current, isSettled, isRepeat } = report;
  if (isSettled || (!current && !hasAmounts(share.amounts))) return undefined;
  return isRepeat && copy === undefined ? undefined : { member, move: share.move, amounts: share.amounts };
}

// 4187d223 deletes a member with the ask `totals-delete`, and stores its expiry as this reminder.
const expiryName = 'totals-expire';

export const expiryOf = (reminders: readonly Reminder[]): number | undefined =>
  reminders.find(({ name }) => name === expiryName)?.dueMs;

export async function convertExpiry(ctx: AnyContext): Promise<void> {
  const reminder = (await ctx.reminders()).find(({ name }) => name === expiryName);
  if (reminder === undefined) return;
  ctx.forget(expiryName);
  ctx.deleteAt(reminder.dueMs ?? ctx.now());
}

export function withEarlierMessages(entity: Entity): Entity {
  const remove = (ctx: AnyContext) => ctx.delete();
  const readLedger = async (ctx: AnyContext, name: string) => ctx.collection(Ledgers).get(name);
  const on = { [expiryName]: remove, 'totals-delete': remove, 'totals-ledger': readLedger };
  const added = { [expiryName]: tell(), 'totals-delete': ask(), 'totals-ledger': ask() };
  return extendEntity(entity, added, { on });
}
