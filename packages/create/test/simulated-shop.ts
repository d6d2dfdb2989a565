// Runs the tutorial's shop in simulated time as a generated project does: on Raft, with the replicas on disk.
// Customers reach it with the browser client, through the exposures of the shop's own gateway.

import { connect, reliable } from '@actor/client';
import { live } from '@actor/client/live';
import { ClusterManager, replicatedState } from '@actor/cluster';
import { type Logger, silentLogger } from '@actor/core';
import { SimulatedFiles, type SimulatedRuntime, Simulation } from '@actor/core/testkit';
import { Gateway } from '@actor/gateway';
import { fileStorage, raft } from '@actor/raft';
import { simulatedReplica } from '@actor/storage-lmdb';
import { memory, memoryFabric } from '@actor/transport-memory';
import { vi } from 'vitest';
import { type App, app as shopApp } from '../../../examples/tickets/src/app.ts';
import { createGateway } from '../../../examples/tickets/src/gateway.ts';
import type { PurchaseRun, Show, Wallet } from '../../../examples/tickets/src/protocol.ts';
import { Internet, SimulatedGateway } from '../../gateway/test/internet.ts';

interface ShopOptions {
  readonly nodes: number;
}

interface ShopNode {
  readonly cluster: ClusterManager;
  readonly runtime: SimulatedRuntime;
  readonly app: App;
}

/** An idle cluster spends its time on heartbeats and lease renewals, so they are less frequent here. */
const timing = { heartbeatIntervalMs: 2_000, suspectTimeoutMs: 2_000, leaseMs: 8_000 };
const raftTiming = { heartbeatIntervalMs: 1_000, electionTimeoutMs: 3_000 };
const addressOf = (host: string) => ({ host, port: 1 });

/** The size of a key that a customer passes. It stays in the store while it is among the entity's last 1,000. */
export const keyMaxBytes = 38;

export class SimulatedShop {
  readonly names: readonly string[];
  readonly loggedErrors: unknown[] = [];
  readonly #simulation = new Simulation({ seed: 1 });
  readonly #internet = new Internet(this.#simulation);
  readonly #fabric = memoryFabric();
  readonly #disks = new Map<string, SimulatedFiles>();
  readonly #nodes = new Map<string, ShopNode>();
  readonly #browsers = this.#simulation.runtime('browsers');
  #offsetMs = 0;

  private constructor({ nodes }: ShopOptions) {
    this.names = Array.from({ length: nodes }, (_, index) => `node-${index}`);
  }

  static run<T>(options: ShopOptions, body: (shop: SimulatedShop) => Promise<T>): Promise<T> {
    const shop = new SimulatedShop(options);
    const result = Promise.all(shop.names.map((name) => shop.#start(name))).then(() => body(shop));
    return shop.#simulation.settle(result, { withinMs: 86_400_000 });
  }

  get node(): ShopNode {
    return [...this.#nodes.values()][0] as ShopNode;
  }

  get storedBytes(): number {
    return (
      this.node.cluster.inspect().capacity?.find(({ limit }) => limit === 'store.totalMaxBytes')?.used ?? 0
    );
  }

  /** Opens a page as the user `name`. */
  open(name: string) {
    const runtime = this.#browsers;
    const WebSocket = this.#internet.socketClass(runtime);
    const client = connect({ url: 'http://shop.test/actors', token: name, runtime, WebSocket, onError() {} });
    const gala = client.ref<typeof Show>('show', 'gala');
    return {
      name,
      seats: live(gala).seats(),
      show: reliable(gala).ask,
      wallet: reliable(client.ref<typeof Wallet>('wallet')).ask,
      buy: (holdId: number, key = '', showId = 'gala') =>
        reliable(client.ref<typeof PurchaseRun>('purchase', key)).ask.run({
          showId,
          holdId,
        }),
    };
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.#simulation.after(ms, resolve));
  }

  /** Advances all clocks by `ms`. Only the last half minute is simulated, in which the overdue work runs. */
  async skip(ms: number): Promise<void> {
    const jumpMs = ms - 30_000;
    this.#offsetMs += jumpMs;
    this.#browsers.jump(jumpMs);
    for (const { runtime } of this.#nodes.values()) runtime.jump(jumpMs);
    await this.sleep(ms - jumpMs);
  }

  async crash(names: readonly string[]): Promise<void> {
    for (const name of names) {
      this.#nodes.delete(name);
      this.#simulation.kill(name);
      this.#fabric.crash(addressOf(name));
    }
    this.#internet.reset();
    await Promise.all(names.map((name) => this.#start(name)));
  }

  async restartOneByOne(): Promise<void> {
    for (const name of this.names) {
      await this.#nodes.get(name)?.cluster.stop({ drainMs: 1_000 });
      await this.crash([name]);
    }
  }

  async #start(name: string): Promise<void> {
    const simulation = this.#simulation;
    const runtime = simulation.runtime(name, { offsetMs: this.#offsetMs });
    const disk = this.#disks.get(name) ?? new SimulatedFiles({ simulation, node: name });
    this.#disks.set(name, disk);
    const error = (...line: unknown[]) => void (runtime.isDead || this.loggedErrors.push(line));
    const logger: Logger = { ...silentLogger, error, child: () => logger };
    const cluster: ClusterManager = new ClusterManager({
      ...timing,
      ...addressOf(name),
      clusterName: 'tickets',
      nodeName: name,
      joinAddresses: this.names.map(addressOf),
      transport: memory({ fabric: this.#fabric }),
      consensus: raft({ ...raftTiming, storage: fileStorage({ dir: '/raft', segmentBytes: 4_194_304 }) }),
      files: disk.of(runtime),
      runtime,
      logger,
    });
    const app = shopApp(cluster, replicatedState({ storage: simulatedReplica({ dir: '/states' }) }));
    const web = simulateGateway(name, app);
    this.#internet.gateways.set(name, web);
    await cluster.open(web);
    await cluster.start();
    while (!cluster.health().ready) await this.sleep(100);
    this.#nodes.set(name, { cluster, runtime, app });
  }
}

/** Returns a gateway without sockets that exposes what the shop's gateway does. */
function simulateGateway(name: string, app: App): SimulatedGateway {
  const web = new SimulatedGateway(name, { authenticate: ({ token = '' }) => ({ subject: token }) });
  using expose = vi.spyOn(Gateway.prototype, 'expose');
  createGateway(app);
  for (const [protocol, exposure] of expose.mock.calls) web.exposures.add(protocol, exposure);
  return web;
}
