// Tells a promise which `Promise.race` or `Promise.any` is subscribing to it, and when that race is decided. The arguments
// of its `then` method look the same as for `Promise.all`, and a race doesn't notify its losers, so this module wraps the
// two functions. The wrappers change no result, and no order of promise reactions.

import { ActorError } from '@actor/core';
import { currentErrorListener } from '@actor/core/internal';

type Settle = (value: unknown) => void;

export interface Race {
  isDecided: boolean;
  /** True if an entrant is not a promise of `run`, such as that of an async function. */
  hasBranch: boolean;
  /** Resolves the race's promise, without changing `isDecided`. */
  resolve: Settle;
}

/** The error listener of a workflow function also observes the function's races. */
export interface RaceObserver {
  /** Called after the race has subscribed to an entrant. May return a function to call when the race is decided. */
  onEntrant(race: Race, entrant: Promise<unknown>): (() => void) | undefined;
}

const racesByEntrant = new WeakMap<object, Race>();

// This runs on import, because an application may keep a reference to either function before its first run starts.
for (const name of ['race', 'any'] as const) {
  const wrapper = new Proxy(Promise[name], {
    apply: (builtIn, self, [values]: [Iterable<unknown>]): unknown =>
      self === Promise ? runRace(builtIn, values) : Reflect.apply(builtIn, self, [values]),
  });
  Reflect.set(Promise, name, wrapper);
}

/** Throws if the functions can't be wrapped. A wait that has lost a race would then swallow a message. */
export function requireWatchedRaces(): void {
  if (Object.getOwnPropertyDescriptor(Promise, 'race')?.writable !== true)
    throw new ActorError(
      'ACTOR_CONFIG_INVALID',
      "A process whose Promise is frozen can't run workflows. Start it without --frozen-intrinsics.",
    );
}

function runRace(builtIn: (values: Iterable<unknown>) => unknown, values: Iterable<unknown>): unknown {
  const observer = currentErrorListener() as Partial<RaceObserver> | undefined;
  const race: Race = { isDecided: false, hasBranch: false, resolve() {} };
  const listeners: ((() => void) | undefined)[] = [];
  const deciding = (settle: Settle) => (value: unknown) => {
    race.isDecided = true;
    for (const listener of listeners.splice(0)) listener?.();
    settle(value);
  };
  // The built-in function creates its promise with the constructor on which it is called.
  function RacePromise(executor: (resolve: Settle, reject: Settle) => void): Promise<unknown> {
    return new Promise((resolve, reject) => executor(deciding((race.resolve = resolve)), deciding(reject)));
  }
  RacePromise.resolve = (value: unknown): unknown => Promise.resolve(value);
  // The native function subscribes to each value before it requests the next.
  function* announceEach(): Iterable<unknown> {
    for (const value of values) {
      if (value instanceof Promise) racesByEntrant.set(value, race);
      try {
        yield value;
      } finally {
        racesByEntrant.delete(value as object);
      }
      if (value instanceof Promise) listeners.push(observer?.onEntrant?.(race, value));
    }
  }
  return Reflect.apply(builtIn, RacePromise, [announceEach()]);
}

/** Returns the race that is subscribing to this promise, if there is one. */
export const raceOfEntrant = (promise: object): Race | undefined => racesByEntrant.get(promise);
