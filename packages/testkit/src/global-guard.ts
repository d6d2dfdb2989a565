// Replaces global functions while a simulation runs. Only the calls of that simulation's code are intercepted. For all
// other code the functions behave as usual.

import type { AsyncContext } from '@actor/core/plugin';
import type { SimulatedRuntime } from '@actor/core/testkit';

export type GlobalFunction = (this: unknown, ...args: unknown[]) => unknown;

export interface GlobalPatch {
  readonly owner: object;
  readonly key: string;
  /** Returns the result of a call, or undefined to call the original function. */
  readonly intercept: (called: GlobalFunction, self: unknown, args: readonly unknown[]) => unknown;
}

/** The property that a patched global replaces, and the patches that share it, because simulations may run concurrently. */
interface PatchInfo {
  readonly before: PropertyDescriptor | undefined;
  readonly patches: Map<GlobalPatch, readonly AsyncContext<true>[]>;
}

const patchInfoKey = Symbol('patched by @actor/testkit');
type PatchedFunction = GlobalFunction & { readonly [patchInfoKey]?: PatchInfo };

export class GlobalGuard {
  readonly #patches: readonly GlobalPatch[];
  readonly #contexts: AsyncContext<true>[] = [];

  constructor(patches: readonly GlobalPatch[]) {
    this.#patches = patches;
  }

  /** Runs `body` with the globals patched, and restores them afterwards even if it throws. */
  async runGuarded<T>(body: () => Promise<T>): Promise<T> {
    for (const patch of this.#patches) install(patch).patches.set(patch, this.#contexts);
    try {
      return await body();
    } finally {
      for (const patch of this.#patches) uninstall(patch);
    }
  }

  /** Guards all code that runs on the runtime from now on. Returns a function that runs other code under the same guard. */
  guardRuntime(runtime: SimulatedRuntime): <R>(body: () => R) => R {
    const context = runtime.asyncContext<true>();
    this.#contexts.push(context);
    const within = <R>(body: () => R): R => context.run(true, body);
    runtime.surround(within);
    return within;
  }
}

function install({ owner, key }: GlobalPatch): PatchInfo {
  const original = Reflect.get(owner, key) as PatchedFunction;
  if (original[patchInfoKey] !== undefined) return original[patchInfoKey];
  const info: PatchInfo = { before: Object.getOwnPropertyDescriptor(owner, key), patches: new Map() };
  const call: GlobalFunction = function (...args) {
    const [patch] = [...info.patches].find(([, contexts]) => contexts.some((one) => one.get())) ?? [];
    return patch?.intercept(call, this, args) ?? Reflect.apply(original, this, args);
  };
  Object.defineProperties(call, Object.getOwnPropertyDescriptors(original));
  Object.defineProperty(call, patchInfoKey, { value: info });
  Object.defineProperty(owner, key, { value: call, configurable: true, enumerable: true, writable: true });
  return info;
}

function uninstall(patch: GlobalPatch): void {
  const { owner, key } = patch;
  const info = (Reflect.get(owner, key) as PatchedFunction)[patchInfoKey];
  info?.patches.delete(patch);
  if (info === undefined || info.patches.size > 0) return;
  if (info.before === undefined) Reflect.deleteProperty(owner, key);
  else Object.defineProperty(owner, key, info.before);
}
