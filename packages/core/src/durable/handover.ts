// Carries fields of `ctx.local` through a planned move. The old instance stores them as an item in its last transaction,
// and the new one removes that item in its first, so no message, timer or view can come in between.
//
// A handover must never be worse than a crash. So the new instance takes either all of the fields or none: only plain
// data that fits its own `local()`, and only if no instance has run since.

import { shortHash } from '../runtime/system-digest.ts';
import { collection } from '../contract/collection.ts';
import type { DurableContext } from '../contract/durable.ts';
import type { Messages } from '../contract/protocol.ts';
import { plainCopy } from '../draft/plain-copy.ts';
import type { Fields } from '../draft/plain-data.ts';
import { ActorError } from '../errors.ts';
import { handoverItem, type TransactionStore } from '../kernel/transaction-store.ts';
import { describeShape, findInstance, findMisfit } from './handover-shape.ts';

type Context = DurableContext<Messages, unknown, unknown, unknown, unknown>;

/** This is a stored format. */
interface Item {
  readonly atMs: number;
  /** Tells a field that was deleted from one that the old instance's code didn't hand over. */
  readonly names: readonly string[];
  readonly fields: Fields;
  /** For each name, the hash of its shape in `local()`. An item without them was stored without marking the entity. */
  readonly shapes?: readonly string[];
}

const Items = collection<Item>(handoverItem.collection);
const ageMaxMs = 300_000;
/** The margin allows for the clock of the node that removes the item. */
const removeAfterMs = 2 * ageMaxMs;

/** The number of values that one node checks ahead of a move. It covers a test, and costs a server little. */
const earlyCheckValuesMax = 1_000_000;
const earlyCheckBudgets = new WeakMap<object, { valuesLeft: number }>();

export class Handover {
  readonly #names: readonly string[];
  /** Undefined until the item has been read. An instance that stops before that must not overwrite it. */
  #initialFields: Fields | undefined;
  /** The `local` in which `checkEarly` has found nothing so far. */
  #watchedLocal: Fields | undefined;

  /** @param names - Empty for code without the option, which only removes the item. */
  constructor(names: readonly string[]) {
    this.#names = names;
  }

  async take(ctx: Context, store: TransactionStore): Promise<void> {
    const local = (this.#watchedLocal = ctx.local as Fields);
    const item = await ctx.collection(Items).get(handoverItem.key);
    const isMarked = store.hasHandover;
    this.#initialFields = plainCopy(this.#pick(local));
    if (item === undefined && !isMarked) return;
    ctx.collection(Items).delete(handoverItem.key);
    store.markHandover(undefined);
    const ignore = (why: string): void =>
      ctx.log.warn({ why }, 'ignored the handover of ctx.local, so the entity starts as after a crash');
    if (item === undefined || ctx.now() - item.atMs > ageMaxMs) return ignore('it has expired');
    if (item.shapes !== undefined && !isMarked) return ignore('the entity has run or been restored since');
    if (this.#names.length === 0) return ignore('this code lists no handover fields');
    const misfit = this.#names.map((name) => findMisfitOfField(item, name, local[name])).find(Boolean);
    if (misfit !== undefined) return ignore(`${misfit} doesn't have the shape that local() gives it`);
    for (const name of this.#names) {
      if (name in item.fields) local[name] = item.fields[name];
      else if (item.names.includes(name)) Reflect.deleteProperty(local, name);
    }
  }

  /** @throws if a field is not plain data, or the fields are too large. */
  store(ctx: Context, store: TransactionStore): void {
    const [names, initial, fields] = [this.#names, this.#initialFields, this.#pick(ctx.local as Fields)];
    if (names.length === 0 || initial === undefined || store.isUntouched(initial, fields)) return;
    const path = findInstance(fields);
    if (path !== undefined) throw instanceError(path);
    const shapes = names.map((name) => hashShape(initial[name]));
    ctx.collection(Items).put(handoverItem.key, { atMs: ctx.now(), names, fields, shapes });
    store.markHandover(ctx.now() + removeAfterMs);
  }

  /** Returns, at most once, the error that a class instance would cause in a move. A test then needs no deploy to fail. */
  checkEarly(node: object): unknown {
    const local = this.#watchedLocal;
    const budget = earlyCheckBudgets.get(node) ?? { valuesLeft: earlyCheckValuesMax };
    if (local === undefined || budget.valuesLeft <= 0) return undefined;
    earlyCheckBudgets.set(node, budget);
    try {
      // A getter in the fields may throw too.
      const path = findInstance(this.#pick(local), budget);
      if (path !== undefined) throw instanceError(path);
      return undefined;
    } catch (error) {
      this.#watchedLocal = undefined;
      return error;
    }
  }

  #pick(local: Fields): Fields {
    return Object.fromEntries(this.#names.filter((name) => name in local).map((name) => [name, local[name]]));
  }
}

const hashShape = (initial: unknown): string => shortHash(describeShape(initial));

/** While `local()` keeps its shape, every value fits, because handlers may delete fields and change their types. */
function findMisfitOfField(
  { names, fields, shapes }: Item,
  name: string,
  initial: unknown,
): string | undefined {
  if (!names.includes(name) || shapes?.[names.indexOf(name)] === hashShape(initial)) return undefined;
  return findMisfit(initial, fields[name], `local.${name}`);
}

function instanceError(path: string): ActorError {
  const why = `${path} is an instance of a class, and would lose its methods in a move. Use plain data, or remove the field from handover.`;
  return new ActorError('ACTOR_NOT_SERIALIZABLE', why, { details: { path } });
}
