// Tells a test that skips time when the application next has work. A skip moves a process's wall clock, but not its
// monotonic clock, so heartbeats, leases and periodic scans don't notice it. A wait that the application can observe must
// therefore use one of these clocks, or be listed as due work. In production, each clock is the runtime itself.

import type { Runtime } from './runtime.ts';

/** A monotonic clock with its timers. */
export type TimerClock = Pick<Runtime, 'after' | 'monotonicMs'>;

export interface DueWork {
  /** A description such as `a reminder of cart/ada`. */
  readonly name: string;
  /** The time on the process's wall clock. Work that is overdue counts as being in progress. */
  readonly dueMs: number;
  /**
   * A `poll` repeats under the same name until other work has changed what it finds. A `passivation` changes nothing that
   * a poll could find. A skip stops for either only if it was pending when other work ended.
   */
  readonly kind?: 'poll' | 'passivation' | undefined;
}

/** A part of a node that finds its work by polling. */
export interface DueWorkSource {
  /** Returns the overdue work, and at least the earliest of the later work. */
  listDueWork(): readonly DueWork[] | Promise<readonly DueWork[]>;
  /** Called when `ms` have been skipped. The next work is due shortly afterwards. */
  onSkipped?(ms: number): void;
}

export interface TimeSkipping {
  readonly applicationClock: TimerClock;
  readonly timeoutClock: TimerClock;
  /** A skip stops at a timer of this clock only if it was pending when other work ended. */
  readonly pollClock: TimerClock;
  /** The sources of the process. A source removes itself when it stops. */
  readonly sources: Set<DueWorkSource>;
}

/** Has an entry for each process of a test. */
export const timeSkippings: WeakMap<Runtime, TimeSkipping> = new WeakMap();

/** Returns a clock that includes skipped time. A skip stops at each of its timers. */
export const applicationClockOf = (runtime: Runtime): TimerClock =>
  timeSkippings.get(runtime)?.applicationClock ?? runtime;

/** Returns the same clock for the timeouts of running code. A skip gives that code time to finish first. */
export const timeoutClockOf = (runtime: Runtime): TimerClock =>
  timeSkippings.get(runtime)?.timeoutClock ?? runtime;

const housekeepingCallbacks = new WeakSet<object>();

/** Marks the callback of an actor's timer as a periodic check of the library, at which a skip doesn't stop. */
export function asHousekeeping<F extends () => unknown>(callback: F): F {
  housekeepingCallbacks.add(callback);
  return callback;
}

/** Returns the clock for an actor's timer. */
export function timerClockOf(
  runtime: Runtime,
  timer: { readonly body: object; readonly isPoll?: boolean | undefined },
): TimerClock {
  const skipping = timeSkippings.get(runtime);
  if (skipping === undefined || housekeepingCallbacks.has(timer.body)) return runtime;
  return timer.isPoll === true ? skipping.pollClock : skipping.applicationClock;
}
