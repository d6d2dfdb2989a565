// A room's history: a collection that can grow far beyond the size limit of a state, and is read in pages. Each line
// starts in the room's state, and moves here once it is old and complete.

import { collection, type DurableContext } from '@actor/core';
import type { Line, Room } from '../contract.ts';
import { pageLines } from '../rules.ts';

const History = collection<Line>('history');

type Context = Pick<
  DurableContext<(typeof Room)['messages'], readonly Line[], unknown>,
  'state' | 'collection'
>;

/** Keys are ordered as strings, so the id is padded. */
const keyOf = (id: number): string => String(id).padStart(16, '0');

/** Copies the state's old lines to the history, and returns their number. */
export function archiveOldLines(ctx: Context): number {
  // An unfinished answer stays in the state, and so does its question, which is needed to resume it.
  const answerAt = ctx.state.findIndex(({ status }) => status === 'writing');
  const old = ctx.state.slice(0, -pageLines).slice(0, answerAt < 0 ? undefined : answerAt - 1);
  for (const line of old) ctx.collection(History).put(keyOf(line.id), line);
  return old.length;
}

export async function readPageBefore(ctx: Context, before: number): Promise<Line[]> {
  const recent = ctx.state.filter(({ id }) => id < before);
  if (recent.length > 0) return recent.slice(-pageLines);
  const { items } = await ctx
    .collection(History)
    .range({ before: keyOf(before), reverse: true, limit: pageLines });
  return items.map(({ value }) => value).reverse();
}
