// The one seam to time, randomness and scheduling. Nothing else in any package's source may reach for them, which is
// what lets a whole cluster run under a seeded simulation. Node's version is `systemRuntime()`, the simulated one is
// `SimulatedRuntime` of `@actor/core/testkit`.

import type { Threads } from './threads.ts';

/** A timer that was set and may be cancelled. Cancelling one that fired, or twice, does nothing. */
export interface Timer {
  cancel(): void;
}

/** A value that follows the asynchronous continuation of a call, as `AsyncLocalStorage` does. */
export interface AsyncContext<T> {
  /** Runs `body` with `value` in place, for it and for all that it awaits. */
  run<R>(value: T, body: () => R): R;
  /** The value in place, or undefined outside every `run`. */
  get(): T | undefined;
}

/** What it calls runs in no `AsyncLocalStorage` context of the program, whoever has asked for it. */
export interface Runtime {
  /** Milliseconds with fraction, never going back, not moved by changes of the wall clock. */
  monotonicMs(): number;
  /** Milliseconds since 1970. It may jump in both directions. */
  wallMs(): number;
  /** Calls `body` once, not before `ms` milliseconds have passed. Never calls it synchronously. */
  after(ms: number, body: () => void): Timer;
  /** Calls `body` after the current synchronous code, before timers and I/O. */
  microtask(body: () => void): void;
  /**
   * Calls `body` when the current code has ended and no promise reaction is left, before timers and I/O.
   * @defaultValue some microtasks later
   */
  afterReactions?(body: () => void): void;
  /**
   * Wraps each call of an actor's code, which starts in an empty async context. A simulation restores its own context here.
   * @defaultValue the code is called directly
   */
  enterHandler?<R>(body: () => R): R;
  /** Calls `body` after timers and I/O that are due had their turn. */
  macrotask(body: () => void): void;
  /** A number in [0, 1). Not for secrets. */
  random(): number;
  /** Bytes fit for secrets and ids. */
  randomBytes(length: number): Uint8Array;
  /** The longest time, in milliseconds, that the event loop was blocked in about the last ten seconds. */
  loopDelay(): number;
  /**
   * For how long the event loop has worked so far, in milliseconds with fraction. It stands still while the loop waits for something to do.
   * @defaultValue nobody knows how busy the node is: shards are spread by their number, and routers go by their own asks
   */
  busyMs?(): number;
  /** A context of its own. Creating one is free; the first `run` may slow every `await` of the process on Node 20. */
  asyncContext<T>(): AsyncContext<T>;
  /**
   * Names the machine since its last boot, and the network that this process is in: two processes with the same name share their ports.
   * @defaultValue nobody can tell
   */
  readonly machine?: string | undefined;
  /**
   * Resolves a host name to its IP addresses, as a dial would. Rejects when the name is unknown.
   * @defaultValue no name but `localhost` is resolved
   */
  lookupHost?(host: string): Promise<readonly string[]>;
  /** Without it, actors that could have threads of their own run in this one. */
  readonly threads?: Threads | undefined;
}
