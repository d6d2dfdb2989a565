// Measures the load of one node incarnation, and attributes it to shards. It uses the runtime's busy clock, which advances only while the
// event loop is working.

import type { Runtime, Timer } from '@actor/core';
import type { WorkMeter } from '@actor/core/internal';
import { type Measurement, roundLoad, computeShardLoads } from './load-report.ts';
import { consecutiveMeasurementsMin, type LoadRules, recentlyBusyIntervalCount } from './load-rules.ts';
import { ShardWorkMeter } from './shard-work.ts';
import { type ClockReading, loadBetween, readClocks } from './utilization.ts';

const sampleIntervalMaxMs = 1_000;
/**
 * The weight of the latest sample in the moving average of the load. Without smoothing, load-aware routers
 * would keep shifting their traffic back and forth.
 */
const smoothingFactor = 0.3;

const busiestShardsMax = 3;

export interface TypeLoad {
  readonly load: number;
  readonly busiest: readonly { readonly shard: number; readonly load: number }[];
}

export class NodeLoad {
  /** The number of samples taken so far. */
  sampleCount = 0;
  readonly #runtime: Runtime;
  readonly #rules: LoadRules;
  readonly #onSample: () => void;
  readonly #readBusyClockMs: () => number;
  readonly #meters = new Map<string, Map<number, ShardWorkMeter>>();
  #activeShards: ShardWorkMeter[] = [];
  readonly #onShardActive = (work: ShardWorkMeter): void => void this.#activeShards.push(work);
  #smoothedLoad = 0;
  #lastMeasurement: Pick<Measurement, 'number' | 'load' | 'shards'> = { number: 0, load: 0, shards: [] };
  #lastMeasurementStartMs: number;
  /** The number of consecutive intervals with high load, not counting those in which no entity ran. */
  #highLoadStreak = 0;
  /** The number of further intervals without high load after which the node no longer counts as recently busy. */
  #recentlyBusyIntervalsLeft = 0;
  readonly #busyEntityTypes = new Set<string>();
  #timer: Timer | undefined;

  /**
   * Starts measuring. Returns undefined if the runtime has no busy clock.
   * @param onSample - called after each sample, which is at least once a second
   */
  static start(runtime: Runtime, rules: LoadRules, onSample: () => void = () => {}): NodeLoad | undefined {
    const busyMs = runtime.busyMs?.bind(runtime);
    return busyMs && new NodeLoad(runtime, rules, busyMs, onSample);
  }

  private constructor(runtime: Runtime, rules: LoadRules, busyMs: () => number, onSample: () => void) {
    this.#runtime = runtime;
    this.#rules = rules;
    this.#onSample = onSample;
    this.#readBusyClockMs = busyMs;
    const now = readClocks(this.#runtime);
    this.#lastMeasurementStartMs = now.atMs;
    this.#scheduleSample(now, now, 1);
  }

  /** The smoothed load of the last few seconds. */
  get load(): number {
    return roundLoad(this.#smoothedLoad);
  }

  get measurementCount(): number {
    return this.#lastMeasurement.number;
  }

  /** The measurement of the last complete interval. */
  get lastMeasurement(): Measurement {
    const sinceMs = Math.ceil(this.#runtime.monotonicMs() - this.#lastMeasurementStartMs);
    return {
      ...this.#lastMeasurement,
      sinceMs,
      busyKinds: this.#recentlyBusyIntervalsLeft > 0 ? [...this.#busyEntityTypes] : [],
    };
  }

  /** Returns the load that an entity type caused in the last interval, or undefined if it had no work. */
  loadOfType(name: string): TypeLoad | undefined {
    const shards = this.#lastMeasurement.shards
      .filter(([type]) => type === name)
      .map(([, shard, load]) => ({ shard, load }));
    const sum = shards.reduce((all, { load }) => all + load, 0);
    return sum === 0 ? undefined : { load: roundLoad(sum), busiest: shards.slice(0, busiestShardsMax) };
  }

  /** Returns the meter that records the processing time of a shard. All entities of the shard share it. */
  meter(type: string, shard: number): WorkMeter {
    const meters = this.#meters.get(type) ?? new Map<number, ShardWorkMeter>();
    const meter =
      meters.get(shard) ??
      new ShardWorkMeter({ type, shard, busyMs: this.#readBusyClockMs, onFirstMessage: this.#onShardActive });
    this.#meters.set(type, meters.set(shard, meter));
    return meter;
  }

  /** Makes the node count as not recently busy, so that it gets its share of the shards again. */
  forgetBusyPeriod(): void {
    this.#recentlyBusyIntervalsLeft = 0;
  }

  stop(): void {
    this.#timer?.cancel();
  }

  /**
   * Schedules the next sample.
   * @param sampleNumber - the number of that sample within the interval that started with `first`
   */
  #scheduleSample(first: ClockReading, last: ClockReading, sampleNumber: number): void {
    const count = Math.ceil(this.#rules.intervalMs / sampleIntervalMaxMs);
    this.#timer = this.#runtime.after(this.#rules.intervalMs / count, () => {
      const now = readClocks(this.#runtime);
      this.#smoothedLoad += (loadBetween(last, now) - this.#smoothedLoad) * smoothingFactor;
      if (sampleNumber < count) this.#scheduleSample(first, now, sampleNumber + 1);
      else {
        this.#finishMeasurement(first, now);
        this.#scheduleSample(now, now, 1);
      }
      this.sampleCount += 1;
      this.#onSample();
    });
  }

  #finishMeasurement(from: ClockReading, to: ClockReading): void {
    const done = this.#activeShards.map((work) => work.takeWorkDone());
    this.#activeShards = [];
    const load = loadBetween(from, to);
    const elapsedMs = to.atMs - from.atMs;
    const shards = computeShardLoads(done, load * elapsedMs, elapsedMs);
    this.#lastMeasurement = { number: this.#lastMeasurement.number + 1, load: roundLoad(load), shards };
    this.#lastMeasurementStartMs = from.atMs;
    const isHigh = load >= this.#rules.minLoad;
    if (!isHigh) this.#highLoadStreak = 0;
    else if (done.length > 0) this.#highLoadStreak += 1;
    const staysBusy = this.#recentlyBusyIntervalsLeft > 0 && isHigh;
    this.#recentlyBusyIntervalsLeft =
      this.#highLoadStreak >= consecutiveMeasurementsMin || staysBusy
        ? recentlyBusyIntervalCount
        : Math.max(0, this.#recentlyBusyIntervalsLeft - 1);
    if (this.#highLoadStreak === 0 && this.#recentlyBusyIntervalsLeft === 0) this.#busyEntityTypes.clear();
    else for (const { type } of done) this.#busyEntityTypes.add(type);
  }
}
