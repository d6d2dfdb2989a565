// Three simulated nodes with the default settings.

import { ClusterManager, type ClusterConfig } from '@actor/cluster';
import { actor, ask, protocol, silentLogger } from '@actor/core';
import { FaultNetwork, Simulation } from '@actor/core/testkit';
import { memory, memoryFabric } from '@actor/transport-memory';

import { defaultLeaseMs } from '../src/log/heartbeat-timing.ts';
import { SimulatedDatabase } from './simulated-database.ts';

const Till = protocol('till', { where: ask<void, string>() });
const names = ['a', 'b', 'c'];
const ids = Array.from({ length: 12 }, (_, number) => `till-${number}`);

/** @param noticeMs - How long a connection stays open after a partition has cut it. */
export async function startCluster(
  config: Partial<ClusterConfig> = {},
  noticeMs = 0,
  database = new SimulatedDatabase(),
  seed?: number,
) {
  const simulation = new Simulation({ seed });
  database.begin(simulation);
  const fabric = memoryFabric();
  const network = new FaultNetwork({ seed: 1, noticeMs });
  /** The hosts whose ports refuse connections although their nodes run, as behind a firewall that rejects them. */
  const closedPorts = new Set<string>();
  const transport: ClusterConfig['transport'] = (context) => {
    const inner = network.wrap(memory({ fabric }))(context);
    const probe = inner.isRefused!.bind(inner);
    inner.isRefused = async (address) => closedPorts.has(address.host) || probe(address);
    return inner;
  };
  let activations = 0;
  const configOf = (name: string, runtime = simulation.runtime(name)): ClusterConfig => ({
    clusterName: 'shop',
    nodeName: name,
    host: name,
    port: 1,
    joinAddresses: names.map((host) => ({ host, port: 1 })),
    transport,
    consensus: database.consensus,
    leaseMs: defaultLeaseMs,
    runtime,
    logger: silentLogger,
    ...config,
  });
  const nodes = names.map((name) => {
    const runtime = simulation.runtime(name);
    const cluster = new ClusterManager(configOf(name, runtime));
    const till = actor(Till, {
      state: () => (activations += 1),
      on: { where: (ctx) => `${name} ${ctx.epoch} ${ctx.state}` },
    });
    const tills = cluster.entities(till, { shards: 6 });
    return {
      name,
      cluster,
      runtime,
      holdsLease: () => (cluster.inspect().ownership?.leaseLeftMs ?? 0) > 0,
      hosts: () => cluster.inspect().ownership?.hosts.map(({ nodeId }) => nodeId),
      /** Returns the node, epoch and activation of every entity. */
      locateAll: () => simulation.settle(Promise.all(ids.map((id) => tills.get(id).ask.where()))),
    };
  });
  await simulation.settle(Promise.all(nodes.map(({ cluster }) => cluster.start())));
  // The database loses no responses after this time.
  await simulation.advance(20_000);
  const leader = nodes.find(({ cluster, name }) => cluster.leader() === name)!;
  const [follower, other] = nodes.filter((node) => node !== leader) as [typeof leader, typeof leader];
  /** Returns the time until the condition holds. */
  async function measure(isDone: () => boolean): Promise<number> {
    const startMs = simulation.nowMs;
    while (!isDone() && simulation.nowMs - startMs < 30_000) await simulation.advance(20);
    return simulation.nowMs - startMs;
  }
  function crash(name: string): void {
    simulation.kill(name);
    void fabric.crash({ host: name, port: 1 });
  }
  /** Makes each turn of a node's event loop take `turnMs`, for the given time. */
  function overload(name: string, turnMs: number, forMs: number): void {
    for (let atMs = 0; atMs < forMs; atMs += turnMs)
      simulation.after(atMs, () => simulation.pause(name, turnMs - 0.01));
  }
  /** Runs the simulation, and returns the nodes that were without a lease at some time. */
  async function leaseLossesWithin(forMs: number, watched = nodes): Promise<string[]> {
    const losers = new Set<string>();
    for (let elapsedMs = 0; elapsedMs < forMs; elapsedMs += 50) {
      await simulation.advance(50);
      for (const node of watched) if (!node.holdsLease()) losers.add(node.name);
    }
    return [...losers];
  }
  const actions = { configOf, measure, crash, overload, leaseLossesWithin };
  return { simulation, database, network, closedPorts, nodes, leader, follower, other, ...actions };
}
