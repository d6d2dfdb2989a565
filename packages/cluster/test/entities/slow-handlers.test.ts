// These tests use the real event loop, with a clock that a slow handler advances instead of computing.

import { ClusterManager } from '@actor/cluster';
import {
  actor,
  ask,
  collection,
  durable,
  live,
  memoryStateStore,
  protocol,
  silentLogger,
  systemRuntime,
  view,
} from '@actor/core';
import { memory } from '@actor/transport-memory';
import { describe, expect, onTestFinished, test } from 'vitest';

const Echo = protocol('echo', { echo: ask() });
const messages = {
  quick: ask(),
  sync: ask(),
  afterAwait: ask(),
  afterAsk: ask(),
  afterStore: ask(),
  page: view<number, number>(),
};
const notes = collection<string>('notes');

async function start(kind: 'durable' | 'hosted' | 'local', actorCount: number) {
  const slow = { total: 0, inThisTurn: 0, mostInOneTurn: 0 };
  const compute = (): void => {
    if (slow.inThisTurn === 0) setImmediate(() => (slow.inThisTurn = 0));
    slow.total += 1;
    slow.mostInOneTurn = Math.max(slow.mostInOneTurn, (slow.inThisTurn += 1));
  };
  const runtime = { ...systemRuntime(), monotonicMs: () => 3 * slow.total };
  const cluster = new ClusterManager({
    clusterName: 'test',
    nodeName: 'a',
    transport: memory(),
    logger: silentLogger,
    runtime,
    askTimeoutMs: 60_000,
  });
  onTestFinished(() => cluster.stop());
  const echo = cluster.system.spawn(actor(Echo, { on: { echo() {} } }));
  const computeAfter = async (promise: unknown): Promise<void> => {
    await promise;
    compute();
  };
  const on = {
    quick() {},
    sync: compute,
    afterAwait: async () => computeAfter(undefined),
    afterAsk: async () => computeAfter(echo.ask.echo()),
  };
  const shared = { state: () => ({}), views: { page: () => (compute(), 0) } };
  const plain = actor(protocol('plain', messages), {
    ...shared,
    on: { ...on, afterStore: on.afterAwait },
  });
  const transactional = durable(protocol('transactional', messages), {
    ...shared,
    on: { ...on, afterStore: async (ctx) => computeAfter(ctx.collection(notes).get('a')) },
  });
  const options = { store: memoryStateStore(), stateLoss: 'accepted', shards: 1 } as const;
  const entities =
    kind === 'durable' ? cluster.entities(transactional, options) : cluster.entities(plain, { shards: 1 });
  await cluster.start();
  const refs = Array.from({ length: actorCount }, (_, at) =>
    kind === 'local' ? cluster.system.spawn(plain) : entities.get(`e${at}`),
  );
  return { slow, targets: Array.from({ length: 40 / actorCount }, () => refs).flat() };
}

describe.each(['durable', 'hosted', 'local'] as const)('%s actors', (kind) => {
  test.each([1, 40])(
    'timers and I/O run between the slow handlers and views of %d of them',
    async (actorCount) => {
      const { slow, targets } = await start(kind, actorCount);
      for (const name of ['sync', 'afterAwait', 'afterAsk', 'afterStore', 'page'] as const) {
        await Promise.all(targets.map((ref) => ref.ask.quick()));
        await new Promise((resolve) => setImmediate(resolve));
        await Promise.all(
          targets.map((ref, at) => (name === 'page' ? live(ref).page(at).get() : ref.ask[name]())),
        );
        expect.soft(slow.mostInOneTurn, name).toBeLessThanOrEqual(name === 'sync' ? 1 : 3);
        slow.mostInOneTurn = 0;
      }
      expect(slow.total).toBeGreaterThanOrEqual(200);
    },
  );
});

test('a long run of quick asks lets no burst of slow handlers block the node', async () => {
  const { slow, targets } = await start('durable', 40);
  for (const quickCount of [500, 521, 542]) {
    for (let at = 0; at < quickCount; at += 1) {
      await targets[at % targets.length]?.ask.quick();
      await new Promise((resolve) => setImmediate(resolve));
    }
    await Promise.all(targets.map((ref) => ref.ask.sync()));
  }
  expect(slow).toMatchObject({ total: 120, mostInOneTurn: 1 });
});
