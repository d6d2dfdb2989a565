// Removes from a group what no member reports. After a recount's reports, the group checks each of its shares against
// the ledger of the share's member. It also deletes the shares that were settled more than `keepMs` ago.

import type { FindableEntities } from '@actor/cluster';
import { type ActorRef, live, type Protocol, reliable, type Runtime } from '@actor/core';
import { withTimeout } from '@actor/core/plugin';
import {
  addDifference,
  GroupBooks,
  type GroupContext,
  Members,
  type ShareCopy,
  Shares,
} from './group-books.ts';
import { judgeShare, type Ledger } from './member-ledger.ts';
import { forEachFound } from './pages.ts';
import type { AllGroupMessages, SweepPosition } from './total.ts';

/** The groups of each total of an entity type. */
export type Groups = Readonly<Record<string, FindableEntities<Protocol<AllGroupMessages>>>>;
export type LedgerReader = (member: string) => Promise<Ledger | undefined>;

/** Each changes up to two items, in the same write as a full buffer. */
const sweptPerWriteMax = 80;

/** After this time the recount's step fails, and its retry starts another sweep. */
const sweepWaitMaxMs = 900_000;

/** Resolves when every group has applied the recount's reports and finished its sweep. */
export async function sweepAllGroups(totals: Groups, runtime: Runtime, signal: AbortSignal): Promise<void> {
  for (const groups of Object.values(totals))
    await forEachFound(
      (after) => groups.find({ after }, { signal }),
      ({ id }) => sweepGroup(groups.get(id), runtime, signal),
    );
}

async function sweepGroup(
  group: ActorRef<Protocol<AllGroupMessages>>,
  runtime: Runtime,
  signal: AbortSignal,
): Promise<void> {
  await reliable(group).ask.finishRecount(undefined, { signal });
  const watch = new AbortController();
  async function awaitEnd(): Promise<void> {
    for await (const isSweeping of live(group, { signal: watch.signal }).isSweeping())
      if (!isSweeping) return;
  }
  function onTimeout(): never {
    throw new Error(
      `${group.address} has not finished its recount within ${sweepWaitMaxMs} ms. Check its outbox messages.`,
    );
  }
  await withTimeout(awaitEnd, { runtime, timeoutMs: sweepWaitMaxMs, onTimeout, signals: [signal] }).finally(
    () => watch.abort(),
  );
}

/** Sweeps one page, and returns the position of the next. */
export async function sweepPage(
  ctx: GroupContext,
  { of, after }: SweepPosition,
  ledgerOf: LedgerReader,
  keepMs: number,
): Promise<SweepPosition | undefined> {
  const next = await (of === 'shares'
    ? sweepShares(ctx, after, ledgerOf, keepMs)
    : sweepMembers(ctx, after, keepMs));
  if (next !== undefined) return { of, after: next };
  return of === 'shares' ? { of: 'members' } : undefined;
}

async function sweepShares(
  ctx: GroupContext,
  after: string | undefined,
  ledgerOf: LedgerReader,
  keepMs: number,
) {
  const { items, hasMore } = await ctx.collection(Shares).range({ after, limit: sweptPerWriteMax });
  const unlisted = await Promise.all(
    items.map(async ({ key: id, value: copy }) => {
      const { member, move } = copy;
      if (member === undefined) return [];
      const verdict = judgeShare(await ledgerOf(member), { id, move, group: ctx.entityId });
      return verdict === 'listed' ? [] : [{ id, member, copy, verdict }];
    }),
  ).then((lists) => lists.flat());
  const books = await GroupBooks.open(
    ctx,
    unlisted.map(({ member }) => member),
    [],
  );
  for (const { id, copy, verdict } of unlisted) books.close(id, copy, verdict);
  deleteExpired(ctx, items, keepMs);
  return hasMore ? items.at(-1)?.key : undefined;
}

/** Removes the members that only df220638's reports have counted. Their readings remain, in case a report is late. */
async function sweepMembers(ctx: GroupContext, after: string | undefined, keepMs: number) {
  const members = ctx.collection(Members);
  const { items, hasMore } = await members.range({ after, limit: sweptPerWriteMax });
  for (const { key, value } of items) {
    const { shareId, current, cumulative, sweptMs = ctx.now() } = value;
    if (shareId !== undefined) continue;
    addDifference(ctx.state.current, current, {});
    if (sweptMs + keepMs < ctx.now()) members.delete(key);
    else members.put(key, { current: {}, cumulative, sweptMs });
  }
  return hasMore ? items.at(-1)?.key : undefined;
}

/** Searches the next shares for expired ones, so that they can't pile up without a recount. */
export async function purgeShares(ctx: GroupContext, limit: number, keepMs: number): Promise<void> {
  const { items, hasMore } = await ctx.collection(Shares).range({ after: ctx.state.purgedKey, limit });
  deleteExpired(ctx, items, keepMs);
  ctx.state.purgedKey = hasMore ? items.at(-1)?.key : undefined;
}

function deleteExpired(
  ctx: GroupContext,
  items: readonly { key: string; value: ShareCopy }[],
  keepMs: number,
): void {
  for (const { key, value } of items)
    if ((value.settledMs ?? Infinity) + keepMs < ctx.now()) ctx.collection(Shares).delete(key);
}
