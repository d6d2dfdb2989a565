// The entity of one group of a total. It adds up the members' differences, and has an item with each member's current
// values. Only handlers that read no items share writes. So reports are buffered in the state, and applied together.

import { hash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import {
  ActorError,
  type Collection,
  collection,
  durable,
  type DurableContext,
  type Entity,
  message,
} from '@actor/core';
import { preparedView, type PrepareView } from '@actor/core/plugin';
import { deletionsPerWriteMax } from './hosting.ts';
import { hasAmounts } from './measurement.ts';
import { copyAfter, differenceOf, type MemberItem, Shares } from './total-conversion.ts';
import { type AllGroupMessages, type AnyTotal, namesOf, type Report, type Values } from './total.ts';

/** A sum beyond the safe integers is a bigint, so that it is still exact when it returns to them. */
type Sums = Record<'current' | 'cumulative', Record<string, number | bigint>>;

interface GroupState extends Sums {
  /** The reports that are not applied yet, and the sums when the first of them arrived. */
  buffer?: { reports: Report[]; sums: Sums } | undefined;
  /** Only a stored state has it, if the sums are from before the group's deletion. */
  isDeleted?: true | undefined;
}

type Context = DurableContext<AllGroupMessages, GroupState, void>;

export const Members: Collection<MemberItem> = collection('members');
const Corrections = collection('corrections');

/** Hashes the member's id, because it can exceed the size limit of an item's key. */
export const memberKeyOf = (member: string): string => hash('sha256', member, 'base64url');

/** A report changes up to two items, and one write changes up to 1,000. */
const bufferedReportsMax = 200;
const readRetryMs = 1_000;

const sumsOf = (ctx: Context) => ctx.copy({ current: ctx.state.current, cumulative: ctx.state.cumulative });

function sumOf({ name: total, options }: AnyTotal, state: Sums, name: string): number {
  const sum = state[name in (options.cumulative ?? {}) ? 'cumulative' : 'current'][name] ?? 0;
  if (typeof sum === 'number') return sum;
  throw new RangeError(`${total}.${name} is ${sum}, which is too large to be exact. Use a larger unit.`);
}

export function groupEntity(
  total: AnyTotal,
  awaitCount: PrepareView,
  readDeletedMs: (group: string, signal: AbortSignal) => Promise<number | undefined>,
): Entity<AllGroupMessages, GroupState, void> {
  const totals = ({ state }: { readonly state: Sums }) =>
    Object.fromEntries(namesOf(total.options).map((name) => [name, sumOf(total, state, name)]));
  return durable(total, {
    state: (): GroupState => ({ current: {}, cumulative: {} }),
    local: () => ({ deletedMs: -Infinity }),
    views: { totals: preparedView(totals, awaitCount), isSweeping: () => false },
    async onStart(ctx) {
      ctx.local.deletedMs = (await readDeletedMs(ctx.entityId, ctx.signal)) ?? -Infinity;
      // The sums differ if code that ignores the buffer has counted later readings instead.
      const { buffer, isDeleted } = ctx.state;
      if (buffer && !isDeepStrictEqual(ctx.copy(buffer.sums), sumsOf(ctx))) ctx.state.buffer = undefined;
      if (isDeleted) ctx.deleteAfter(null);
      if (isDeleted) Object.assign(ctx.state, { cumulative: {}, isDeleted: undefined });
      await applyBuffer(ctx, total);
    },
    on: {
      reportShare(ctx, { sentMs = Infinity, sinceMs = Infinity, ...report }) {
        const { state, local } = ctx;
        if (sentMs <= local.deletedMs) return;
        if (sinceMs <= local.deletedMs) report.share = { ...report.share, amounts: {} };
        // A deleted group stays deleted, unless it gets a member or new amounts.
        const isNew = !report.isRepeat && (report.current || hasAmounts(report.share.amounts));
        if (!isNew && !state.buffer && !Object.keys({ ...state.current, ...state.cumulative }).length) return;
        if (state.buffer === undefined) ctx.after(0, message('applyBuffer'));
        state.buffer ??= { reports: [], sums: sumsOf(ctx) };
        if (state.buffer.reports.push(report) > bufferedReportsMax)
          throw new ActorError('ACTOR_MAILBOX_FULL', `${bufferedReportsMax} reports wait to be added up.`);
      },
      applyBuffer: async (ctx) =>
        applyBuffer(ctx, total).catch((error: unknown) => {
          ctx.log.warn({ err: error }, "failed to read a total's members; retrying");
          ctx.after(readRetryMs, message('applyBuffer'));
        }),
      async correct(ctx, { add, reason }) {
        await applyBuffer(ctx, total);
        addDifference(ctx.state.cumulative, {}, add as Values);
        const by = ctx.headers?.['operator'] ?? ctx.headers?.['subject'];
        ctx.collection(Corrections).append({ add, reason, atMs: ctx.now(), by });
      },
      async dropMember(ctx, { key, shareId }) {
        await applyBuffer(ctx, total);
        const last = await ctx.collection(Members).get(key);
        // Another share means that the member has reported since the recount looked for it.
        if (last === undefined || last.shareId !== shareId) return;
        const swept = shareId === undefined ? { ...last, current: {}, sweptMs: ctx.now() } : undefined;
        addDifference(ctx.state.current, last.current, {});
        store(ctx, Members, key, swept);
      },
      async report(ctx, { member, current, cumulative: readings, baseline = {}, hasLeft }) {
        await applyBuffer(ctx, total);
        const last = await ctx.collection(Members).get(memberKeyOf(member));
        const cumulative = { ...(last?.cumulative ?? baseline), ...readings };
        addDifference(ctx.state.cumulative, last?.cumulative ?? baseline, cumulative);
        setMember(ctx, memberKeyOf(member), last, hasLeft ? undefined : { current, cumulative });
      },
      finishRecount() {},
      async sweep(ctx, { after }) {
        // Only the previous release needs the copy of a settled share, which has no member.
        const { items, hasMore } = await ctx.collection(Shares).range({ after, limit: deletionsPerWriteMax });
        for (const { key, value } of items)
          if (value.member === undefined) store(ctx, Shares, key, undefined);
        if (hasMore) ctx.after(0, message('sweep', { after: items.at(-1)?.key }));
      },
    },
  });
}

/** Applies the buffered reports. If a read fails, the sums and the buffer are unchanged. */
async function applyBuffer(ctx: Context, total: AnyTotal): Promise<void> {
  if (ctx.state.buffer === undefined) return;
  const reports = ctx.copy(ctx.state.buffer.reports);
  const keys = reports.map(({ member }) => memberKeyOf(member));
  const ids = reports.flatMap(({ share, isDifference }) => (isDifference ? [] : share.id));
  const [members, copies] = await Promise.all([readAll(ctx, Members, keys), readAll(ctx, Shares, ids)]);
  ctx.state.buffer = undefined;
  for (const report of reports) {
    const { member, share, current } = report;
    const key = memberKeyOf(member);
    const [last, copy] = [members.get(key), copies.get(share.id)];
    addDifference(ctx.state.cumulative, ...differenceOf(total, report, last, copy));
    const listed = { member, shareId: share.id, cumulative: { ...last?.cumulative, ...share.readings } };
    members.set(key, setMember(ctx, key, last, current && { ...listed, current }));
    if (!report.isDifference) copies.set(share.id, store(ctx, Shares, share.id, copyAfter(report, copy)));
  }
}

/** Replaces or deletes a member's item, and its part of the current sums. Returns the new item. */
function setMember(ctx: Context, key: string, last?: MemberItem, item?: MemberItem): MemberItem | undefined {
  // During a deploy, a report can lack a value that an earlier one had.
  const next = item && { ...item, current: { ...last?.current, ...item.current, count: 1 } };
  addDifference(ctx.state.current, last?.current ?? {}, next?.current ?? {});
  return store(ctx, Members, key, next);
}

function addDifference(sums: Sums['current'], before: Values, after: Values): void {
  for (const name of Object.keys({ ...before, ...after })) {
    const sum = BigInt(sums[name] ?? 0) + BigInt(after[name] ?? 0) - BigInt(before[name] ?? 0);
    sums[name] = Number.isSafeInteger(Number(sum)) ? Number(sum) : sum;
  }
}

async function readAll<T>(ctx: Context, items: Collection<T>, keys: readonly string[]) {
  const read = async (key: string) => [key, await ctx.collection(items).get(key)] as const;
  return new Map(await Promise.all(keys.map(read)));
}

function store<T>(ctx: Context, items: Collection<T>, key: string, item: T | undefined): T | undefined {
  if (item === undefined) ctx.collection(items).delete(key);
  else ctx.collection(items).put(key, item);
  return item;
}

/** A group's usage since the export is in no ledger, so an older sum could never become exact again. */
export function refuseRewind(...states: unknown[]): string | undefined {
  const [a, b] = (states as (GroupState | undefined)[]).map((one) => [one?.cumulative ?? {}, one?.buffer]);
  if (isDeepStrictEqual(a, b)) return undefined;
  return 'its sums have changed, and never rewind. Replace the other types with --type, or import into empty stores';
}
