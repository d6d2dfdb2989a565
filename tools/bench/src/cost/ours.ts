// Runs the tutorial's shop with TCP and real files: either all nodes in this process, or one with its gateway.
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { ClusterManager } from '@actor/cluster';
import { reliable, withHeaders } from '@actor/core';
import { gateway } from '@actor/gateway';
import type { App } from 'example-tickets/dist/app.js';
import { PurchaseRun, Show, showIds } from 'example-tickets/dist/protocol.js';
import { app as hostShop } from 'example-tickets/dist/app.js';
import { freePorts } from '../../../testing/free-port.mjs';
import { pollUntil } from '../poll.ts';
import { Database } from '../postgres/database.ts';
import { loadPlugins, type PluginOptions } from '../request/plugins.ts';
import { showIdOf, showsMax } from '../tickets/halls.ts';
import type { DatabaseServer } from '../workflow/costs.ts';
import { buyers, type Order, type Shop, walletCents } from './shop.ts';

for (let number = 0; number < showsMax; number += 1) showIds.add(showIdOf(number));

/** The bytes that the nodes of this process have written to their Raft logs. */
let logBytes = 0;
const balances = new Map<string, number>();

/** Records a wallet's balance, and returns true if it has risen by one cent. */
function hasRisen(buyer: string, cents: number): boolean {
  const before = balances.get(buyer) ?? walletCents;
  balances.set(buyer, cents);
  return cents === before + 1;
}

const operations: Readonly<Record<string, (app: App, order: Order) => Promise<boolean>>> = {
  plainAsk: async ({ wallets }, { buyer }) => hasRisen(buyer, await wallets.get(buyer).ask.topUp(1)),
  keyedAsk: async ({ wallets }, { buyer }) =>
    hasRisen(buyer, await reliable(wallets.get(buyer)).ask.topUp(1, { key: randomUUID() })),
  async purchase({ shows, purchases }, { buyer: subject, showId, seat }) {
    const holdId = await withHeaders(shows.get(showId), { subject }).ask.hold([seat]);
    const run = purchases.get(`${subject}/${randomUUID()}`);
    return (await run.run({ showId, holdId }, { subject })) === 'sold';
  },
};

async function startNode(options: PluginOptions) {
  const { config, store } = await loadPlugins(options, (bytes) => (logBytes += bytes));
  const cluster = new ClusterManager({
    clusterName: 'cost',
    nodeName: String(options.self),
    logLevel: 'error',
    // The nodes share the CPU, and its delays must not make shards move.
    leaseMs: 30_000,
    askTimeoutMs: 30_000,
    rebalanceMinLoad: Infinity,
    ...config,
  });
  const app = hostShop(cluster, { store });
  await cluster.start();
  const hasFairShare = (): boolean =>
    cluster
      .inspect()
      .shards.every(
        ({ owned, total = Infinity }) => owned >= Math.floor(total / options.clusterPorts.length),
      );
  await pollUntil('the shards to be spread', () => cluster.health().ready && hasFairShare());
  // Unlike a top-up, a refund has no limit.
  if (options.self === 0) for (const buyer of buyers) await app.wallets.get(buyer).ask.refund(walletCents);
  return { cluster, app };
}

export async function startWebNode(options: PluginOptions, webPort: number): Promise<DatabaseServer> {
  const { cluster, app } = await startNode(options);
  const web = gateway({ authenticate: ({ token }) => token !== undefined && { subject: token } });
  web.expose(Show, { messages: ['hold'], to: ({ key }) => app.shows.get(key) });
  // Each purchase has its own run id, as with the peers. The tutorial's gateway has one id for each user, which would
  // collect the tombstones of a buyer's last hundred purchases.
  web.expose(PurchaseRun, {
    messages: ['run'],
    to: ({ user, key }) => app.purchases.get(`${user.subject}/${key}`),
  });
  const server = createServer();
  web.attach(server);
  await cluster.open(web);
  await once(server.listen(webPort, '127.0.0.1'), 'listening');
  // The node ends with its process.
  return { walBytes: () => Promise.resolve(logBytes), stop: () => Promise.resolve() };
}

export async function ourShop(
  name: string,
  kind: 'raft' | 'postgres',
  nodeCount: number,
  dir: string,
): Promise<Shop> {
  const operation = operations[name];
  if (operation === undefined) throw new Error(`Unknown contender "${name}".`);
  const database = kind === 'postgres' ? await Database.start(dir) : undefined;
  const options = {
    kind,
    dir,
    clusterPorts: await freePorts(nodeCount),
    connectionString: database?.connectionString,
  };
  const nodes = await Promise.all(options.clusterPorts.map((_, self) => startNode({ ...options, self })));
  return {
    serve: (order) => operation(nodes[order.node % nodeCount]?.app as App, order),
    walBytes: async () => (await database?.walBytes()) ?? logBytes,
    async stop() {
      await Promise.all(nodes.map(({ cluster }) => cluster.stop()));
      await database?.stop();
    },
  };
}
