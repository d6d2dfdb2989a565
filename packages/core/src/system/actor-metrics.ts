// Reports the actor metrics of one system. Events are counted in plain numbers, which are copied to the
// instruments when the metrics are read.

import { outcomes } from '../kernel/counts.ts';
import type { Kernel } from '../kernel/kernel.ts';
import type { Counter, Labels, Metrics } from '../runtime/metrics.ts';
import type { MailboxSampler } from './mailboxes.ts';

/** The reporting interval for metrics back ends without `beforeRead`. */
const reportIntervalMs = 1_000;

export interface MetricsReporter {
  /**
   * Reports the metrics if the interval has passed and the back end has no `beforeRead` hook. The reporter
   * has no timer of its own, because a timer would keep the process from exiting.
   */
  reportIfDue(nowMs: number): void;
  close(): void;
}

/** Keeps the metrics up to date until the system stops. The final values remain afterwards. */
export function reportMetrics(metrics: Metrics, kernel: Kernel, mailboxes: MailboxSampler): MetricsReporter {
  const reportCounts = createCounterReporter(metrics, kernel);
  const reportGauges = createGaugeReporter(metrics, kernel, mailboxes);
  const report = (): void => {
    kernel.meter?.report();
    reportCounts();
    reportGauges();
  };
  const stop = metrics.beforeRead?.(report);
  let nextReportMs = stop === undefined ? kernel.runtime.monotonicMs() + reportIntervalMs : Infinity;
  return {
    reportIfDue(nowMs) {
      if (nowMs < nextReportMs) return;
      nextReportMs = nowMs + reportIntervalMs;
      report();
    },
    close() {
      report();
      stop?.();
    },
  };
}

/** Returns a function that updates the cumulative counters. */
function createCounterReporter(metrics: Metrics, { counts, deadLetterCounts }: Kernel): () => void {
  const mirror = (name: string, help: string): MirroredCounter =>
    new MirroredCounter(metrics.counter(name, help));
  const messages = mirror('actor_messages_total', 'Messages whose handler has finished.');
  const failures = mirror('actor_failures_total', 'Actor failures, by supervision decision.');
  const deadLetters = mirror('actor_dead_letters_total', 'Messages that became dead letters, by reason.');
  const viewEvaluations = mirror('actor_view_evaluations_total', 'Computations of the value of a view.');
  return () => {
    for (const { protocol, hasViews, viewEvaluationCount } of counts.protocols())
      if (hasViews) viewEvaluations.reportTotal(viewEvaluationCount, { protocol });
    for (const { protocol, supervisionDecisionCounts, messages: handled } of counts.protocols()) {
      for (const [message, entry] of handled) {
        if (entry.handled === 0) continue;
        for (const outcome of outcomes) {
          // The `failed` series is reported even while it is 0, because a monitoring system needs an earlier
          // sample to see the first failure as an increase.
          if (entry[outcome] > 0 || outcome === 'failed')
            messages.reportTotal(entry[outcome], { protocol, message, outcome });
        }
      }
      for (const [decision, count] of supervisionDecisionCounts)
        failures.reportTotal(count, { protocol, decision });
    }
    for (const [reason, count] of deadLetterCounts) deadLetters.reportTotal(count, { reason });
  };
}

/** Returns a function that updates the gauges. */
function createGaugeReporter(
  metrics: Metrics,
  { counts, runtime }: Kernel,
  mailboxes: MailboxSampler,
): () => void {
  const actors = metrics.gauge('actor_live_actors', 'Actors running on this node.');
  const messages = metrics.gauge('actor_mailbox_messages', 'Messages queued in mailboxes.');
  const oldest = metrics.gauge(
    'actor_mailbox_oldest_seconds',
    'Lower bound for the age of the oldest queued message.',
  );
  const delay = metrics.gauge(
    'actor_event_loop_delay_seconds',
    'Longest event loop stall in about the last ten seconds.',
  );
  const viewStreams = metrics.gauge(
    'actor_view_streams',
    'Open streams of views, from gateways and from watches on nodes.',
  );
  const known = new Set<string>();
  return () => {
    const { waiting } = mailboxes.sample();
    for (const entry of counts.protocols()) {
      const { protocol } = entry;
      if (entry.runningActorCount > 0) known.add(protocol);
      if (!known.has(protocol)) continue;
      const queued = waiting.get(protocol);
      actors.set(entry.runningActorCount, { protocol });
      if (entry.hasViews) viewStreams.set(entry.viewStreamCount, { protocol });
      messages.set(queued?.messages ?? 0, { protocol });
      oldest.set((queued?.oldestMs ?? 0) / 1_000, { protocol });
    }
    delay.set(runtime.loopDelay() / 1_000);
  };
}

/** Mirrors totals that are counted elsewhere into a counter. */
class MirroredCounter {
  readonly #counter: Counter;
  /** The total that the counter already has, for each combination of label values. */
  readonly #reportedTotals = new Map<string, number>();

  constructor(counter: Counter) {
    this.#counter = counter;
  }

  reportTotal(total: number, labels: Labels): void {
    const key = Object.values(labels).join('\n');
    const copied = this.#reportedTotals.get(key);
    if (copied === total) return;
    this.#counter.add(total - (copied ?? 0), labels);
    this.#reportedTotals.set(key, total);
  }
}
