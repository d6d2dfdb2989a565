// Implements all async contexts of this process on a single AsyncLocalStorage. On Node.js 20, every storage
// that was ever used adds work to every promise for the life of the process. With one storage for each of a
// hundred systems, as in a test suite, an `await` takes 45 times as long.

import { AsyncLocalStorage, AsyncResource } from 'node:async_hooks';
import type { AsyncContext } from './runtime.ts';

interface ContextBinding {
  readonly context: object;
  readonly value: unknown;
  readonly outer: ContextBinding | undefined;
}

const bindingStorage = new AsyncLocalStorage<ContextBinding | undefined>();

/**
 * Runs `body` with a context value, using the faster mechanism for this Node.js version. Since Node.js 24,
 * `storage.run` copies the map of all storages on both entry and exit, whereas an
 * `AsyncResource` copies it only once. On earlier versions, `storage.run` is faster.
 */
const runWithBinding: <R>(binding: ContextBinding, body: () => R) => R =
  Number.parseInt(process.versions.node, 10) < 24
    ? (binding, body) => bindingStorage.run(binding, body)
    : (binding, body) =>
        new AsyncResource('ACTOR').runInAsyncScope(
          enterBinding<ReturnType<typeof body>>,
          undefined,
          binding,
          body,
        );

function enterBinding<R>(binding: ContextBinding, body: () => R): R {
  bindingStorage.enterWith(binding);
  return body();
}

export class SystemContext<T> implements AsyncContext<T> {
  run<R>(value: T, body: () => R): R {
    return runWithBinding(
      { context: this, value, outer: removeBinding(bindingStorage.getStore(), this) },
      body,
    );
  }

  get(): T | undefined {
    let binding = bindingStorage.getStore();
    while (binding !== undefined && binding.context !== this) binding = binding.outer;
    return binding?.value as T | undefined;
  }
}

/**
 * Removes a context from the chain of bindings, so that nested runs of one context don't make the chain grow.
 */
function removeBinding(binding: ContextBinding | undefined, context: object): ContextBinding | undefined {
  if (binding === undefined || binding.context === context) return binding?.outer;
  const outer = removeBinding(binding.outer, context);
  return outer === binding.outer ? binding : { ...binding, outer };
}
