// The `ctx` of the streams and the `onStop` hook of a `durable()` entity. It shows only stored data, and can't change it.

import { bindOnRead } from '../bound-methods.ts';
import type { CellContext } from '../cell/cell-context.ts';
import { createCollectionReader } from './staging.ts';
import type { Collection, CollectionReader } from '../contract/collection.ts';
import type { DurableReadContext } from '../contract/durable.ts';
import type { Messages } from '../contract/protocol.ts';
import { Draft } from '../draft/draft.ts';
import { withoutDrafts } from '../draft/plain-copy.ts';
import type { TransactionStore } from '../kernel/transaction-store.ts';
import { BaseContext } from './base-context.ts';

const onlyHandlersWrite = "A stream or onStop can't change the state. Send the entity a message instead.";

export class ReadContext extends BaseContext implements DurableReadContext<Messages, unknown, unknown> {
  readonly #context: CellContext;
  readonly #store: TransactionStore;
  #latest: { readonly state: unknown; readonly draft: Draft } | undefined;

  static {
    bindOnRead(this);
  }

  /** @param context - the cell's own context, whose state is the stored one */
  constructor(context: CellContext, store: TransactionStore) {
    super(context);
    this.#context = context;
    this.#store = store;
  }

  get state(): unknown {
    return this.#draft.state;
  }

  set state(state: unknown) {
    this.#draft.state = state;
  }

  collection<T>(collection: Collection<T>): CollectionReader<T> {
    return createCollectionReader(() => this.#store, collection);
  }

  every(ms: number): AsyncIterableIterator<number> {
    return this.#context.every(ms);
  }

  get #draft(): Draft {
    const { state } = this.#context;
    if (this.#latest === undefined || !Object.is(this.#latest.state, state))
      this.#latest = { state, draft: new Draft(state, onlyHandlersWrite) };
    return this.#latest.draft;
  }
}

/** Returns the values of a stream handler as ordinary data, because they may contain parts of the state. */
export function plainValuesOf(values: AsyncIterable<unknown>): AsyncIterable<unknown> {
  return {
    [Symbol.asyncIterator]() {
      const iterator = values[Symbol.asyncIterator]();
      return {
        async next() {
          const result = await iterator.next();
          return result.done === true ? result : { value: withoutDrafts(result.value) };
        },
        return: async () => (await iterator.return?.()) ?? { done: true, value: undefined },
      };
    },
  };
}
