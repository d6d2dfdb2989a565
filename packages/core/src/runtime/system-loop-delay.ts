// Measures the longest event loop stall in a sliding window. Node's histogram is precise, but it wakes the
// process 100 times a second, so it runs only while the process has work. In a quiet process, the busy time
// between two checks counts as one stall. That is an upper bound, so blocking code is never understated.

// The clock and the timer are imported, because fake timers in tests replace the globals.
import { monitorEventLoopDelay, performance } from 'node:perf_hooks';
import { clearInterval, setInterval } from 'node:timers';

import { runInEmptyContext } from './system-empty-context.ts';

const halfWindowMs = 5_000;
const checkIntervalMs = 100;
const histogramResolutionMs = 10;
/** The most busy time between two checks for which the process counts as quiet. */
const quietBusyMaxMs = 20;

export class LoopDelayMonitor {
  #histogram: DelayHistogram | undefined;
  #checkedMs = performance.now();
  #checkedIdleMs = performance.nodeTiming.idleTime;
  #halfWindow = { startMs: this.#checkedMs, delayMs: 0, isQuiet: true };
  #previousHalfWindowDelayMs = 0;

  constructor() {
    // A runtime is never stopped, so the timer ends when the monitor is garbage collected.
    const reference = new WeakRef(this);
    const onInterval = (): void => {
      const monitor = reference.deref();
      if (monitor === undefined) clearInterval(timer);
      else monitor.#check();
    };
    const timer = runInEmptyContext((ms) => setInterval(onInterval, ms).unref(), checkIntervalMs);
  }

  longestDelayMs(): number {
    this.#check();
    return Math.max(this.#halfWindowDelayMs(), this.#previousHalfWindowDelayMs);
  }

  #check(): void {
    const nowMs = performance.now();
    const idleMs = performance.nodeTiming.idleTime;
    const elapsedMs = nowMs - this.#checkedMs;
    const busyMs = elapsedMs - (idleMs - this.#checkedIdleMs);
    this.#checkedMs = nowMs;
    this.#checkedIdleMs = idleMs;

    const half = this.#halfWindow;
    // A process that is suspended while it waits counts as idle, so that stall shows only as a late check.
    if (this.#histogram === undefined)
      half.delayMs = Math.max(half.delayMs, busyMs, elapsedMs - checkIntervalMs);
    if (busyMs > quietBusyMaxMs) {
      half.isQuiet = false;
      this.#histogram ??= new DelayHistogram();
    }
    if (nowMs - half.startMs < halfWindowMs) return;
    this.#previousHalfWindowDelayMs = this.#halfWindowDelayMs();
    this.#halfWindow = { startMs: nowMs, delayMs: 0, isQuiet: true };
    this.#histogram?.stop();
    this.#histogram = half.isQuiet ? undefined : new DelayHistogram();
  }

  #halfWindowDelayMs(): number {
    return Math.max(this.#halfWindow.delayMs, this.#histogram?.longestDelayMs() ?? 0);
  }
}

/** Measures the longest stall since its creation. */
class DelayHistogram {
  readonly #samples = monitorEventLoopDelay({ resolution: histogramResolutionMs });
  readonly #startMs = performance.now();

  constructor() {
    this.#samples.enable();
  }

  longestDelayMs(): number {
    const { count, max, mean } = this.#samples;
    // Node.js doesn't record the first interval, and hasn't yet recorded a stall that has just ended. Both are
    // in the elapsed time that the samples don't cover.
    const unrecordedMs = performance.now() - this.#startMs - (count === 0 ? 0 : (count * mean) / 1e6);
    // A sample is a whole interval, so the nominal interval is subtracted to get the delay.
    return (
      Math.max(count === 0 ? 0 : max / 1e6, unrecordedMs - histogramResolutionMs) - histogramResolutionMs
    );
  }

  stop(): void {
    this.#samples.disable();
  }
}
