// Detects long-running handlers. Instead of timing each message, it samples the running handlers
// periodically, and measures a handler's duration from the first sample in which it appeared.

import type { ActorSystem, Logger, Running, Runtime, Timer } from '@actor/core';
import { aboutEntity } from '@actor/core/internal';
import { TrendRecorder } from './trend.ts';

/** A handler that has been running for several seconds. */
export interface LongRun {
  /** The address of the actor. */
  readonly actor: string;
  /** The name of the message being handled. Undefined for a hook such as `onStart`, and for a timer callback. */
  readonly message: string | undefined;
  /** A lower bound for the time that the handler has been running, in milliseconds. */
  readonly forMs: number;
}

interface TrackedRun {
  readonly runId: number;
  readonly sinceMs: number;
  isReported: boolean;
}

export interface LongRunMonitorOptions {
  readonly system: Pick<ActorSystem, 'running' | 'inspect'>;
  readonly runtime: Runtime;
  readonly logger: Logger;
}

const sampleIntervalMs = 2_000;
/**
 * How long a handler may run before a warning is logged. An ask with the default timeout has already failed
 * by then.
 */
const warnAfterMs = 10_000;
/**
 * The maximum number of warnings to log in one sample. Further long-running handlers are logged in later
 * samples.
 */
const warningsPerSampleMax = 10;
const listedRunsMax = 100;

export class LongRunMonitor {
  /** The message statistics of the last five minutes, which are sampled by the same timer. */
  readonly trend: TrendRecorder;
  readonly #options: LongRunMonitorOptions;
  #trackedRuns: ReadonlyMap<string, TrackedRun> = new Map();
  #timer: Timer | undefined;

  constructor(options: LongRunMonitorOptions) {
    this.#options = options;
    this.trend = new TrendRecorder(options.system, sampleIntervalMs);
  }

  start(): void {
    this.#timer ??= this.#options.runtime.after(sampleIntervalMs, () => {
      this.#timer = undefined;
      this.#sample();
      this.trend.sample();
      this.start();
    });
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  /** Returns the handlers that were already running at the last sample, the longest-running first. */
  list(): readonly LongRun[] {
    const { system, runtime } = this.#options;
    const nowMs = runtime.monotonicMs();
    const runs = system.running().flatMap((running) => {
      const tracked = this.#findTrackedRun(running);
      return tracked === undefined ? [] : [toLongRun(running, nowMs - tracked.sinceMs)];
    });
    return runs.sort((a, b) => b.forMs - a.forMs).slice(0, listedRunsMax);
  }

  #sample(): void {
    const { system, runtime, logger } = this.#options;
    const nowMs = runtime.monotonicMs();
    const tracked = new Map<string, TrackedRun>();
    let warnings = 0;
    for (const running of system.running()) {
      const run = this.#findTrackedRun(running) ?? {
        runId: running.runId,
        sinceMs: nowMs,
        isReported: false,
      };
      tracked.set(running.address, run);
      if (run.isReported || nowMs - run.sinceMs < warnAfterMs || warnings >= warningsPerSampleMax) continue;
      run.isReported = true;
      warnings += 1;
      logger.warn(
        { ...toLongRun(running, nowMs - run.sinceMs), ...aboutEntity(running.address) },
        'a handler has been running for a long time and is blocking the mailbox of its actor',
      );
    }
    this.#trackedRuns = tracked;
  }

  #findTrackedRun({ address, runId }: Running): TrackedRun | undefined {
    const tracked = this.#trackedRuns.get(address);
    return tracked?.runId === runId ? tracked : undefined;
  }
}

const toLongRun = ({ address, message }: Running, forMs: number): LongRun => ({
  actor: address,
  message,
  forMs: Math.round(forMs),
});
