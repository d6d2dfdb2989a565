// Tests of a node that restarts after a crash, while the shard table still lists its previous process.
import { actor, ask, protocol } from '@actor/core';
import { type TransportFactory } from '@actor/core/plugin';
import type { SimulatedRuntime } from '@actor/core/testkit';
import { memory } from '@actor/transport-memory';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { World } from '../world.ts';

let world: World;
beforeEach(() => (world = new World()));
afterEach(() => world.stop());

const leaseMs = 20_000;
const Clerk = protocol('clerk', { greet: ask<void, string>() });
const clerk = actor(Clerk, { on: { greet: () => 'hello' } });

/** A transport whose ports are machine-wide. It can't tell whether a port other than its own is free. */
const machineTransport: TransportFactory = (context) =>
  Object.assign(world.network.wrap(memory({ fabric: world.fabric }))(context), { isFree: async () => false });

function configOf(machine: string | undefined, port = 1, transport = machineTransport) {
  const config = { ...world.withRaft('a'), leaseMs, bootstrapExpect: 1, joinAddresses: [], port, transport };
  Object.assign(config.runtime as SimulatedRuntime, { machine });
  return config;
}

/**
 * Starts node `a`. Returns the time until it was ready, the time until an entity then replied, and the
 * reasons that `health()` gave meanwhile.
 */
async function startAndMeasure(machine: string | undefined, port = 1, clockMs = 0) {
  const config = configOf(machine, port);
  (config.runtime as SimulatedRuntime).jump(clockMs);
  const sinceMs = world.simulation.nowMs;
  const node = await world.start('a', config);
  const clerks = node.entities(clerk, { shards: 8 });
  const reasons = new Set<string>();
  const isReady = (): boolean => {
    const { ready, reasons: currentReasons } = node.health();
    for (const reason of currentReasons) reasons.add(reason);
    return ready && node.leader() !== undefined;
  };
  await world.simulation.runUntil(isReady, { withinMs: 60_000 });
  const readyMs = world.simulation.nowMs;
  expect(await world.simulation.settle(clerks.get('7').ask.greet(undefined, { timeoutMs: 60_000 }))).toBe(
    'hello',
  );
  return {
    tookMs: readyMs - sinceMs,
    answeredMs: world.simulation.nowMs - readyMs,
    reasons: [...reasons].join(),
  };
}

test('a node that restarts on the same machine and port serves its entities within seconds', async () => {
  await startAndMeasure('m1');
  world.crash('a');
  const { tookMs, answeredMs } = await startAndMeasure('m1');
  expect(tookMs).toBeLessThan(4_000);
  expect(answeredMs).toBeLessThan(100);
});

test.each([
  ['on another machine', 'm2', 1],
  ['on an unidentified machine', undefined, 1],
  ['on another port and can’t probe the old one', 'm1', 2],
])(
  'a node that restarts %s waits for its previous lease to expire, and reports that',
  async (_, machine, port) => {
    await startAndMeasure('m1');
    world.crash('a');
    const { tookMs, answeredMs, reasons } = await startAndMeasure(machine, port);
    expect(tookMs).toBeGreaterThan(leaseMs);
    expect(answeredMs).toBeLessThan(100);
    expect(reasons).toContain('until its lease expires');
  },
);

test.each([
  ['on the same machine', 'm1', 4_000],
  ['on another machine', 'm2', 2 * leaseMs],
])(
  'after a restart %s with the clock set back, a node reports ready only when its entities can reply',
  async (_, machine, withinMs) => {
    await startAndMeasure('m1');
    world.crash('a');
    const { tookMs, answeredMs } = await startAndMeasure(machine, 1, -3_600_000);
    expect(tookMs).toBeLessThan(withinMs);
    expect(answeredMs).toBeLessThan(1_000);
  },
);

test('a restarted node without entities becomes ready, even if its previous process held locks and entities', async () => {
  await startAndMeasure('m1');
  await world.simulation.settle(world.node('a').lock('key'));
  world.crash('a');
  const node = await world.start('a', configOf('m1'));
  await world.simulation.runUntil(() => node.health().ready && node.leader() !== undefined, {
    withinMs: 4_000,
  });
});

test('with the in-memory transport, a restarted node waits for its previous lease to expire', async () => {
  const first = await world.start('a', configOf('m1', 1, memory()));
  await world.simulation.settle(first.lock('key'));
  world.crash('a');
  const sinceMs = world.simulation.nowMs;
  const node = await world.start('a', configOf('m1', 1, memory()));
  await world.simulation.settle(node.lock('key', { timeoutMs: 60_000 }));
  expect(world.simulation.nowMs - sinceMs).toBeGreaterThan(leaseMs);
});

test('a restart with a shorter lease and the clock set back waits for the lease of its previous process', async () => {
  await startAndMeasure('m1');
  world.crash('a');
  const config = { ...configOf('m2'), leaseMs: leaseMs / 10 };
  (config.runtime as SimulatedRuntime).jump(-world.simulation.nowMs - 1_000);
  const node = await world.start('a', config);
  const clerks = node.entities(clerk, { shards: 8 });
  await world.simulation.advance(1.5 * leaseMs);
  expect(node.status()).toBe('running');
  expect(await world.simulation.settle(clerks.get('7').ask.greet())).toBe('hello');
});
