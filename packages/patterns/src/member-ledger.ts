// The ledger in which a member records its last values, and the difference that it has not reported yet. Each
// transaction that changes a value also writes the ledger, so a report needs nothing else. This module is pure.
//
// The stored form is one from which 4187d223 can continue: the unsent difference is an open share with a new id.

import { type Collection, collection } from '@actor/core';
import { hasAmounts, isReset, type Measurement } from './measurement.ts';
import type { AnyTotal, Report, Share, Values } from './total.ts';

export interface Ledger extends Measurement {
  /** Random, so that it differs from that of a deleted entity with the same id. */
  readonly life: string;
  /** The sum of the readings before each reset. With `readings`, it gives a count that no reset lowers. */
  readonly resetSums: Values;
  /** By how much the member had counted more before a restore. It is null until the next reading if that is unknown. */
  readonly ahead: Readonly<Record<string, number | null>>;
  /** The difference for the next report, or undefined if none is due. */
  readonly unsent?: Values | undefined;
  /** The time of the oldest reading in `unsent`. */
  readonly sinceMs?: number | undefined;
  /** The id of the last report to the present group. */
  readonly sentId?: string | undefined;
  /** The shares that 4187d223 has reported. Their groups have copies, which the next report deletes. */
  readonly former: readonly Share[];
}

/** 4187d223 changes only `open`, `former` and `readings`. It derives the ids of its shares from `id`. */
type StoredLedger = Partial<Ledger> & { readonly id: string; readonly open?: Share | undefined };

/** The ledgers of a member, by the name of their total. */
export const Ledgers: Collection<StoredLedger> = collection('totals-ledgers');

const blank = { group: '', current: {}, unsent: undefined, sentId: undefined };

export function newLedger(life: string): Ledger {
  return { ...blank, life, readings: {}, resetSums: {}, ahead: {}, former: [] };
}

export function decodeLedger({ id, open, ...stored }: StoredLedger): Ledger {
  const ledger = { ...newLedger(id), ...stored };
  if (open === undefined) return { ...ledger, ...blank };
  if (open.readings === undefined) return ledger;
  return { ...ledger, ...blank, group: open.group, former: [...ledger.former, open] };
}

/** @param id - random for each write */
export function encodeLedger(ledger: Ledger, id: string): StoredLedger {
  const { group, unsent: amounts = {} } = ledger;
  const open = group === '' ? undefined : { id: `${id}.open`, group, move: 0, amounts };
  return { ...{ moves: 0, settledMove: 0 }, ...ledger, id, open };
}

const includes = (all: Values, some: Values): boolean =>
  Object.entries(some).every(([name, value]) => all[name] === value);

/** An entity without a group needs no ledger, because the readings with which it later joins are its baseline. */
export const isUpToDate = (ledger: Ledger | undefined, now: Measurement): boolean =>
  ledger === undefined
    ? now.group === ''
    : ledger.former.length === 0 &&
      ledger.group === now.group &&
      includes(ledger.current, now.current) &&
      includes(ledger.readings, now.readings);

/**
 * Adds the change since the last readings to the unsent difference. If the group has changed, the caller reports the
 * earlier ledger to the old one. `readMs` is undefined for a state that no handler was seen to reach.
 */
export function advance(total: AnyTotal, ledger: Ledger, now: Measurement, readMs?: number): Ledger {
  const kept = ledger.group === now.group ? ledger : { ...ledger, ...blank, former: [] };
  const [unsent, resetSums, ahead] = [{ ...kept.unsent }, { ...ledger.resetSums }, { ...ledger.ahead }];
  for (const [name, reading] of Object.entries(now.readings)) {
    const [last = 0, counted = 0] = [ledger.readings[name], ahead[name]];
    if (reading === last) continue;
    const from = isReset(total, last, reading) ? 0 : last;
    if (from !== last) resetSums[name] = (resetSums[name] ?? 0) + last;
    if (counted === null) {
      if (readMs !== undefined) ahead[name] = 0;
      continue;
    }
    const excess = reading - from - counted;
    if (counted > 0) ahead[name] = Math.max(0, -excess);
    unsent[name] = (unsent[name] ?? 0) + (counted > 0 ? Math.max(0, excess) : excess);
    if (!Number.isSafeInteger(unsent[name]))
      throw new RangeError(`${total.name}.${name} has changed by too much to be exact. Use a larger unit.`);
  }
  const readings = { ...ledger.readings, ...now.readings };
  const sinceMs = hasAmounts(kept.unsent) ? kept.sinceMs : readMs;
  return { ...kept, ...now, readings, resetSums, ahead, sinceMs, unsent: now.group ? unsent : undefined };
}

/** Returns the reports that bring the groups up to date. `current` is undefined if the member leaves. */
export function reportsOf(
  ledger: Ledger,
  own: Pick<Share, 'id' | 'isInferred'>,
  current?: Values,
): Omit<Report, 'member'>[] {
  const { group, readings, unsent: amounts = {}, sinceMs, former } = ledger;
  const repeat = { isSettled: true, isRepeat: true } as const;
  const reports = former.map((share) => ({
    ...repeat,
    share,
    current: share.group === group ? current : undefined,
  }));
  const share = { ...own, group, move: 0, amounts, readings };
  const last = { share, current, sinceMs, isDifference: true, isSettled: true } as const;
  return group === '' ? reports : [...reports, last];
}

/**
 * Returns the ledger of a restored member. What the groups know comes from the stored ledger, and the readings from
 * the exported one. `life` is for a member whose count is unknown, so that no later restore takes it as known.
 */
export function restoreLedger(total: AnyTotal, life: string, exported?: Ledger, stored?: Ledger): Ledger {
  const { readings = {}, resetSums = {} } = exported ?? {};
  const isKnown = exported !== undefined && exported.life === stored?.life;
  const countOf = (ledger: Ledger, name: string): number =>
    (ledger.resetSums[name] ?? 0) + (ledger.readings[name] ?? 0);
  function aheadOf(name: string): number | null {
    if (!isKnown || stored.ahead[name] === null) return null;
    return Math.max(0, countOf(stored, name) + (stored.ahead[name] ?? 0) - countOf(exported, name));
  }
  const names = Object.keys(total.options.cumulative ?? {});
  const ahead = Object.fromEntries(names.map((name) => [name, aheadOf(name)]));
  return { ...(stored ?? newLedger(life)), readings, resetSums, ahead, ...(!isKnown && { life }) };
}
