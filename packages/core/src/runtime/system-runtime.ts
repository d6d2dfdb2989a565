// Implements `Runtime` for Node.js. The delay monitor and the async context have a cost once enabled, so they
// are enabled on first use.

import { randomFillSync } from 'node:crypto';
import { lookup } from 'node:dns/promises';
import { scheduler } from 'node:timers/promises';
import { readFileSync, readlinkSync } from 'node:fs';
import type { Runtime, Timer } from './runtime.ts';
import { SystemContext } from './system-context.ts';
import { heapMaxBytes, onHeapCollected } from './system-heap.ts';
import { runInEmptyContext } from './system-empty-context.ts';
import { LoopDelayMonitor } from './system-loop-delay.ts';
import { systemThreads } from './system-threads.ts';

// The longest delay that `setTimeout` supports. Node.js treats a longer one as 1 ms.
const nodeTimerMaxMs = 2 ** 31 - 1;

// The global `performance` is cached, because reading it calls a getter that takes about 10 % of the time of
// an ask. `setTimeout` is cached to detect fake timers in tests, which replace both globals. If
// `setTimeout` has changed, the cached `performance` is not used.
const originalGlobals = { performance, setTimeout, setImmediate };
const monotonicMs = (): number =>
  (setTimeout === originalGlobals.setTimeout ? originalGlobals.performance : performance).now();

/** Bypasses a fake `setImmediate`, with which no actor would run again after the dispatcher's first turn. */
function queueMacrotask(body: () => void): void {
  if (setImmediate === originalGlobals.setImmediate) setImmediate(body);
  else void scheduler.yield().then(body);
}

/** V8 must move a small array out of its heap before Node.js can fill it, so copying from `scratch` is faster. */
function drawRandomBytes(scratch: Uint8Array, length: number): Uint8Array {
  if (length > scratch.length) return randomFillSync(new Uint8Array(length));
  const bytes = randomFillSync(scratch, 0, length).slice(0, length);
  // The bytes may be a secret.
  scratch.fill(0);
  return bytes;
}

/**
 * Returns a runtime that uses the real clock, timers and randomness of this process.
 * @example
 * const system = new ActorSystem({ runtime: systemRuntime() });
 */
export function systemRuntime(): Runtime {
  let delays: LoopDelayMonitor | undefined;
  const scratch = new Uint8Array(64);
  const settled = Promise.resolve();
  // This is twice as fast as `queueMicrotask`, which creates an async resource for each call.
  const queueReaction = (body: () => void): void => void settled.then(body);
  // A `process.nextTick` callback that is scheduled from a microtask runs only after the microtask queue is
  // empty.
  const queueAfterReactions = (body: () => void): void => void settled.then(() => process.nextTick(body));
  return {
    monotonicMs,
    wallMs: () => Date.now(),
    after: (ms, body) => new SystemTimer(ms, body),
    microtask: (body) => runInEmptyContext(queueReaction, body),
    afterReactions: (body) => runInEmptyContext(queueAfterReactions, body),
    macrotask: (body) => runInEmptyContext(queueMacrotask, body),
    random: () => Math.random(),
    randomBytes: (length) => drawRandomBytes(scratch, length),
    loopDelay: () => {
      if (delays !== undefined) return delays.longestDelayMs();
      delays = new LoopDelayMonitor();
      return 0;
    },
    busyMs: () => performance.now() - performance.nodeTiming.idleTime,
    heapMaxBytes,
    onHeapCollected,
    asyncContext: <T>() => new SystemContext<T>(),
    machine: systemMachine(),
    lookupHost: async (host) => (await lookup(host, { all: true })).map(({ address }) => address),
    isDevelopment: ['development', 'test'].includes(process.env['NODE_ENV'] ?? ''),
    threads: systemThreads,
  };
}

// Node.js timers use whole milliseconds and a clock that is read once per turn, so they may fire up to 1 ms
// early. `Runtime.after` must never fire early, so such a timer sleeps again.
class SystemTimer implements Timer {
  readonly #dueMs: number;
  readonly #callback: () => void;
  #handle: NodeJS.Timeout | undefined;

  constructor(ms: number, body: () => void) {
    this.#dueMs = performance.now() + ms;
    this.#callback = body;
    this.#armTimeout(ms);
  }

  cancel(): void {
    clearTimeout(this.#handle);
    this.#handle = undefined;
  }

  #armTimeout(ms: number): void {
    this.#handle = runInEmptyContext(
      (delayMs) => setTimeout(() => this.#onTimeout(), delayMs),
      Math.min(Math.max(0, Math.ceil(ms)), nodeTimerMaxMs),
    );
  }

  #onTimeout(): void {
    const remainingMs = this.#dueMs - performance.now();
    if (remainingMs > 0) this.#armTimeout(remainingMs);
    else this.#callback();
  }
}

/**
 * Identifies this machine's current boot and the process's network namespace, both of which Linux exposes. A
 * restarted node compares them with those of its previous process. Only if they are equal does a free port prove that
 * the previous process has exited.
 */
function systemMachine(): string | undefined {
  try {
    const boot = readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim();
    return `${boot} ${readlinkSync('/proc/self/ns/net')}`;
  } catch {
    return undefined;
  }
}
