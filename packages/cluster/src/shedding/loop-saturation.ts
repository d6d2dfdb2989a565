// Tells whether the event loop has had time to spare lately. It needs no timer, because asks make it take its samples.

import type { Runtime } from '@actor/core';

const sampleMs = 1_000;
const saturatedFraction = 0.75;

export class LoopSaturation {
  isSaturated = false;
  readonly #runtime: Runtime;
  #sampledAtMs = -Infinity;
  #busyMs = 0;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  sample(nowMs: number): void {
    const elapsedMs = nowMs - this.#sampledAtMs;
    if (elapsedMs < sampleMs) return;
    const busyMs = this.#runtime.busyMs?.() ?? 0;
    this.isSaturated = busyMs - this.#busyMs > elapsedMs * saturatedFraction;
    this.#busyMs = busyMs;
    this.#sampledAtMs = nowMs;
  }
}
