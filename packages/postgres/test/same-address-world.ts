// Simulated processes with the same address, such as containers that all use 127.0.0.1:7000. They share the
// database, but can't connect to each other.

import { ClusterManager } from '@actor/cluster';
import { actor, ask, type Logger, protocol, silentLogger } from '@actor/core';
import { type TransportFactory } from '@actor/core/plugin';
import { Simulation } from '@actor/core/testkit';
import type { Recorded } from '@actor/testkit/plugin';
import { memory, memoryFabric } from '@actor/transport-memory';
import { SimulatedDatabase } from './simulated-database.ts';

export const leaseMs = 1_000;
const Till = protocol('till', { ping: ask<void, string>() });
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

export function createWorld(seed = 1) {
  const simulation = new Simulation({ seed });
  const database = new SimulatedDatabase();
  database.begin(simulation);
  const warnings: string[] = [];
  const warn = (fields: object | string, message?: string) =>
    void warnings.push(message ?? (fields as string));
  const logger: Logger = { ...silentLogger, warn, error: warn, child: () => logger };
  const history: Recorded[] = [];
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
    const till = actor(Till, {
      on: {
        ping({ epoch }) {
          history.push({
            kind: 'acted',
            entity: 'till/a',
            epoch,
            life: `${process}/1`,
            atMs: simulation.nowMs,
          });
          return 'pong';
        },
      },
    });
    const tills = cluster.entities(till, { shards: 2 });
    cluster.entities(drawer, { shards: 2 });
    const ping = () => simulation.settle(tills.get('a').ask.ping());
    return { cluster, runtime, till: tills.get('a'), ping, started: cluster.start() };
  };
  const start = async (process: string, options?: ProcessOptions) => {
    const launched = launch(process, options);
    await simulation.settle(launched.started);
    return launched;
  };
  return { simulation, database, launch, start, warnings, history };
}

export const holdsLease = (cluster: ClusterManager): boolean =>
  (cluster.inspect().ownership?.leaseLeftMs ?? 0) > 0;
