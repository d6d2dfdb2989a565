// Sends the reports of one active entity to one total. A change sets a reminder for the next report. A move, a reset
// and a deletion report in their own transaction.
//
// The ledger is an item of the entity. A synchronous handler can't read items, so the reporter holds a copy.
//
// While a node of df220638 runs, the reporter sends that release's reports and leaves the ledger alone, as that release
// does. The groups make up for the difference with the next report of a share.

import { hash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import type { ClusterManager } from '@actor/cluster';
import { type Collection, collection, message } from '@actor/core';
import type { AnyContext } from './extend-entity.ts';
import { randomIdOn } from './hosting.ts';
import { baselineOf, hasReset, isAllZero, measure, type Measurement, requireValid } from './measurement.ts';
import { advance, type Ledger, newLedger, settle, type Share } from './member-ledger.ts';
import { type AnyTotal, keepMsOf, type Report, type ShareReport } from './total.ts';

/** The name of both a reminder and its message. */
export const reportName = 'totals-report';

export const Ledgers: Collection<Ledger> = collection('totals-ledgers');

interface Change {
  readonly before: Measurement;
  readonly after: Measurement;
  readonly isMovedOrReset: boolean;
  /** True if the group must know the member's baseline before its next regular report. */
  readonly isUrgent: boolean;
  readonly isDeleted: boolean;
}

export class TotalReporter {
  readonly #total: AnyTotal;
  readonly #cluster: ClusterManager;
  #ledger: Ledger | undefined;
  /** The ledger of the last transaction that has changed the measurement, which may have been rolled back. */
  #pending: { readonly ledger: Ledger; readonly at: Measurement } | undefined;

  private constructor(total: AnyTotal, cluster: ClusterManager, ledger: Ledger | undefined) {
    this.#total = total;
    this.#cluster = cluster;
    this.#ledger = ledger;
  }

  static async load(ctx: AnyContext, total: AnyTotal, cluster: ClusterManager): Promise<TotalReporter> {
    return new TotalReporter(total, cluster, await ctx.collection(Ledgers).get(total.name));
  }

  /** Reports the present values. A recount also repeats the former shares. */
  report(ctx: AnyContext, isRecount: boolean): void {
    const now = measure(this.#total, ctx.state);
    if (!this.#sendsShares) return this.#sendReadings(ctx, now);
    const ledger = this.#advance(ctx, this.#ledger ?? this.#createLedger(), now, false);
    if (now.group !== '') requireValid(this.#total, now);
    this.#send(ctx, ledger.open, { current: now.current });
    if (isRecount) for (const share of ledger.former) this.#send(ctx, share, { isRepeat: true });
    // Even after a rollback this copy fits the state, because the state hasn't changed.
    this.#store(ctx, (this.#ledger = ledger));
  }

  /** Call this before a handler, and the result after it. */
  observe(ctx: AnyContext): (isDeleted: boolean) => void {
    const total = this.#total;
    const before = measure(total, ctx.state);
    if (isDeepStrictEqual(this.#pending?.at, before)) this.#ledger = this.#pending?.ledger;
    this.#pending = undefined;
    const stateWithoutLedger = this.#ledger === undefined ? { state: ctx.copy(ctx.state) } : undefined;
    return (isDeleted) => {
      const after = measure(total, ctx.state);
      if (!isDeleted && isDeepStrictEqual(before, after)) {
        // An export of an entity must have its ledger, even if the entity has yet to join a group.
        if (stateWithoutLedger && !isDeepStrictEqual(stateWithoutLedger.state, ctx.copy(ctx.state)))
          this.#store(ctx, (this.#ledger ??= this.#createLedger()));
        return;
      }
      const isMovedOrReset =
        before.group !== after.group || hasReset(total, before.cumulative, after.cumulative);
      // Validate the old values only if they count, so that a handler can still repair an invalid state.
      if (isMovedOrReset && (before.group || after.group)) requireValid(total, { ...before, current: {} });
      if (!isDeleted) requireValid(total, after);
      else if (after.group !== '') requireValid(total, { ...after, current: {} });
      const isUrgent = isMovedOrReset && !isAllZero(before.cumulative);
      const change = { before, after, isMovedOrReset, isUrgent, isDeleted };
      if (this.#sendsShares) this.#recordChange(ctx, change);
      else this.#sendChangedReadings(ctx, change);
      if (isDeleted || after.group === '') return;
      // Use a recurring reminder, because setting it again doesn't postpone it, and it fires again after a
      // failure. Each member gets a fixed second, which spreads the reports over the minute.
      const second = hash('sha256', ctx.entityId, 'buffer').readUInt16BE() % 60;
      ctx.remind(reportName, { cron: `${second} * * * * *` }, message(reportName) as never);
    };
  }

  get #sendsShares(): boolean {
    return this.#cluster.allMembersSupport('buffered-reports');
  }

  #recordChange(ctx: AnyContext, { before, after, isMovedOrReset, isUrgent, isDeleted }: Change): void {
    let ledger = this.#ledger ?? this.#createLedger();
    // Code without the total may have reset a value, and this change may hide that.
    const closesPeriod = isMovedOrReset || hasReset(this.#total, ledger.readings, before.cumulative);
    const isReportDeferred = !isUrgent && !isDeleted && after.group !== '';
    if (isReportDeferred && !closesPeriod && this.#ledger !== undefined) return;
    if (closesPeriod || !isReportDeferred) ledger = this.#advance(ctx, ledger, before, false);
    if (closesPeriod)
      this.#send(ctx, ledger.open, before.group === after.group ? { current: after.current } : {});
    // A share must not have amounts that its group lacks, because df220638 may report the same readings.
    if (isMovedOrReset || !isReportDeferred)
      ledger = this.#advance(
        ctx,
        ledger,
        isReportDeferred ? { ...after, cumulative: before.cumulative } : after,
        true,
      );
    if (isDeleted) {
      this.#send(ctx, ledger.open, { isSettled: true });
      for (const share of ledger.former) this.#send(ctx, share, { isSettled: true, isRepeat: true });
      return;
    }
    if (isUrgent) this.#send(ctx, ledger.open, { current: after.current });
    this.#store(ctx, ledger);
    this.#pending = { ledger, at: after };
  }

  /** Advances the ledger, and reports the shares that it has closed without a handler's move. */
  #advance(ctx: AnyContext, from: Ledger, now: Measurement, isObserved: boolean): Ledger {
    const nowMs = ctx.now();
    if (!isObserved && from.open?.group !== now.group) this.#send(ctx, from.open, { isRepeat: true });
    const advanced = advance(this.#total, from, now, { nowMs, isObserved });
    const { ledger, settled } = settle(advanced, nowMs - keepMsOf(this.#total));
    for (const share of settled) this.#send(ctx, share, { isSettled: true, isRepeat: true });
    return ledger;
  }

  #createLedger(): Ledger {
    return newLedger(randomIdOn(this.#cluster));
  }

  #store(ctx: AnyContext, ledger: Ledger): void {
    ctx.collection(Ledgers).put(this.#total.name, ledger);
  }

  #send(ctx: AnyContext, share: Share | undefined, flags: Omit<ShareReport, 'member' | 'share'>): void {
    if (share === undefined) return;
    requireValid(this.#total, { group: share.group, current: {}, cumulative: share.amounts });
    ctx
      .outbox(this.#total, share.group)
      .tell.reportShare(
        { member: ctx.entityId, share, ...flags },
        { ignoreBacklog: flags.isSettled === true },
      );
  }

  #sendChangedReadings(
    ctx: AnyContext,
    { before, after, isMovedOrReset, isUrgent, isDeleted }: Change,
  ): void {
    const baseline = baselineOf(this.#total, before.cumulative, after.cumulative);
    if (isMovedOrReset) this.#sendReadings(ctx, { ...before, current: {} }, { hasLeft: true });
    if (isDeleted)
      this.#sendReadings(
        ctx,
        { ...after, current: {} },
        { ...(isMovedOrReset && { baseline }), hasLeft: true },
      );
    else if (isUrgent) this.#sendReadings(ctx, after, { baseline });
  }

  #sendReadings(ctx: AnyContext, measured: Measurement, more?: Pick<Report, 'baseline' | 'hasLeft'>): void {
    const { group, ...values } = measured;
    if (group === '') return;
    requireValid(this.#total, measured, more?.baseline);
    ctx.outbox(this.#total, group).tell.report({ member: ctx.entityId, ...values, ...more });
  }
}
