// Lets a test with real I/O decide when a timeout passes, so that it doesn't depend on the machine's speed.

interface Timers {
  monotonicMs(): number;
  after(ms: number, body: () => void): unknown;
}

/** Returns a copy of a real runtime whose timers fire only when the test advances the simulation `clock`. */
export function withTimersOf<R extends Timers>(clock: { runtime(name: string): Timers }, real: R): R {
  const simulated = clock.runtime('node');
  return {
    ...real,
    monotonicMs: () => simulated.monotonicMs(),
    after: (ms: number, body: () => void) => simulated.after(ms, body),
  };
}
