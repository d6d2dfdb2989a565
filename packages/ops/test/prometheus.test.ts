import { describe, expect, test } from 'vitest';
import { prometheus } from '../src/index.ts';

describe('prometheus()', () => {
  test('renders counters, gauges and histograms in the Prometheus text format', () => {
    const metrics = prometheus({ labels: { region: 'eu' }, bucketsSeconds: [0.1, 1] });
    metrics.counter('a_total', 'Things.').add(2, { kind: 'x' });
    metrics.counter('a_total').add(1, { kind: 'x' });
    metrics.gauge('b').set(-1.5);
    const histogram = metrics.histogram('c_seconds');
    for (const value of [0.1, 0.5, 30]) histogram.record(value);
    expect(metrics.text()).toBe(
      [
        '# HELP a_total Things.',
        '# TYPE a_total counter',
        'a_total{region="eu",kind="x"} 3',
        '# TYPE b gauge',
        'b{region="eu"} -1.5',
        '# TYPE c_seconds histogram',
        'c_seconds_bucket{region="eu",le="0.1"} 1',
        'c_seconds_bucket{region="eu",le="1"} 2',
        'c_seconds_bucket{region="eu",le="+Inf"} 3',
        'c_seconds_sum{region="eu"} 30.6',
        'c_seconds_count{region="eu"} 3',
        '',
      ].join('\n'),
    );
  });

  test('escapes quotes, backslashes and newlines in a label value', () => {
    const metrics = prometheus();
    metrics.gauge('a').set(1, { text: 'say "hi"\\\n}' });
    expect(metrics.text()).toContain(String.raw`a{text="say \"hi\"\\\n}"} 1`);
  });

  test('rewrites label names that are invalid, reserved or duplicated', () => {
    const metrics = prometheus({ labels: { region: 'eu' } });
    const counter = metrics.counter('a_total');
    counter.add(1, { '2xx': '1', 'a-b': '2', 'a.b': '3', '': '4', __name__: '5', 'regi on': '6' });
    expect(metrics.text()).toContain(
      'a_total{region="eu",_2xx="1",a_b="2",a_b_="3",_="4",_name__="5",regi_on="6"} 1\n',
    );
    metrics.histogram('b').record(1, { le: 'x' });
    expect(metrics.text()).toContain('b_bucket{region="eu",le_="x",le="1"} 1\n');
  });

  test('label sets that are equal after normalization share one series', () => {
    const metrics = prometheus({ seriesMax: 2 });
    const counter = metrics.counter('a_total');
    const labelVariants: object[] = [
      { a: '1', 'b-c': '2' },
      { 'b-c': '2', a: '1' },
      { a: 1, b_c: 2 },
      { a: '1', 'b c': '2' },
    ];
    for (const labels of labelVariants) counter.add(1, labels as Record<string, string>);
    expect(metrics.text()).toContain('a_total{a="1",b_c="2"} 4\n');
    expect(metrics.text()).not.toContain('dropped_total{');
  });

  test('a histogram whose name ends in _ms gets its buckets in milliseconds', () => {
    const metrics = prometheus({ bucketsSeconds: [0.002] });
    metrics.histogram('a_ms').record(1);
    expect(metrics.text()).toContain('a_ms_bucket{le="2"} 1');
  });

  test('recordMany() counts a value the given number of times', () => {
    const metrics = prometheus({ bucketsSeconds: [1] });
    metrics.histogram('a_seconds').recordMany?.(0.5, 64);
    expect(metrics.text()).toContain('a_seconds_bucket{le="1"} 64');
    expect(metrics.text()).toContain('a_seconds_sum 32\na_seconds_count 64');
  });

  test('values beyond seriesMax are dropped and counted in actor_metrics_dropped_total', () => {
    const metrics = prometheus({ seriesMax: 2 });
    const counter = metrics.counter('a_total');
    for (const id of ['1', '2', '3', '4', '1']) counter.add(1, { id });
    expect(metrics.text()).toContain('a_total{id="1"} 2\na_total{id="2"} 1\n');
    expect(metrics.text()).not.toContain('id="3"');
    expect(metrics.text()).toContain('actor_metrics_dropped_total{metric="a_total"} 2');
  });

  test('dropped values are counted for more metrics than seriesMax', () => {
    const metrics = prometheus({ seriesMax: 1 });
    for (const name of ['a_total', 'b_total'])
      for (const id of ['1', '2']) metrics.counter(name).add(1, { id });
    expect(metrics.text()).toContain('actor_metrics_dropped_total{metric="b_total"} 1');
  });

  test('a beforeRead callback runs on every read until it is removed', () => {
    const metrics = prometheus();
    const gauge = metrics.gauge('a');
    let value = 0;
    const unsubscribe = metrics.beforeRead(() => gauge.set((value += 1)));
    expect(metrics.text()).toContain('a 1');
    expect(metrics.text()).toContain('a 2');
    unsubscribe();
    expect(metrics.text()).toContain('a 2');
  });

  test.each([
    ['an invalid label name', { labels: { 'a-b': '' } }],
    ['the reserved label "le"', { labels: { le: '' } }],
    ['buckets in descending order', { bucketsSeconds: [1, 0.5] }],
    ['no buckets', { bucketsSeconds: [] }],
    ['a seriesMax of 0', { seriesMax: 0 }],
  ])('prometheus() throws ACTOR_CONFIG_INVALID for %s', (_, options) => {
    expect(() => prometheus(options)).toThrow(expect.objectContaining({ code: 'ACTOR_CONFIG_INVALID' }));
  });

  test('registering one metric name with two types throws', () => {
    const metrics = prometheus();
    metrics.counter('a');
    expect(() => metrics.gauge('a')).toThrow("a is already registered as a counter, so it can't be a gauge");
  });
});
