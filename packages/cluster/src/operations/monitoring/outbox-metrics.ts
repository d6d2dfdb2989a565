// The gauges for outbox messages. A metric series can't be removed, so one that is no longer reported is set to 0.

import type { Gauge, Labels, Metrics } from '@actor/core';
import type { OutboxInspection } from '../../entity-engine/outbox/outbox-inspection.ts';
import { parseSource } from '../../entity-engine/outbox/queue-source.ts';

/** The limit on the values of the `entities` label. A message that is inserted with SQL can name any entity type. */
const entityTypesMax = 100;
const otherEntityTypesLabel = '$other';

interface BacklogSeries {
  readonly labels: Labels;
  count: number;
  oldestSeconds: number;
}

export class OutboxGauges {
  readonly #messageCountGauge: Gauge;
  readonly #oldestMessageAgeGauge: Gauge;
  readonly #deadLetterCountGauge: Gauge;
  readonly #entityTypes = new Set<string>();
  readonly #backlogs = new Map<string, BacklogSeries>();
  readonly #deadLettersByStore = new Map<string, number>();

  constructor(metrics: Metrics) {
    this.#messageCountGauge = metrics.gauge(
      'actor_outbox_messages',
      'Number of outbox messages that wait for an entity type, in the part of a store that this node scans.',
    );
    this.#oldestMessageAgeGauge = metrics.gauge(
      'actor_outbox_oldest_seconds',
      'Age of the oldest outbox message that waits for an entity type.',
    );
    this.#deadLetterCountGauge = metrics.gauge(
      'actor_outbox_dead_letters',
      'Number of outbox messages that have failed and will not be retried.',
    );
  }

  set(queues: readonly OutboxInspection[], wallMs: number): void {
    for (const series of this.#backlogs.values()) [series.count, series.oldestSeconds] = [0, 0];
    for (const store of this.#deadLettersByStore.keys()) this.#deadLettersByStore.set(store, 0);
    for (const { store: source, backlogs, deadLetters } of queues) {
      const { type: store } = parseSource(source);
      this.#deadLettersByStore.set(store, deadLetters);
      // An empty store reports zeros too, so that a dashboard can tell it from a node that reports nothing.
      this.#seriesOf(store, store);
      for (const { kind, count, oldestSentMs } of backlogs) {
        const series = this.#seriesOf(store, kind);
        series.count += count;
        series.oldestSeconds = Math.max(series.oldestSeconds, (wallMs - oldestSentMs) / 1_000);
      }
    }
    for (const { labels, count, oldestSeconds } of this.#backlogs.values()) {
      this.#messageCountGauge.set(count, labels);
      this.#oldestMessageAgeGauge.set(oldestSeconds, labels);
    }
    for (const [store, count] of this.#deadLettersByStore) this.#deadLetterCountGauge.set(count, { store });
  }

  #seriesOf(store: string, type: string): BacklogSeries {
    if (this.#entityTypes.size < entityTypesMax) this.#entityTypes.add(type);
    const entities = this.#entityTypes.has(type) ? type : otherEntityTypesLabel;
    const key = `${store}/${entities}`;
    const series = this.#backlogs.get(key) ?? { labels: { entities, store }, count: 0, oldestSeconds: 0 };
    this.#backlogs.set(key, series);
    return series;
  }
}
