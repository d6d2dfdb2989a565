// Carries fields of `ctx.local` through a planned move. The old instance stores them as an item in its last transaction,
// and the new one takes that item in its first, so no message, timer or view can come in between.

import { collection } from '../contract/collection.ts';
import type { DurableContext } from '../contract/durable.ts';
import type { Messages } from '../contract/protocol.ts';
import { plainCopy } from '../draft/plain-copy.ts';
import type { Fields } from '../draft/plain-data.ts';
import type { TransactionStore } from '../kernel/transaction-store.ts';

type Context = DurableContext<Messages, unknown, unknown, unknown, unknown>;

/** `names` tells a field that was deleted from one that the old instance's code didn't hand over. */
const Items = collection<{ atMs: number; names: readonly string[]; fields: Fields }>('_handover');
const itemKey = 'local';
/** An older handover is ignored, because code that doesn't take it, as after a rollback, may have run since. */
const ageMaxMs = 300_000;

export class Handover {
  readonly #names: readonly string[];
  /** Undefined until the item has been read. An instance that stops before that must not overwrite it. */
  #initialFields: Fields | undefined;

  constructor(names: readonly string[]) {
    this.#names = names;
  }

  async take(ctx: Context): Promise<void> {
    const local = ctx.local as Fields;
    const item = await ctx.collection(Items).get(itemKey);
    this.#initialFields = plainCopy(this.#pick(local));
    if (item === undefined) return;
    ctx.collection(Items).delete(itemKey);
    if (ctx.now() - item.atMs > ageMaxMs) return;
    for (const name of this.#names) {
      if (name in item.fields) local[name] = item.fields[name];
      else if (item.names.includes(name)) Reflect.deleteProperty(local, name);
    }
  }

  store(ctx: Context, store: TransactionStore): void {
    const fields = this.#pick(ctx.local as Fields);
    if (this.#initialFields === undefined || store.isUntouched(this.#initialFields, fields)) return;
    ctx.collection(Items).put(itemKey, { atMs: ctx.now(), names: this.#names, fields });
  }

  #pick(local: Fields): Fields {
    return Object.fromEntries(this.#names.filter((name) => name in local).map((name) => [name, local[name]]));
  }
}
