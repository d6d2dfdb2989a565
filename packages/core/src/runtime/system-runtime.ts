// Node's version of the runtime seam. What costs something when it is switched on, the delay monitor and the
// asynchronous context, is switched on by its first use.

import { randomFillSync } from 'node:crypto';
import { lookup } from 'node:dns/promises';
import { monitorEventLoopDelay, type IntervalHistogram } from 'node:perf_hooks';

import type { Runtime, Timer } from './runtime.ts';
import { SystemContext } from './system-context.ts';
import { fromOutside } from './system-outside.ts';
import { systemMachine } from './system-machine.ts';
import { systemThreads } from './system-threads.ts';

// Node turns a longer delay into one of 1 ms.
const nodeTimerMaxMs = 2 ** 31 - 1;
const delayWindowMs = 10_000;
const delayResolutionMs = 10;
const randomPoolBytes = 1_024;

// The global `performance` is a getter, which takes a tenth of the time of an ask. Whoever fakes the clock in a test replaces it
// together with `setTimeout`, which costs nothing to look at.
const atLoad = { performance, setTimeout };
const monotonicMs = (): number => (setTimeout === atLoad.setTimeout ? atLoad.performance : performance).now();

/** The real clock, timers and randomness of this process. */
export function systemRuntime(): Runtime {
  const delays = new DelayWindow();
  const chance = new RandomBytes();
  const settled = Promise.resolve();
  // Twice as fast as Node's queueMicrotask, which makes an async resource for each call.
  const react = (body: () => void): void => void settled.then(body);
  // A tick that is asked for in a reaction has its turn when none is left.
  const reactAll = (body: () => void): void => void settled.then(() => process.nextTick(body));
  return {
    monotonicMs,
    wallMs: () => Date.now(),
    after: (ms, body) => new SystemTimer(ms, body),
    microtask: (body) => fromOutside(react, body),
    afterReactions: (body) => fromOutside(reactAll, body),
    macrotask: (body) => void fromOutside(setImmediate, body),
    random: () => Math.random(),
    randomBytes: (length) => chance.take(length),
    loopDelay: () => delays.longestMs(),
    busyMs: () => performance.now() - performance.nodeTiming.idleTime,
    asyncContext: <T>() => new SystemContext<T>(),
    machine: systemMachine(),
    lookupHost: async (host) => (await lookup(host, { all: true })).map(({ address }) => address),
    threads: systemThreads,
  };
}

// Node's timers count in whole milliseconds of a clock that is read once per turn, so they may fire up to a millisecond
// early. The contract says "not before", therefore a timer that woke early sleeps again.
class SystemTimer implements Timer {
  readonly #dueMs: number;
  readonly #body: () => void;
  #handle: NodeJS.Timeout | undefined;

  constructor(ms: number, body: () => void) {
    this.#dueMs = performance.now() + ms;
    this.#body = body;
    this.#sleep(ms);
  }

  cancel(): void {
    clearTimeout(this.#handle);
    this.#handle = undefined;
  }

  #sleep(ms: number): void {
    this.#handle = fromOutside(
      (delayMs) => setTimeout(() => this.#wake(), delayMs),
      Math.min(Math.ceil(ms), nodeTimerMaxMs),
    );
  }

  #wake(): void {
    const restMs = this.#dueMs - performance.now();
    if (restMs > 0) this.#sleep(restMs);
    else this.#body();
  }
}

// To ask the system takes as long for six bytes as for a thousand. Bytes that were given away don't stay here: they may be a secret.
class RandomBytes {
  readonly #pool = new Uint8Array(randomPoolBytes);
  #used = randomPoolBytes;

  take(length: number): Uint8Array {
    const bytes = new Uint8Array(length);
    if (bytes.length > randomPoolBytes / 16) return randomFillSync(bytes);
    if (this.#used + bytes.length > randomPoolBytes) {
      randomFillSync(this.#pool);
      this.#used = 0;
    }
    for (let at = 0; at < bytes.length; at += 1) {
      bytes[at] = this.#pool[this.#used] ?? 0;
      this.#pool[this.#used++] = 0;
    }
    return bytes;
  }
}

// The monitor has one maximum that only grows, so it is reset twice per window and the half before is remembered.
class DelayWindow {
  #monitor: IntervalHistogram | undefined;
  #halfSinceMs = 0;
  #halfBeforeMs = 0;

  longestMs(): number {
    const nowMs = performance.now();
    if (this.#monitor === undefined) {
      this.#monitor = monitorEventLoopDelay({ resolution: delayResolutionMs });
      this.#monitor.enable();
      this.#halfSinceMs = nowMs;
      return 0;
    }
    const { count, max, mean } = this.#monitor;
    // After a block whoever asks may have his turn before the monitor, which would never tell of it after a reset.
    const untoldMs = nowMs - this.#halfSinceMs - (count === 0 ? 0 : (count * mean) / 1e6) - delayResolutionMs;
    // It records the distance between two of its ticks, of which the resolution is no delay.
    const halfMs = Math.max(
      0,
      (count === 0 ? 0 : max / 1e6) - delayResolutionMs,
      untoldMs - delayResolutionMs,
    );
    const longestMs = Math.max(halfMs, this.#halfBeforeMs);
    if (nowMs - this.#halfSinceMs >= delayWindowMs / 2) {
      this.#halfBeforeMs = halfMs;
      this.#halfSinceMs = nowMs;
      this.#monitor.reset();
    }
    return longestMs;
  }
}
