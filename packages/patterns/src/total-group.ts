// The entity of one group of a total. Only handlers that read no items share writes. So reports are buffered in the
// state, and applied together.

import { isDeepStrictEqual } from 'node:util';
import { ActorError, durable, type Entity, message } from '@actor/core';
import { type ExactSums, GroupBooks, type GroupContext, type GroupState } from './group-books.ts';
import { type LedgerReader, purgeShares, sweepPage } from './total-sweep.ts';
import { type AllGroupMessages, type AnyTotal, keepMsOf, type Report, type Values } from './total.ts';

/** A report changes two items and purges up to two, and one write changes up to 1,000. */
const bufferedReportsMax = 200;
const readRetryMs = 1_000;
/** How long a deleted group holds the reports of former members, in case the same recount finds a present one. */
const deletedKeepMs = 86_400_000;

const sumsOf = (ctx: GroupContext): ExactSums =>
  ctx.copy({ current: ctx.state.current, cumulative: ctx.state.cumulative });

export function groupEntity(
  Group: AnyTotal,
  ledgerOf: LedgerReader,
): Entity<AllGroupMessages, GroupState, void> {
  const { current, cumulative } = Group.options;
  function pick(sums: Readonly<ExactSums['current']>, functions: object = {}): Values {
    const values: Values = {};
    for (const name of Object.keys(functions)) {
      const sum = sums[name] ?? 0;
      if (typeof sum === 'bigint')
        throw new RangeError(
          `${Group.name}.${name} is ${sum}, which is too large to be exact. Use a larger unit.`,
        );
      values[name] = sum;
    }
    return values;
  }
  return durable(Group, {
    state: (): GroupState => ({ current: {}, cumulative: {} }),
    views: {
      totals: ({ state }) => ({
        count: Number(state.current['count'] ?? 0),
        ...pick(state.current, current),
        ...pick(state.isDeleted ? {} : state.cumulative, cumulative),
      }),
      isSweeping: ({ state }) => state.sweepStartMs !== undefined,
    },
    async onStart(ctx) {
      const { buffer } = ctx.state;
      if (buffer === undefined) return;
      if (isDeepStrictEqual(ctx.copy(buffer.sums), sumsOf(ctx))) return applyBuffer(ctx, Group);
      ctx.state.buffer = undefined;
      ctx.log.warn({}, 'dropped reports that an earlier release has skipped; recount the total');
    },
    on: {
      report: async (ctx, report) => applyBuffer(ctx, Group, report),
      reportShare(ctx, report) {
        if (ctx.state.buffer === undefined) ctx.after(0, message('applyBuffer'));
        ctx.state.buffer ??= { reports: [], sums: sumsOf(ctx) };
        if (ctx.state.buffer.reports.push(report) > bufferedReportsMax)
          throw new ActorError('ACTOR_MAILBOX_FULL', `${bufferedReportsMax} reports wait to be added up.`);
      },
      applyBuffer: async (ctx) =>
        applyBuffer(ctx, Group).catch((error: unknown) => {
          ctx.log.warn({ err: error }, "failed to read a total's members; retrying");
          ctx.after(readRetryMs, message('applyBuffer'));
        }),
      // The outbox puts the sweep behind the recount's reports.
      finishRecount(ctx) {
        const startMs = (ctx.state.sweepStartMs = ctx.now());
        ctx.outbox(Group, ctx.entityId).tell.sweep({ of: 'shares', startMs }, { ignoreBacklog: true });
      },
      async sweep(ctx, { startMs, ...position }) {
        await applyBuffer(ctx, Group);
        const next = await sweepPage(ctx, position, ledgerOf, keepMsOf(Group));
        if (next !== undefined) ctx.outbox(Group, ctx.entityId).tell.sweep({ ...next, startMs });
        else if (ctx.state.sweepStartMs === startMs) ctx.state.sweepStartMs = undefined;
      },
    },
  });
}

/** Applies the buffered reports, and then the given one. If a read fails, the sums and the buffer are unchanged. */
async function applyBuffer(ctx: GroupContext, Group: AnyTotal, later?: Report): Promise<void> {
  const reports = ctx.copy(ctx.state.buffer?.reports ?? []);
  const members = [...reports, ...(later ? [later] : [])].map(({ member }) => member);
  if (members.length === 0) return;
  const settledCount = reports.filter(({ isSettled }) => isSettled).length;
  if (settledCount > 0) await purgeShares(ctx, 2 * settledCount, keepMsOf(Group));
  const books = await GroupBooks.open(
    ctx,
    members,
    reports.map(({ share }) => share.id),
  );
  trackDeletion(ctx, later === undefined && reports.every(({ isRepeat }) => isRepeat));
  ctx.state.buffer = undefined;
  for (const report of reports) books.applyShare(Group, report);
  if (later !== undefined) books.applyReadings(later);
}

/** Keeps a deleted group deleted, unless a present member reports. */
function trackDeletion(ctx: GroupContext, areAllRepeats: boolean): void {
  const { state } = ctx;
  if (areAllRepeats && Object.keys({ ...state.current, ...state.cumulative }).length === 0) {
    state.isDeleted = true;
    ctx.deleteAfter(deletedKeepMs);
  } else if (!areAllRepeats && state.isDeleted) {
    state.isDeleted = undefined;
    ctx.deleteAfter(null);
  }
}
