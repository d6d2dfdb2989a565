import { Simulation } from '@actor/core/testkit';
import { expect, test } from 'vitest';
import { NodeChannel } from '../../src/clustering/remoting/node-channel.ts';
import {
  computeShardLoads,
  loadReportProtocol,
  shortenedReports,
} from '../../src/clustering/load/load-report.ts';
import { NodeLoad } from '../../src/clustering/load/node-load.ts';
import { ShardWorkMeter } from '../../src/clustering/load/shard-work.ts';
import { fakeChannel } from '../fake-channel.ts';

function measureTurns(count: number, msOf: (turn: number) => number): { timedMs: number; readings: number } {
  let [busyMs, readings] = [0, 0];
  const read = (): number => ((readings += 1), busyMs);
  const work = new ShardWorkMeter({ type: 'cart', shard: 0, busyMs: read, onFirstMessage: () => {} });
  for (let turn = 0; turn < count; turn += 1) {
    work.begin();
    busyMs += msOf(turn);
    work.end(1, false);
  }
  return { timedMs: work.takeWorkDone().timedMs, readings };
}

test('the work meter times every long run of a mailbox, but only a sample of the short ones', () => {
  expect(measureTurns(100, () => 2)).toEqual({ timedMs: 200, readings: 200 });
  const { timedMs, readings } = measureTurns(100_000, (turn) => (turn % 2 === 0 ? 0.000_2 : 0.000_6));
  expect(timedMs / 40).toBeCloseTo(1, 0.7);
  expect(readings).toBeLessThan(4_000);
});

test('a node’s unmeasured busy time is divided among its shards, up to a limit for each shard', () => {
  const done = { type: 'cart', messages: 10, timedMs: 10 };
  const loads = (...untimed: number[]): number[] =>
    computeShardLoads(
      untimed.map((untimedMaxMs, shard) => ({ ...done, shard, untimedMaxMs })),
      500,
      1_000,
    ).map(([, , load]) => load);
  expect(loads(1, 1)).toEqual([0.011, 0.011]);
  expect(loads(950, 10)).toEqual([0.485, 0.015]);
});

test('work that a handler does after an await counts towards the load of its shard', async () => {
  const simulation = new Simulation();
  const runtime = simulation.runtime('a');
  const load = NodeLoad.start(runtime, { minLoad: 0.25, intervalMs: 1_000 });
  const meter = load?.meter('cart', 7);
  for (let message = 0; message < 30; message += 1) {
    meter?.begin();
    meter?.end(1, true);
    runtime.work(10);
  }
  await simulation.advance(1_000);
  expect(load?.loadOfType('cart')).toEqual({ load: 0.3, busiest: [{ shard: 7, load: 0.3 }] });
});

test('a busy start without entities does not count towards the intervals that make a node recently busy', async () => {
  const simulation = new Simulation();
  const runtime = simulation.runtime('a');
  const load = NodeLoad.start(runtime, { minLoad: 0.25, intervalMs: 1_000 });
  const meter = load?.meter('cart', 7);
  const busyTypes = [];
  for (const messages of [0, 0, 0, 1, 1, 1]) {
    meter?.begin();
    runtime.work(500);
    meter?.end(messages, false);
    await simulation.advance(1_000);
    busyTypes.push(load?.lastMeasurement.busyKinds);
  }
  expect(busyTypes).toEqual([[], [], [], [], [], ['cart']]);
});

test('an oversized load report drops its lightest shards, and a corrupt one is rejected', () => {
  const shards = Array.from({ length: 100 }, (_, shard) => ['cart', shard, 0.001, 1] as const);
  const report = { host: 1, number: 1, sinceMs: 5, load: 0.5, busyKinds: [], shards };
  const { context, sent } = fakeChannel(loadReportProtocol, 700);
  new NodeChannel(context, loadReportProtocol).sendFirstThatFits('leader', shortenedReports(report));
  expect(sent.map(({ message }) => message)).toEqual([{ ...report, shards: shards.slice(0, 25) }]);
  for (const change of [{ load: 2 }, { host: 'a' }, { shards: [null] }, { shards: 3 }, { busyKinds: 1 }])
    for (const form of ['current', 'previous'] as const) {
      const frame = loadReportProtocol.encode({ ...report, ...change } as never, form);
      expect(() => loadReportProtocol.decode(frame, 'a')).toThrow('malformed');
    }
  expect(() => loadReportProtocol.decode(Buffer.from('null'), 'a')).toThrow('malformed');
});

test('a node stops counting as busy once its load has stayed below minLoad for a while', async () => {
  const simulation = new Simulation();
  const runtime = simulation.runtime('a');
  const load = NodeLoad.start(runtime, { minLoad: 0.25, intervalMs: 1_000 });
  const busyKindsAfter = async (intervals: number, workMs: number): Promise<unknown> => {
    for (let interval = 0; interval < intervals; interval += 1) {
      load?.meter('cart', 7).end(1, false);
      runtime.work(workMs);
      await simulation.advance(1_000);
    }
    return load?.lastMeasurement.busyKinds;
  };
  expect(await busyKindsAfter(4, 600)).toEqual(['cart']);
  expect(await busyKindsAfter(110, 200)).toEqual(['cart']);
  expect(await busyKindsAfter(20, 200)).toEqual([]);
});

test('a node whose busy time is NaN, as under fake timers, reports zero load', async () => {
  const simulation = new Simulation();
  const runtime = Object.assign(simulation.runtime('a'), { busyMs: () => Number.NaN });
  const load = NodeLoad.start(runtime, { minLoad: 0.25, intervalMs: 1_000 });
  load?.meter('cart', 7).begin();
  load?.meter('cart', 7).end(1, false);
  await simulation.advance(1_000);
  expect([load?.load, load?.lastMeasurement]).toMatchObject([0, { number: 1, load: 0, shards: [] }]);
});
