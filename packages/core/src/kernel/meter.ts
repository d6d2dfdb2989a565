// Measures the duration of handlers and asks. Reading the clock costs more than a message, so only one in 64
// messages of each name is timed. Failed asks are rare, so all of them are timed.

import type { Method } from '../contract/method.ts';
import type { Histogram, Metrics } from '../runtime/metrics.ts';
import type { Runtime } from '../runtime/runtime.ts';
import type { MessageCounts } from './counts.ts';
import { SampledDurations, RecentDurations, eventsPerSample } from './durations.ts';

/**
 * The maximum number of tracked ask methods. It is needed because an application can create protocols without
 * limit.
 */
const trackedMethodsMax = 10_000;

/** An ask that has finished. */
interface FinishedAsk {
  readonly method: Method;
  readonly deadlineMs: number;
  readonly timeoutMs: number;
}

/** The statistics of the successful asks of one method. */
interface AskStats {
  count: number;
  /** The value of `count` at which the next ask is timed. */
  nextTimedAt: number;
  readonly durations: SampledDurations;
}

export class DurationMeter {
  readonly #runtime: Pick<Runtime, 'monotonicMs'>;
  readonly #handlerDurationHistogram: Histogram;
  readonly #askDurationHistogram: Histogram;
  readonly #handlerDurations = new Map<MessageCounts, SampledDurations>();
  readonly #askStats = new Map<Method, AskStats>();
  readonly #recentDurationsByProtocol = new Map<string, RecentDurations>();
  readonly #onHandlerTimed: (nowMs: number) => void;

  constructor(
    metrics: Metrics,
    runtime: Pick<Runtime, 'monotonicMs'>,
    onHandlerTimed: (nowMs: number) => void,
  ) {
    this.#onHandlerTimed = onHandlerTimed;
    this.#runtime = runtime;
    this.#handlerDurationHistogram = metrics.histogram(
      'actor_handler_duration_seconds',
      'Duration of handlers, including the time that they spend awaiting.',
    );
    this.#askDurationHistogram = metrics.histogram(
      'actor_ask_duration_seconds',
      'Time from an ask on this node until its reply (code "ok") or its error.',
    );
  }

  /** Starts timing a sampled handler. Returns the function to call when the handler finishes. */
  startTiming(counts: MessageCounts): () => void {
    counts.nextSampleAtOkCount = counts.ok + eventsPerSample;
    const startMs = this.#runtime.monotonicMs();
    return () => this.#recordHandler(counts, startMs);
  }

  #recordHandler(counts: MessageCounts, startMs: number): void {
    const { protocol } = counts;
    const nowMs = this.#runtime.monotonicMs();
    let durations = this.#handlerDurations.get(counts);
    if (durations === undefined) this.#handlerDurations.set(counts, (durations = new SampledDurations()));
    durations.add(nowMs - startMs, counts.handled);
    let recent = this.#recentDurationsByProtocol.get(protocol);
    if (recent === undefined) this.#recentDurationsByProtocol.set(protocol, (recent = new RecentDurations()));
    recent.add(nowMs - startMs, nowMs);
    this.#onHandlerTimed(nowMs);
  }

  recordAskSuccess(ask: FinishedAsk): void {
    const stats = this.#askStats.get(ask.method) ?? this.#createAskStats(ask.method);
    if (stats.count >= stats.nextTimedAt) {
      stats.nextTimedAt = stats.count + eventsPerSample;
      stats.durations.add(this.#elapsedMs(ask), stats.count);
    }
    stats.count += 1;
  }

  #createAskStats(method: Method): AskStats {
    const stats = { count: 0, nextTimedAt: 0, durations: new SampledDurations() };
    if (this.#askStats.size < trackedMethodsMax) this.#askStats.set(method, stats);
    return stats;
  }

  /** Records the duration of an ask that failed. */
  recordAskFailure(ask: FinishedAsk, code: string): void {
    const { protocol, name: message } = ask.method;
    this.#askDurationHistogram.record(this.#elapsedMs(ask) / 1_000, { protocol, message, code });
  }

  /**
   * Writes the collected durations to the histograms. It also restarts the sampling, so that the next message
   * of each type is timed.
   */
  report(): void {
    for (const [counts, durations] of this.#handlerDurations) {
      const { protocol, name: message, handled, ok } = counts;
      durations.recordTo(this.#handlerDurationHistogram, { protocol, message }, handled);
      counts.nextSampleAtOkCount = ok;
    }
    for (const [{ protocol, name: message }, stats] of this.#askStats) {
      stats.durations.recordTo(this.#askDurationHistogram, { protocol, message, code: 'ok' }, stats.count);
      stats.nextTimedAt = stats.count;
    }
  }

  /** Returns the 99th percentile of a protocol's handler durations over the last five minutes. */
  p99Ms(protocol: string): number | undefined {
    return this.#recentDurationsByProtocol.get(protocol)?.p99Ms(this.#runtime.monotonicMs());
  }

  #elapsedMs({ deadlineMs, timeoutMs }: FinishedAsk): number {
    return this.#runtime.monotonicMs() - (deadlineMs - timeoutMs);
  }
}
