// The ledger in which a member records what it has added to each of its groups. It is stored with the member's state,
// so a restore rewinds both together. A group only holds copies of its shares, and a ledger always overrides them.
// This module is pure.

import { baselineOf, isAllZero, type Measurement } from './measurement.ts';
import type { AnyTotal, Share, Values } from './total.ts';

export interface Ledger {
  /** Random, so that it differs from that of a deleted entity with the same id, and says nothing about the entity. */
  readonly id: string;
  /** The cumulative values up to which the shares are computed. */
  readonly readings: Values;
  readonly moves: number;
  /** The shares up to this move are settled, and no longer listed. */
  readonly settledMove: number;
  readonly open?: Share | undefined;
  /** The shares in the groups that the member has left, oldest first. */
  readonly former: readonly (Share & { readonly leftMs: number })[];
}

/** A deletion sends one message for each share. */
const formerSharesMax = 20;

export const newLedger = (id: string): Ledger => ({ id, readings: {}, moves: 0, settledMove: 0, former: [] });

export const sharesOf = ({ open, former }: Ledger): readonly Share[] => (open ? [open, ...former] : former);

/** Adds the change since the last readings to the share in the member's present group. */
export function advance(
  total: AnyTotal,
  ledger: Ledger,
  { group, cumulative }: Measurement,
  { nowMs, isObserved }: { readonly nowMs: number; readonly isObserved: boolean },
): Ledger {
  const next = (ledger.open?.group ?? '') === group ? ledger : move(ledger, group, nowMs, isObserved);
  // An entity without a group may have invalid values.
  const valid = Object.entries(cumulative).filter(([, value]) => Number.isSafeInteger(value));
  const readings = { ...ledger.readings, ...Object.fromEntries(valid) };
  if (next.open === undefined) return { ...next, readings };
  const baseline = baselineOf(total, ledger.readings, readings);
  const amounts = { ...next.open.amounts };
  for (const [name, value] of valid) amounts[name] = (amounts[name] ?? 0) + (value - (baseline[name] ?? 0));
  return { ...next, readings, open: { ...next.open, amounts, readings } };
}

function move(ledger: Ledger, group: string, nowMs: number, isObserved: boolean): Ledger {
  const { open: left, settledMove } = ledger;
  const former = ledger.former.filter((share) => share.group !== group);
  if (left !== undefined && !isAllZero(left.amounts)) former.push({ ...left, leftMs: nowMs });
  if (group === '') return { ...ledger, open: undefined, former };
  // The id is not random, so that a restored member that repeats a move replaces the share of the first one.
  const { id = `${ledger.id}.${settledMove}`, amounts = {} } =
    ledger.former.find((share) => share.group === group) ?? {};
  const moves = ledger.moves + 1;
  const open = {
    id,
    group,
    move: moves,
    amounts,
    readings: {},
    ...(!isObserved && { isInferred: true as const }),
  };
  return { ...ledger, moves, open, former };
}

/** Removes the former shares that are too old or too many. Their groups retain the amounts permanently. */
export function settle(ledger: Ledger, leftBeforeMs: number): { ledger: Ledger; settled: readonly Share[] } {
  const { former } = ledger;
  const count = Math.max(
    former.length - formerSharesMax,
    former.findLastIndex(({ leftMs }) => leftMs < leftBeforeMs) + 1,
  );
  const settled = former.slice(0, count);
  const settledMove = settled.at(-1)?.move ?? ledger.settledMove;
  return { ledger: { ...ledger, settledMove, former: former.slice(count) }, settled };
}

/**
 * Judges a group's copy of a share by the ledger that the member has stored. A share is `settled` if its ledger has
 * been deleted or has settled it, and `undone` if the ledger has been restored to a time before it.
 */
export function judgeShare(
  ledger: Ledger | undefined,
  copy: Pick<Share, 'id' | 'group' | 'move'>,
): 'listed' | 'settled' | 'undone' {
  if (ledger === undefined || !copy.id.startsWith(`${ledger.id}.`)) return 'settled';
  if (sharesOf(ledger).some((share) => share.id === copy.id && share.group === copy.group)) return 'listed';
  return copy.move <= ledger.settledMove ? 'settled' : 'undone';
}
