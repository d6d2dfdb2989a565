// Combines the store calls of shards that arrive together.

import type { Runtime } from '@actor/core';
import { outsideAsyncContext } from './async-context.ts';

/** Runs `body` in the next macrotask, so that calls in the current one can be batched. */
export async function inNextMacrotask<T>(runtime: Runtime, body: () => Promise<T>): Promise<T> {
  await new Promise<void>((resolve) => runtime.macrotask(resolve));
  return outsideAsyncContext(runtime, body);
}

export class MacrotaskBatch<Item, Result> {
  readonly #items: Item[] = [];
  #result: Promise<Result> | undefined;

  /** Resolves with the result for all items of this macrotask. Only the first caller's `run` is called. */
  add(runtime: Runtime, item: Item, run: (items: readonly Item[]) => Promise<Result>): Promise<Result> {
    this.#items.push(item);
    return (this.#result ??= inNextMacrotask(runtime, () => {
      this.#result = undefined;
      return run(this.#items.splice(0));
    }));
  }
}
