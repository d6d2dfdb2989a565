// Two processes with the same address, such as two containers that both use 127.0.0.1:7000. They
// share the database, but neither can connect to the other.

import { ClusterManager } from '@actor/cluster';
import { actor, ask, type Logger, protocol, silentLogger, type TransportFactory } from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { memory, memoryFabric } from '@actor/transport-memory';
import { expect, test } from 'vitest';
import { SimulatedDatabase } from './simulated-database.ts';

const leaseMs = 1_000;
const till = actor(protocol('till', { ping: ask<void, string>() }), { on: { ping: () => 'pong' } });
const drawer = actor(protocol('drawer', { open: ask() }), { on: { open() {} } });

interface ProcessOptions {
  readonly clockAheadMs?: number | undefined;
  readonly nodeName?: string | undefined;
  readonly leaseMs?: number | undefined;
  /** How long the process's registrations take to reach the database. They arrive even if it has died by then. */
  readonly registrationDelayMs?: number | undefined;
}

/** Creates a transport on a network of its own. Like TCP it can probe ports, so the node registers a process id. */
const isolatedTransport = (): TransportFactory => (context) =>
  Object.assign(memory({ fabric: memoryFabric() })(context), { isFree: async () => false });

function createWorld() {
  const simulation = new Simulation();
  const database = new SimulatedDatabase();
  database.begin(simulation);
  const warnings: string[] = [];
  const warn = (fields: object | string, message?: string) =>
    void warnings.push(message ?? (fields as string));
  const logger: Logger = { ...silentLogger, warn, error: warn, child: () => logger };
  const launch = (process: string, options: ProcessOptions = {}) => {
    const { clockAheadMs = 0, nodeName = 'web', registrationDelayMs = 0 } = options;
    const runtime = Object.assign(simulation.runtime(process), { machine: process });
    runtime.jump(clockAheadMs);
    database.appendDelays.set(runtime, (entries) => (entries.includes('"enter"') ? registrationDelayMs : 0));
    const cluster = new ClusterManager({
      clusterName: 'shop',
      nodeName,
      host: '127.0.0.1',
      port: 7000,
      transport: isolatedTransport(),
      consensus: database.consensus,
      leaseMs: options.leaseMs ?? leaseMs,
      runtime,
      logger,
    });
    const tills = cluster.entities(till, { shards: 2 });
    cluster.entities(drawer, { shards: 2 });
    const ping = () => simulation.settle(tills.get('a').ask.ping());
    return { cluster, runtime, ping, started: cluster.start() };
  };
  const start = async (process: string, options?: ProcessOptions) => {
    const launched = launch(process, options);
    await simulation.settle(launched.started);
    return launched;
  };
  return { simulation, database, launch, start, warnings };
}

const holdsLease = (cluster: ClusterManager): boolean => (cluster.inspect().ownership?.leaseLeftMs ?? 0) > 0;

test.each([
  ['the older process', 0],
  ['the newer process, if its clock is behind,', -60_000],
])('%s fails and names the cause, and the other runs the entities', async (_, clockAheadMs) => {
  const { simulation, start } = createWorld();
  const older = await start('older');
  await older.ping();
  const newer = await start('newer', { clockAheadMs });
  for (let elapsedMs = 0; elapsedMs < 8 * leaseMs; elapsedMs += 100) {
    expect(holdsLease(older.cluster) && holdsLease(newer.cluster)).toBe(false);
    await simulation.advance(100);
  }
  const [loser, winner] = clockAheadMs === 0 ? [older, newer] : [newer, older];
  expect(loser.cluster.health()).toMatchObject({
    live: false,
    reasons: [expect.stringMatching(/node id "web" and the same address 127\.0\.0\.1:7000.*nodeName.*host/)],
  });
  expect(winner.cluster.health().ready).toBe(true);
  expect(await winner.ping()).toBe('pong');
});

test('a process does not evict nodes because another process with its node id is the leader', async () => {
  const { simulation, start, warnings } = createWorld();
  await (await start('leader')).ping();
  await start('other', { clockAheadMs: -60_000 });
  await simulation.advance(3 * leaseMs);
  expect(warnings).toEqual([expect.stringContaining('a newer process with this node id is registered')]);
});

test('a process that restarts after a crash is not mistaken for a duplicate', async () => {
  const { simulation, start } = createWorld();
  await (await start('crashed')).ping();
  simulation.kill('crashed');
  const restarted = await start('restarted', { clockAheadMs: -60_000 });
  await simulation.advance(8 * leaseMs);
  expect(await restarted.ping()).toBe('pong');
});

test('a restart with a shorter lease and a clock that is behind waits for the lease of the crashed process', async () => {
  const { simulation, start } = createWorld();
  await (await start('crashed', { leaseMs: 10 * leaseMs })).ping();
  simulation.kill('crashed');
  const restarted = await start('restarted', { clockAheadMs: -2_000 });
  await simulation.advance(20 * leaseMs);
  expect(restarted.cluster.status()).toBe('running');
  expect(await restarted.ping()).toBe('pong');
});

test('a restart with a clock that is behind survives elections that postpone the eviction of the crashed process', async () => {
  const { simulation, start } = createWorld();
  await (await start('crashed')).ping();
  simulation.kill('crashed');
  const restarted = await start('restarted', { clockAheadMs: -2_000 });
  for (let stalls = 0; stalls < 10; stalls += 1) {
    restarted.runtime.pause(0.7 * leaseMs);
    await simulation.advance(1.6 * leaseMs);
  }
  await simulation.advance(3 * leaseMs);
  expect(restarted.cluster.status()).toBe('running');
  expect(await restarted.ping()).toBe('pong');
});

test('a late registration from a crashed process does not stop a restart whose clock is behind', async () => {
  const { simulation, start } = createWorld();
  await start('crashed', { registrationDelayMs: 3 * leaseMs });
  await simulation.advance(100);
  simulation.kill('crashed');
  const restarted = await start('restarted', { clockAheadMs: -2_000 });
  await simulation.advance(10 * leaseMs);
  expect(restarted.cluster.status()).toBe('running');
  expect(await restarted.ping()).toBe('pong');
});

test('exactly one of two processes that start in the same millisecond survives', async () => {
  const { simulation, launch } = createWorld();
  const twins = ['one', 'two'].map((process) => launch(process, { registrationDelayMs: 20 }));
  await simulation.advance(10 * leaseMs);
  expect(twins.map(({ cluster }) => cluster.status()).sort()).toEqual(['failed', 'running']);
  expect(await twins.find(({ cluster }) => cluster.status() === 'running')?.ping()).toBe('pong');
});

test('nodes with different ids but the same address name the cause, until one of them is gone', async () => {
  const { simulation, start } = createWorld();
  const leader = await start('one', { nodeName: 'one' });
  await leader.ping();
  const follower = await start('two', { nodeName: 'two' });
  await simulation.advance(leaseMs);
  expect(follower.cluster.health().reasons).toEqual([
    expect.stringContaining('The node "one" also has the address 127.0.0.1:7000'),
  ]);
  expect(leader.cluster.health().ready).toBe(true);
  simulation.kill('one');
  await simulation.advance(5 * leaseMs);
  expect(follower.cluster.health().ready).toBe(true);
  expect(await follower.ping()).toBe('pong');
});

test('the row that a crashed node left at the same address is not reported as a conflict', async () => {
  const { simulation, start, warnings } = createWorld();
  await (await start('one', { nodeName: 'one' })).ping();
  simulation.kill('one');
  await start('two', { nodeName: 'two' });
  await simulation.advance(3 * leaseMs);
  expect(warnings.join()).not.toContain('also has the address');
});
