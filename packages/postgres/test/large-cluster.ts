// Simulated nodes with gossip that all start at once, with counts of what each of them does.

import { ClusterManager } from '@actor/cluster';
import { actor, ask, protocol, silentLogger } from '@actor/core';
import type { TransportFactory } from '@actor/core/plugin';
import { FaultNetwork, Simulation } from '@actor/core/testkit';
import { gossip } from '@actor/gossip';
import { memory, memoryFabric } from '@actor/transport-memory';

import { defaultLeaseMs } from '../src/log/heartbeat-timing.ts';
import { SimulatedDatabase } from './simulated-database.ts';

const till = actor(protocol('till', { ping: ask<void, void>() }), { on: { ping() {} } });

export async function startLargeCluster(nodeCount: number) {
  const simulation = new Simulation({ seed: 1 });
  const database = new SimulatedDatabase();
  database.begin(simulation);
  // The database loses no responses after this time.
  await simulation.advance(13_000);
  const network = new FaultNetwork({ seed: 1, noticeMs: Infinity });
  const inner = network.wrap(memory({ fabric: memoryFabric() }));
  const warnings: unknown[] = [];
  const warn = (_fields: unknown, message?: string): void => void warnings.push(message);
  const logger = { ...silentLogger, warn, error: warn, child: () => logger };
  const nodes = Array.from({ length: nodeCount }, (_, at) => {
    const name = `n${at}`;
    const received = { frames: 0, bytes: 0 };
    const transport: TransportFactory = (context) => {
      const made = inner(context);
      made.receive((_from, { length }) => {
        received.frames += 1;
        received.bytes += length;
      });
      return made;
    };
    const cluster = new ClusterManager({
      clusterName: 'shop',
      nodeName: name,
      host: name,
      port: 1,
      joinAddresses: ['n0:1'],
      transport,
      gossip: gossip(),
      consensus: database.consensus,
      leaseMs: defaultLeaseMs,
      runtime: simulation.runtime(name),
      logger,
    });
    cluster.entities(till, { shards: 2 * nodeCount });
    const counts = () => ({ ...received, statements: 0, rows: 0, ...database.usage.get(name) });
    return {
      name,
      cluster,
      counts,
      hosts: () => cluster.inspect().ownership?.hosts.map(({ nodeId }) => nodeId),
    };
  });
  /** Returns the time until the condition holds. */
  async function measure(isDone: () => boolean): Promise<number> {
    const startMs = simulation.nowMs;
    while (!isDone() && simulation.nowMs - startMs < 60_000) await simulation.advance(100);
    return simulation.nowMs - startMs;
  }
  const started = Promise.all(nodes.map(({ cluster }) => cluster.start()));
  const startMs = await measure(() =>
    nodes.every(({ cluster }) => cluster.health().ready && cluster.members().length === nodeCount),
  );
  await simulation.settle(started);
  await simulation.advance(8_000);
  const leader = nodes.find(({ cluster, name }) => cluster.leader() === name)!;
  const followers = nodes.filter((node) => node !== leader);
  /** Returns what a follower does in a second, on average. */
  async function countIdleWork(): Promise<Record<string, number>> {
    const seconds = 4;
    const keys = ['statements', 'rows', 'frames', 'bytes'] as const;
    const sumOf = (key: (typeof keys)[number]) =>
      followers.reduce((sum, { counts }) => sum + counts()[key], 0);
    const before = keys.map(sumOf);
    await simulation.advance(seconds * 1_000);
    return Object.fromEntries(
      keys.map((key, at) => [key, (sumOf(key) - before[at]!) / seconds / followers.length]),
    );
  }
  return { simulation, database, network, leader, followers, warnings, startMs, measure, countIdleWork };
}
