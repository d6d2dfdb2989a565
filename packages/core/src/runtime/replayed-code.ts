// Marks the code that a replay repeats, in tests and development. Such code must not use the clock or randomness:
// see system-replay-guard.ts. This file has no dependencies, because loggers also run in browsers.

import type { AsyncContext } from './runtime.ts';

interface ReplayedCode {
  /** Called with the name of a global function before that function runs. */
  onUnstableValue: ((name: string) => void) | undefined;
}

/** The context is only created when some code is guarded. `isWatched` is true while the process's globals are wrapped. */
export const replayedCode: { context?: AsyncContext<ReplayedCode | undefined>; isWatched?: boolean } = {};

/**
 * Calls `body`, which may use the clock and randomness even if replayed code is calling it.
 * @experimental
 */
export function outsideReplayedCode<R>(body: () => R): R {
  const { context } = replayedCode;
  return context?.get() === undefined ? body() : context.run(undefined, body);
}

/**
 * Lets the calling workflow function use the clock and randomness from now on. It is for a library that runs in that
 * function, and whose steps don't depend on such values.
 * @experimental
 */
export function allowUnstableValues(): void {
  const code = replayedCode.context?.get();
  if (code !== undefined) code.onUnstableValue = undefined;
}
