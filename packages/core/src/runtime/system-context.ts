// The async contexts of this process share one storage of Node's. On Node 20 each storage that was ever used is looked after at every
// promise, for as long as the process runs: with one for each of a hundred systems, as a test suite makes them, an `await` takes 45 times
// as long.

import { AsyncLocalStorage, AsyncResource } from 'node:async_hooks';
import type { AsyncContext } from './runtime.ts';

interface Binding {
  readonly context: object;
  readonly value: unknown;
  readonly outer: Binding | undefined;
}

const storage = new AsyncLocalStorage<Binding | undefined>();

/**
 * Since Node 24 `storage.run` copies the map of all storages twice, to enter and to leave. A resource leaves without a copy. Before
 * that version a resource costs more than it saves.
 */
const runWith: <R>(binding: Binding, body: () => R) => R =
  Number.parseInt(process.versions.node, 10) < 24
    ? (binding, body) => storage.run(binding, body)
    : (binding, body) =>
        new AsyncResource('ACTOR').runInAsyncScope(enter<ReturnType<typeof body>>, undefined, binding, body);

function enter<R>(binding: Binding, body: () => R): R {
  storage.enterWith(binding);
  return body();
}

export class SystemContext<T> implements AsyncContext<T> {
  /** Calls the body with the values that these contexts have now, whenever that is, and with those of no others. */
  static bind(contexts: readonly SystemContext<unknown>[], body: () => void): () => void {
    if (contexts.length === 0) return body;
    let binding: Binding | undefined;
    for (const context of contexts) {
      const value = context.get();
      if (value !== undefined) binding = { context, value, outer: binding };
    }
    return () => storage.run(binding, body);
  }

  run<R>(value: T, body: () => R): R {
    return runWith({ context: this, value, outer: without(storage.getStore(), this) }, body);
  }

  get(): T | undefined {
    let binding = storage.getStore();
    while (binding !== undefined && binding.context !== this) binding = binding.outer;
    return binding?.value as T | undefined;
  }
}

/** So that a context that is run inside itself again and again does not make an ever longer chain. */
function without(binding: Binding | undefined, context: object): Binding | undefined {
  if (binding === undefined || binding.context === context) return binding?.outer;
  const outer = without(binding.outer, context);
  return outer === binding.outer ? binding : { ...binding, outer };
}
