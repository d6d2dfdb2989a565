// Defines the only interface to time, randomness and scheduling. No other source code may use the globals
// directly, which lets a whole cluster run in a seeded simulation.
// `systemRuntime()` implements it for Node.js, and `SimulatedRuntime` in `@actor/core/testkit` for
// simulations.

import type { Threads } from './threads.ts';

/** A timer that can be cancelled. Cancelling twice, or after the timer has fired, does nothing. */
export interface Timer {
  cancel(): void;
}

/** A value that follows the asynchronous continuation of a call, as `AsyncLocalStorage` does. */
export interface AsyncContext<T> {
  /** Runs `body`, and everything that it awaits, with `value` as the current value. */
  run<R>(value: T, body: () => R): R;
  /** Returns the current value, or undefined outside any `run`. */
  get(): T | undefined;
}

/**
 * The source of time, randomness and scheduling. Its callbacks run outside all of the application's
 * `AsyncLocalStorage` contexts.
 */
export interface Runtime {
  /**
   * Returns monotonic time in fractional milliseconds. It never goes back, and is unaffected by changes of
   * the wall clock.
   */
  monotonicMs(): number;
  /** Returns the milliseconds since the Unix epoch. The value may jump in either direction. */
  wallMs(): number;
  /**
   * Returns how much of `wallMs` a simulation has skipped for all of its processes at once. No node could take over
   * a lease in that time, so leases don't count it. A runtime with a real clock must not have this method.
   * @defaultValue 0
   */
  skippedMs?(): number;
  /** Calls `body` once, not before `ms` milliseconds have passed. Never calls it synchronously. */
  after(ms: number, body: () => void): Timer;
  /** Calls `body` after the current synchronous code, before timers and I/O. */
  microtask(body: () => void): void;
  /**
   * Calls `body` once the current code and all pending promise reactions have run, before timers and I/O.
   * @defaultValue a few microtasks later
   */
  afterReactions?(body: () => void): void;
  /**
   * Wraps each call of an actor's handler or hook. Such a call starts in an empty async context, so a
   * simulation uses this method to restore the context that identifies its simulated process.
   * @defaultValue the code is called directly
   */
  enterHandler?<R>(body: () => R): R;
  /** Calls `body` after the timers and I/O that are currently due. */
  macrotask(body: () => void): void;
  /** Returns a number in [0, 1) that is not cryptographically secure. */
  random(): number;
  /**
   * Returns random bytes that are suitable for secrets and ids. It must not draw them in advance, because processes
   * that are restored from one snapshot would then share them.
   */
  randomBytes(length: number): Uint8Array;
  /**
   * Returns the longest time that the event loop was blocked in roughly the last ten seconds, in
   * milliseconds.
   */
  loopDelay(): number;
  /**
   * Returns the total time that the event loop has been busy, in fractional milliseconds. It doesn't advance
   * while the loop is idle.
   * @defaultValue the load is unknown, so shards are balanced by count and routers rely on their own open
   * asks
   */
  busyMs?(): number;
  /**
   * Returns the size to which the heap's old generation may grow, in bytes.
   * @defaultValue unknown, so a node has no default limit for the memory of its entities
   */
  heapMaxBytes?(): number;
  /**
   * Calls the listener soon after each full garbage collection, with the bytes that the old generation still uses. Returns a
   * function that ends the calls.
   * @defaultValue a node relies on its estimate of the memory of its entities
   */
  onHeapCollected?(listener: (usedBytes: number) => void): () => void;
  /**
   * Creates an async context. Creating one is free, but on Node.js 20 its first
   * `run` may slow down every `await` in the process.
   */
  asyncContext<T>(): AsyncContext<T>;
  /**
   * Identifies the machine's current boot and this process's network namespace. Two processes with the same
   * value share their ports.
   * @defaultValue unknown
   */
  readonly machine?: string | undefined;
  /**
   * Resolves a host name to its IP addresses, as a dial would. Rejects when the name is unknown.
   * @defaultValue no name but `localhost` is resolved
   */
  lookupHost?(host: string): Promise<readonly string[]>;
  /**
   * True in tests and development, where a workflow function that uses the clock or randomness outside a step fails.
   * @defaultValue false
   */
  readonly isDevelopment?: boolean | undefined;
  /** Worker thread support. Without it, pools with `threads` run their actors in the current thread. */
  readonly threads?: Threads | undefined;
}
