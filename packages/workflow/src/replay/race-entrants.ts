// Tells a promise whether `Promise.race` or `Promise.any` is subscribing to it. The arguments of its `then` method look
// the same as for `Promise.all`, so this module wraps the two functions. The wrappers change no result.

import { ActorError } from '@actor/core';

const entrants = new WeakSet<object>();

// This runs on import, because an application may keep a reference to either function before its first run starts.
for (const name of ['race', 'any'] as const) {
  const wrapper = new Proxy(Promise[name], {
    apply: (builtIn, self, [values]: [Iterable<unknown>]): unknown =>
      Reflect.apply(builtIn, self, [announceEach(values)]),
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

/** The built-in function subscribes to each value before it requests the next. */
function* announceEach(values: Iterable<unknown>): Iterable<unknown> {
  for (const value of values) {
    if (value instanceof Promise) entrants.add(value);
    try {
      yield value;
    } finally {
      entrants.delete(value as object);
    }
  }
}

/** Returns true while `Promise.race` or `Promise.any` subscribes to this promise. */
export const isEnteringRace = (promise: object): boolean => entrants.has(promise);
