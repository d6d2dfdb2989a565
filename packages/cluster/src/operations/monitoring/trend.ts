// Records the message statistics of the last five minutes, so that an operator can see what happened before a
// problem was noticed. As a side effect, each sample gives the mailboxes the current time, which they need to
// estimate the age of their messages.

import type { ActorSystem } from '@actor/core';

/** The message statistics of the last five minutes. Each array has one value for each interval of `stepMs`, the newest first. */
export interface TrendInspection {
  readonly stepMs: number;
  /** The number of messages whose handler finished in each interval. */
  readonly handled: readonly number[];
  /** The number of handled messages whose handler failed. */
  readonly failed: readonly number[];
  /**
   * The highest 99th-percentile handler latency of any protocol at the end of each interval, in milliseconds.
   * Null if no protocol reported one.
   */
  readonly p99Ms: readonly (number | null)[];
}

const samplesPerInterval = 3;
const trendWindowMs = 300_000;

export class TrendRecorder {
  readonly #system: Pick<ActorSystem, 'inspect'>;
  readonly #intervalMs: number;
  readonly #intervalStats: {
    readonly handled: number;
    readonly failed: number;
    readonly p99Ms: number | null;
  }[] = [];
  #previousTotals = { handled: 0, failed: 0 };
  #sampleCount = 0;

  /** @param sampleIntervalMs - the time between two calls of `sample()` */
  constructor(system: Pick<ActorSystem, 'inspect'>, sampleIntervalMs: number) {
    this.#system = system;
    this.#intervalMs = sampleIntervalMs * samplesPerInterval;
  }

  sample(): void {
    if ((this.#sampleCount += 1) % samplesPerInterval !== 0) return;
    const { protocols } = this.#system.inspect();
    const sum = (counter: 'handled' | 'failed'): number =>
      protocols.reduce((total, protocol) => total + protocol[counter], 0);
    const totals = { handled: sum('handled'), failed: sum('failed') };
    const latencies = protocols.flatMap(({ p99Ms }) => p99Ms ?? []);
    this.#intervalStats.unshift({
      handled: Math.max(0, totals.handled - this.#previousTotals.handled),
      failed: Math.max(0, totals.failed - this.#previousTotals.failed),
      p99Ms: latencies.length === 0 ? null : Number(Math.max(...latencies).toPrecision(3)),
    });
    this.#intervalStats.splice(trendWindowMs / this.#intervalMs);
    this.#previousTotals = totals;
  }

  inspect(): TrendInspection {
    const steps = this.#intervalStats;
    return {
      stepMs: this.#intervalMs,
      handled: steps.map(({ handled }) => handled),
      failed: steps.map(({ failed }) => failed),
      p99Ms: steps.map(({ p99Ms }) => p99Ms),
    };
  }
}
