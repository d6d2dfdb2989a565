// Prevents simulated code from using real time and randomness. While a simulation runs, some globals are
// replaced. When a workload or an actor calls one, it throws an error that names the calling line. For all
// other code they behave as usual.

import { ActorError } from '@actor/core';
import type { AsyncContext } from '@actor/core/plugin';
import type { SimulatedRuntime } from '@actor/core/testkit';

interface NondeterministicGlobal {
  readonly owner: object;
  readonly key: string;
  readonly name: string;
  readonly instead: string;
}

type GlobalFunction = (this: unknown, ...args: unknown[]) => unknown;

/**
 * The original property that a patched global replaces, and the guards that use the patch. Several
 * simulations may run concurrently.
 */
interface PatchInfo {
  readonly before: PropertyDescriptor | undefined;
  readonly guards: Set<DeterminismGuard>;
}

const patchInfoKey = Symbol('watched by @actor/testkit');

function listGlobals(): readonly NondeterministicGlobal[] {
  const clock =
    'the clock of the actor or the simulated process (ctx.now, runtime.wallMs, runtime.monotonicMs)';
  const timer = 'a timer of the actor or the simulated process (ctx.after, ctx.every, runtime.after)';
  const of = (name: string, instead: string): readonly NondeterministicGlobal[] => {
    const [key = name, ownerName = 'globalThis'] = name.split('.').reverse();
    const owner: unknown = Reflect.get(globalThis, ownerName);
    return owner instanceof Object ? [{ owner, key, name, instead }] : [];
  };
  return [
    ...of('Date.now', clock),
    ...of('performance.now', clock),
    ...of('Math.random', 'the random source of the simulated process (random, runtime.random)'),
    ...of('setTimeout', timer),
    ...of('setInterval', timer),
    ...of('fetch', 'a fake service inside the simulation'),
  ];
}

export class DeterminismGuard {
  readonly #reportViolation: (text: string) => void;
  readonly #contexts: AsyncContext<true>[] = [];
  readonly #reportedMessages = new Set<string>();
  readonly #guardedGlobals = listGlobals();

  /** Creates a guard. `report` is called once for each offending call site. */
  constructor(report: (text: string) => void) {
    this.#reportViolation = report;
  }

  /** Runs `body` with the globals patched, and restores them afterwards even if it throws. */
  async runGuarded<T>(body: () => Promise<T>): Promise<T> {
    for (const source of this.#guardedGlobals) this.#patchGlobal(source);
    try {
      return await body();
    } finally {
      for (const source of this.#guardedGlobals) this.#restoreGlobal(source);
    }
  }

  /**
   * Guards all code that runs on the runtime from now on. Returns a function that runs other code under the
   * same guard.
   */
  guardRuntime(runtime: SimulatedRuntime): <R>(body: () => R) => R {
    const context = runtime.asyncContext<true>();
    this.#contexts.push(context);
    const within = <R>(body: () => R): R => context.run(true, body);
    runtime.surround(within);
    return within;
  }

  /**
   * Checks a call of a patched global.
   * @throws {@link ActorError} ACTOR_NOT_DETERMINISTIC if the caller is guarded code.
   */
  checkGlobalCall({ name, instead }: NondeterministicGlobal, call: GlobalFunction): void {
    if (!this.#contexts.some((context) => context.get() === true)) return;
    const place = findCallSite(call);
    if (place === undefined) return;
    const text = `${name} is not deterministic, so this run can't be reproduced from its seed: ${place}. Use ${instead}.`;
    if (!this.#reportedMessages.has(text)) this.#reportViolation(text);
    this.#reportedMessages.add(text);
    throw new ActorError('ACTOR_NOT_DETERMINISTIC', text, { details: { name, place } });
  }

  #patchGlobal(source: NondeterministicGlobal): void {
    const { owner, key } = source;
    const original = Reflect.get(owner, key) as GlobalFunction & { readonly [patchInfoKey]?: PatchInfo };
    const present = original[patchInfoKey];
    if (present !== undefined) {
      present.guards.add(this);
      return;
    }
    const guards = new Set<DeterminismGuard>([this]);
    const call: GlobalFunction = function (...args) {
      for (const guard of guards) guard.checkGlobalCall(source, call);
      return Reflect.apply(original, this, args);
    };
    const before = Object.getOwnPropertyDescriptor(owner, key);
    Object.defineProperties(call, Object.getOwnPropertyDescriptors(original));
    Object.defineProperty(call, patchInfoKey, { value: { before, guards } satisfies PatchInfo });
    Object.defineProperty(owner, key, { value: call, configurable: true, enumerable: true, writable: true });
  }

  #restoreGlobal({ owner, key }: NondeterministicGlobal): void {
    const present = (Reflect.get(owner, key) as { readonly [patchInfoKey]?: PatchInfo })[patchInfoKey];
    present?.guards.delete(this);
    if (present === undefined || present.guards.size > 0) return;
    if (present.before === undefined) Reflect.deleteProperty(owner, key);
    else Object.defineProperty(owner, key, present.before);
  }
}

/** Returns the location of the caller, or undefined if the caller is Node itself or a library. */
function findCallSite(call: GlobalFunction): string | undefined {
  const trace: { stack?: string } = {};
  Error.captureStackTrace(trace, call);
  const caller = (trace.stack ?? '')
    .split('\n')
    .slice(1)
    .find((line) => !line.includes('<anonymous>'));
  if (caller === undefined || /node:|[\\/]node_modules[\\/]/.test(caller)) return undefined;
  return /((?:file:\/\/)?(?:\/|[A-Za-z]:\\)[^()]*:\d+:\d+)\)?$/.exec(caller)?.[1] ?? caller.trim();
}
