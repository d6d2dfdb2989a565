// Simulated nodes whose wallets are on a further server, which can fail over or be copied.

import { ClusterManager } from '@actor/cluster';
import { ask, durable, message, protocol, reliable, silentLogger, tell, view } from '@actor/core';
import { FaultNetwork, Simulation } from '@actor/core/testkit';
import { memory, memoryFabric } from '@actor/transport-memory';

import { defaultLeaseMs } from '../src/log/heartbeat-timing.ts';
import { SimulatedDatabase } from './simulated-database.ts';
import { SimulatedStoreServer } from './simulated-store-server.ts';

const Wallet = protocol('wallet', {
  add: ask<number, number>(),
  /** Sets the reminder that adds 1,000 cents after the given time, or removes it. */
  plan: ask<number | undefined, void>(),
  payOut: tell(),
  activation: ask<void, number>(),
  cents: view<void, number>(),
});
const ids = ['1', '2', '3', '4', '5', '6', '7', '8'];

interface NodeOptions {
  /** The server that the node reaches. @defaultValue whichever has the shared address */
  readonly server?: () => SimulatedStoreServer;
  readonly hostsWallets?: boolean;
  readonly exclusive?: boolean;
}

/** Starts the nodes `a`, `b` and `c`, and pays 100 cents into each wallet. */
export async function startWallets(options: NodeOptions = {}) {
  const simulation = new Simulation({ seed: 1 });
  const database = new SimulatedDatabase();
  database.begin(simulation);
  // The database loses no responses after this time.
  await simulation.advance(13_000);
  const [fabric, network] = [memoryFabric(), new FaultNetwork({ seed: 1, noticeMs: 0 })];
  const address = { server: new SimulatedStoreServer('original') };
  const nodes = new Map<string, ClusterManager>();
  const node = (name: string): ClusterManager => nodes.get(name)!;
  /** The warnings and errors of all nodes, with the messages of their causes. */
  const warnings: string[] = [];
  const warn = (fields: object | string, text = ''): void =>
    void warnings.push(`${text} ${(fields as { err?: Error }).err?.message ?? ''}`.trim());
  const logger = { ...silentLogger, warn, error: warn, child: () => logger };
  let activations = 0;
  const wallet = durable(Wallet, {
    state: () => ({ cents: 0 }),
    // An entity that is stopped doesn't wait for the retries of its last write.
    stopTimeoutMs: 100,
    local: () => ({ activation: (activations += 1) }),
    views: { cents: ({ state }) => state.cents },
    on: {
      add: (ctx, cents) => (ctx.state.cents += cents),
      plan(ctx, afterMs) {
        if (afterMs === undefined) ctx.forget('pay');
        else ctx.remind('pay', { afterMs }, message('payOut'));
      },
      payOut: (ctx) => void (ctx.state.cents += 1_000),
      activation: (ctx) => ctx.local.activation,
    },
  });

  function crash(name: string): void {
    simulation.kill(name);
    void fabric.crash({ host: name, port: 1 });
    nodes.delete(name);
  }
  async function stop(...names: string[]): Promise<void> {
    await simulation.settle(Promise.all(names.map(async (name) => nodes.get(name)?.stop())));
    for (const name of names) crash(name);
  }
  /** Starts or restarts the nodes at once, and doesn't wait until they are ready. */
  async function start(optionsByName: Record<string, NodeOptions>): Promise<void> {
    await stop(...Object.keys(optionsByName));
    const starts = Object.entries(optionsByName).map(([name, given]) => {
      const { server = () => address.server, hostsWallets = true, exclusive = true } = given;
      const runtime = simulation.runtime(name);
      const cluster = new ClusterManager({
        clusterName: 'shop',
        nodeName: name,
        host: name,
        port: 1,
        joinAddresses: ['a:1', 'b:1', 'c:1'],
        transport: network.wrap(memory({ fabric })),
        consensus: database.consensus,
        leaseMs: defaultLeaseMs,
        runtime,
        logger,
      });
      nodes.set(name, cluster);
      const store = () => SimulatedStoreServer.connect(runtime, server);
      if (hostsWallets) cluster.entities(wallet, { store, shards: 6, exclusive });
      return cluster.start();
    });
    await simulation.settle(Promise.all(starts));
  }
  /** Calls all wallets through a node, and resolves with the different replies. */
  async function callAll<T>(name: string, call: (ref: ReturnType<typeof refOf>) => Promise<T>): Promise<T[]> {
    return [...new Set(await simulation.settle(Promise.all(ids.map((id) => call(refOf(name, id))))))];
  }
  const refOf = (name: string, id: string) => node(name).entities(Wallet).get(id);

  await start({ a: options, b: options, c: options });
  await simulation.advance(5_000);
  const add = (name: string, cents: number) => callAll(name, (ref) => reliable(ref).ask.add(cents));
  await add('a', 100);
  warnings.length = 0;
  return {
    ...{ simulation, database, network, address, warnings, node, refOf, start, stop, crash, callAll, add },
    /** Reads the balances without a write, which would make an entity notice a failover by itself. */
    balances: (name: string) => callAll(name, (ref) => ref.ask.add(0)),
    unready: () => [...nodes].flatMap(([name, cluster]) => (cluster.health().ready ? [] : name)).sort(),
    reasonsOf: (name: string) => node(name).health().reasons.join('\n'),
    /** Makes the shared address lead to another server, and stops the old one. */
    failOver: (to: SimulatedStoreServer): void => {
      address.server.status = 'down';
      address.server = to;
    },
  };
}
