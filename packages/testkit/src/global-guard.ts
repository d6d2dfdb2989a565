// Replaces global functions while a simulation runs. Only the calls of that simulation's code are intercepted. For all
// other code the functions behave as usual.

import { systemRuntime } from '@actor/core';
import type { AsyncContext } from '@actor/core/plugin';
import type { SimulatedRuntime } from '@actor/core/testkit';

export type GlobalFunction = (this: unknown, ...args: unknown[]) => unknown;

export interface GlobalPatch {
  readonly owner: object;
  readonly key: string;
  /** Returns the result of a call, or undefined to call the original function. */
  readonly intercept: (called: GlobalFunction, self: unknown, args: readonly unknown[]) => unknown;
  /** Marks a class, and returns the arguments that `new` passes to it. */
  readonly construct?: (args: readonly unknown[]) => readonly unknown[];
  /** Keeps the patch after the simulation has ended, for the work that its code has left behind. */
  readonly isPermanent?: boolean;
  /** Returns true while the patch also intercepts the calls of code that belongs to no simulation. */
  readonly coversProcess?: () => boolean;
}

/** The property that a patched global replaces, and the patches that share it, because simulations may run concurrently. */
interface PatchInfo {
  readonly before: PropertyDescriptor | undefined;
  readonly patches: Map<GlobalPatch, AsyncContext<unknown>>;
}

const infoByReplacement = new WeakMap<GlobalFunction, PatchInfo>();

export class GlobalGuard {
  readonly #patches: readonly GlobalPatch[];
  readonly #context: AsyncContext<SimulatedRuntime>;

  /** @param context - Holds the guarded process that the calling code belongs to. */
  constructor(
    patches: readonly GlobalPatch[],
    context: AsyncContext<SimulatedRuntime> = systemRuntime().asyncContext(),
  ) {
    this.#context = context;
    this.#patches = patches;
  }

  /** Runs `body` with the globals patched, and restores all but the permanent ones afterwards, even if it throws. */
  async runGuarded<T>(body: () => Promise<T>): Promise<T> {
    for (const patch of this.#patches) install(patch).patches.set(patch, this.#context);
    try {
      return await body();
    } finally {
      for (const patch of this.#patches) if (patch.isPermanent !== true) uninstall(patch);
    }
  }

  /** Guards all code that runs on the runtime from now on. Returns a function that runs other code under the same guard. */
  guardRuntime(runtime: SimulatedRuntime): <R>(body: () => R) => R {
    const within = <R>(body: () => R): R => this.#context.run(runtime, body);
    runtime.surround(within);
    return within;
  }
}

function install({ owner, key, construct }: GlobalPatch): PatchInfo {
  const original = Reflect.get(owner, key) as GlobalFunction;
  const installed = infoByReplacement.get(original);
  if (installed !== undefined) return installed;
  const info: PatchInfo = { before: Object.getOwnPropertyDescriptor(owner, key), patches: new Map() };
  const findPatch = (): GlobalPatch | undefined => {
    for (const [patch, context] of info.patches) if (context.get() !== undefined) return patch;
    for (const patch of info.patches.keys()) if (patch.coversProcess?.() === true) return patch;
    return undefined;
  };
  const call: GlobalFunction = function (...args) {
    return findPatch()?.intercept(call, this, args) ?? Reflect.apply(original, this, args);
  };
  // A proxy shares the static members of a class, which may have patches of their own.
  const value =
    construct === undefined
      ? Object.defineProperties(call, Object.getOwnPropertyDescriptors(original))
      : new Proxy(original, {
          apply: (_, self, args) => call.apply(self, args),
          construct: (_, args, target) =>
            Reflect.construct(original, findPatch()?.construct?.(args) ?? args, target) as object,
        });
  infoByReplacement.set(value, info);
  Object.defineProperty(owner, key, { value, configurable: true, enumerable: true, writable: true });
  if (construct !== undefined) linkConstructor(value);
  return info;
}

function uninstall(patch: GlobalPatch): void {
  const { owner, key, construct } = patch;
  const info = infoByReplacement.get(Reflect.get(owner, key) as GlobalFunction);
  info?.patches.delete(patch);
  if (info === undefined || info.patches.size > 0) return;
  if (info.before === undefined) Reflect.deleteProperty(owner, key);
  else Object.defineProperty(owner, key, info.before);
  if (construct !== undefined) linkConstructor(Reflect.get(owner, key) as GlobalFunction);
}

/** Keeps a comparison such as `value.constructor === Date` true. */
function linkConstructor(constructor: GlobalFunction): void {
  Reflect.set(constructor.prototype as object, 'constructor', constructor);
}
