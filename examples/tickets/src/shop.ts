// Starts the shop on one node, and decides what each user may reach through the gateway.

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { ClusterManager } from '@actor/cluster';
import { memoryStateStore, silentLogger } from '@actor/core';
import { gateway } from '@actor/gateway';
import { memory, memoryFabric } from '@actor/transport-memory';
import { workflows } from '@actor/workflow';
import { PurchaseRun, Show, Wallet } from './contract.ts';
import { purchase } from './purchase.ts';
import { show } from './show.ts';
import { wallet } from './wallet.ts';

export async function openShop(): Promise<AsyncDisposable & { readonly url: string }> {
  const cluster = new ClusterManager({
    clusterName: 'tickets',
    nodeName: 'one',
    transport: memory({ fabric: memoryFabric() }),
    logger: silentLogger, // the demo prints its own output
  });
  const storage = { store: memoryStateStore(), stateLoss: 'accepted' } as const;
  const shows = cluster.entities(show, storage);
  const wallets = cluster.entities(wallet, storage);
  const purchases = workflows(cluster, purchase, storage);

  // In this demo, the token is the user's name. In production, verify a real token here.
  const web = gateway({ authenticate: ({ token }) => (token ? { subject: token } : undefined) });
  web.expose(Show, { messages: ['hold', 'seats'], to: ({ key }) => key === 'gala' && shows.get(key) });
  web.expose(Wallet, { messages: ['topUp', 'balance'], to: ({ user }) => wallets.get(user.subject) });
  web.expose(PurchaseRun, {
    messages: ['run', 'cancel'],
    to: ({ user, key }) => key.split('/')[0] === user.subject && purchases.get(key),
  });

  const server = createServer();
  web.attach(server);
  await cluster.start();
  await cluster.open(web);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/actors`,
    async [Symbol.asyncDispose]() {
      await cluster.stop();
      server.close();
    },
  };
}
