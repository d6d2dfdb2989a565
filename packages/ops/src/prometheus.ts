// Collects a node's metrics and renders them in version 0.0.4 of the Prometheus text format:
// https://prometheus.io/docs/instrumenting/exposition_formats. The number of series per metric is bounded, so
// that a high-cardinality label can't overload the node or Prometheus.

import { ActorError, type Counter, type Gauge, type Histogram, type Labels, type Metrics } from '@actor/core';
import { type OptionRule, optionRules as rules, OptionTable } from '@actor/core/plugin';
import {
  type MetricFamily,
  formatFamily,
  HistogramSeries,
  formatLabels,
  NumberSeries,
} from './metric-family.ts';

/** The options of {@link prometheus}. */
export interface PrometheusOptions {
  /** Labels that are added to every series, such as the region. */
  readonly labels?: Labels | undefined;
  /**
   * The upper bounds of histogram buckets, in seconds and in ascending order. For a metric whose name ends in
   * `_ms`, they are multiplied by 1000.
   * @defaultValue 0.5 ms to 10 s, with three buckets for each power of ten
   */
  readonly bucketsSeconds?: readonly number[] | undefined;
  /**
   * The maximum number of series per metric. Values for additional series are dropped and counted in
   * `actor_metrics_dropped_total`.
   * @defaultValue 1000
   */
  readonly seriesMax?: number | undefined;
}

const defaultBuckets = [0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];
const metricNamePattern = /^[a-zA-Z_:][a-zA-Z0-9_:]*$/;
const labelNamePattern = /^[a-zA-Z_][a-zA-Z0-9_]*$/;

const labels: OptionRule = (value, show) =>
  rules.object(value, show) ??
  Object.keys(value as Labels)
    .filter((name) => !labelNamePattern.test(name) || name === 'le')
    .map((name) => ({ path: `.${name}`, message: 'is not a valid Prometheus label name' }));

const droppedValuesName = 'actor_metrics_dropped_total';

const isAscending = (limits: readonly number[]): boolean =>
  limits.length > 0 &&
  limits.every((limit, index) => typeof limit === 'number' && limit > (limits[index - 1] ?? 0));

const prometheusOptions: OptionTable<PrometheusOptions> = new OptionTable({
  labels: { rule: labels, default: {} },
  bucketsSeconds: {
    rule: rules.that(
      (value) => Array.isArray(value) && isAscending(value as number[]),
      'positive numbers in ascending order',
    ),
    default: defaultBuckets,
  },
  seriesMax: { rule: rules.limit, default: 1_000 },
});

/**
 * Creates a Prometheus metrics registry. Pass it to the `ClusterManager` or `ActorSystem`, which records
 * metrics, and to `admin()`, which serves them.
 *
 * @example
 * const metrics = prometheus({ labels: { region: 'eu' } });
 * const cluster = new ClusterManager({ clusterName: 'shop', nodeName: 'a', transport, metrics });
 * await cluster.open(admin({ metrics }));
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID if the buckets are not in ascending order, or if a label
 * name is invalid.
 */
export function prometheus(options: PrometheusOptions = {}): PrometheusMetrics {
  return new PrometheusMetrics(options);
}

/**
 * A registry of metrics that renders them in the Prometheus text format. Create one with {@link prometheus}.
 *
 * @example
 * const metrics = prometheus();
 * metrics.counter('shop_orders_total', 'Orders placed.').add(1, { country: 'de' });
 * console.log(metrics.text());
 */
export class PrometheusMetrics implements Metrics {
  readonly #families = new Map<string, MetricFamily>();
  readonly #beforeReadCallbacks = new Set<() => void>();
  readonly #labels: Labels;
  readonly #bucketsSeconds: readonly number[];
  readonly #seriesMax: number;
  readonly #droppedValuesCounter: Counter;

  /** Creates a registry. Applications call {@link prometheus} instead. */
  constructor(options: PrometheusOptions = {}) {
    const { labels, bucketsSeconds, seriesMax } = prometheusOptions.read(options);
    this.#labels = labels;
    this.#bucketsSeconds = bucketsSeconds;
    this.#seriesMax = seriesMax;
    this.#droppedValuesCounter = this.counter(
      droppedValuesName,
      'Values dropped because their metric reached its series limit.',
    );
  }

  counter(name: string, help = ''): Counter {
    const family = this.#getOrCreateFamily(name, help, 'counter');
    return {
      add: (amount = 1, labels) => {
        const series = this.#getOrCreateSeries(family, labels);
        if (series instanceof NumberSeries) series.value += amount;
      },
    };
  }

  gauge(name: string, help = ''): Gauge {
    const family = this.#getOrCreateFamily(name, help, 'gauge');
    return {
      set: (value, labels) => {
        const series = this.#getOrCreateSeries(family, labels);
        if (series instanceof NumberSeries) series.value = value;
      },
    };
  }

  histogram(name: string, help = ''): Histogram {
    const family = this.#getOrCreateFamily(name, help, 'histogram');
    const recordMany = (value: number, times: number, labels?: Labels): void => {
      const series = this.#getOrCreateSeries(family, labels);
      if (series instanceof HistogramSeries) series.record(value, times);
    };
    return {
      record: (value, labels) => recordMany(value, 1, labels),
      recordMany,
    };
  }

  beforeRead(update: () => void): () => void {
    const callback = (): void => update();
    this.#beforeReadCallbacks.add(callback);
    return () => this.#beforeReadCallbacks.delete(callback);
  }

  /** Runs the `beforeRead` callbacks, and returns all metrics in the Prometheus text format. */
  text(): string {
    for (const update of this.#beforeReadCallbacks) update();
    return [...this.#families.values()].map(formatFamily).join('');
  }

  #getOrCreateFamily(name: string, help: string, type: MetricFamily['type']): MetricFamily {
    const existing = this.#families.get(name);
    if (existing?.type === type) {
      if (existing.help === '') existing.help = help;
      return existing;
    }
    if (existing !== undefined)
      throw invalidMetricError(name, `is already registered as a ${existing.type}, so it can't be a ${type}`);
    if (!metricNamePattern.test(name))
      throw invalidMetricError(name, 'is not a valid Prometheus metric name');
    const factor = name.endsWith('_ms') ? 1_000 : 1;
    const limits = this.#bucketsSeconds.map((limit) => limit * factor);
    const family: MetricFamily = {
      name,
      help,
      type,
      bucketBounds: limits,
      series: new Map(),
      seriesCache: new Map(),
    };
    this.#families.set(name, family);
    return family;
  }

  #getOrCreateSeries(
    family: MetricFamily,
    labels: Labels | undefined,
  ): NumberSeries | HistogramSeries | undefined {
    const cacheKey = labels === undefined ? '' : JSON.stringify(labels);
    const existing = family.seriesCache.get(cacheKey);
    if (existing !== undefined) return existing;
    const formattedLabels = formatLabels(family.type, { ...this.#labels, ...labels });
    const key = formattedLabels.toSorted().join();
    const series = family.series.get(key) ?? this.#addSeries(family, key, formattedLabels);
    // Limit the size of the lookup cache too. One series can have many cache keys, because callers may pass
    // the same labels in different orders and spellings.
    if (series !== undefined && family.seriesCache.size < this.#seriesMax)
      family.seriesCache.set(cacheKey, series);
    return series;
  }

  #addSeries(
    family: MetricFamily,
    key: string,
    labels: readonly string[],
  ): NumberSeries | HistogramSeries | undefined {
    // The counter of dropped values can't count its own. It has at most one series for each metric.
    if (family.series.size >= this.#seriesMax && family.name !== droppedValuesName) {
      this.#droppedValuesCounter.add(1, { metric: family.name });
      return undefined;
    }
    const created =
      family.type === 'histogram'
        ? new HistogramSeries(labels, family.bucketBounds)
        : new NumberSeries(labels);
    family.series.set(key, created);
    return created;
  }
}

function invalidMetricError(path: string, problem: string): ActorError {
  return new ActorError('ACTOR_CONFIG_INVALID', `${path} ${problem}.`, { details: { path } });
}
