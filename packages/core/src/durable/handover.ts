// Carries fields of `ctx.local` through a planned move. The old instance stores them as an item in its last transaction,
// and the new one takes that item in its first, so no message, timer or view can come in between.

import { collection } from '../contract/collection.ts';
import type { DurableContext } from '../contract/durable.ts';
import type { Messages } from '../contract/protocol.ts';

type Context = DurableContext<Messages, unknown, unknown, unknown, unknown>;
type Fields = Record<string, unknown>;

const Handover = collection<{ atMs: number; fields: Fields }>('_handover');
const itemKey = 'local';
/** An older handover is ignored, because code that doesn't take it, as after a rollback, may have run since. */
const ageMaxMs = 300_000;

const pick = (from: Fields, names: readonly string[]): Fields =>
  Object.fromEntries(names.filter((name) => name in from).map((name) => [name, from[name]]));

export function storeHandover(ctx: Context, names: readonly string[]): void {
  ctx.collection(Handover).put(itemKey, { atMs: ctx.now(), fields: pick(ctx.local as Fields, names) });
}

export async function takeHandover(ctx: Context, names: readonly string[]): Promise<void> {
  const item = await ctx.collection(Handover).get(itemKey);
  if (item === undefined) return;
  ctx.collection(Handover).delete(itemKey);
  if (ctx.now() - item.atMs <= ageMaxMs) Object.assign(ctx.local as Fields, pick(item.fields, names));
}
