// Opens the shop on one node in memory, and plays two customers with the client that a web page uses.

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { connect, reliable } from '@actor/client';
import { live } from '@actor/client/live';
import { ClusterManager } from '@actor/cluster';
import { memoryStateStore, silentLogger } from '@actor/core';
import { memory } from '@actor/transport-memory';
import { WebSocket } from 'ws'; // needed only on Node 20
import { app } from './app.ts';
import { createGateway } from './gateway.ts';
import type { PurchaseRun, Show, Wallet } from './protocol.ts';

await using server = createServer();
await using cluster = new ClusterManager({
  clusterName: 'tickets',
  nodeName: 'one',
  transport: memory(),
  logger: silentLogger, // the demo prints its own output
});
const storage = { store: memoryStateStore(), stateLoss: 'accepted' } as const;
const web = createGateway(app(cluster, storage));
web.attach(server);
await cluster.start();
await cluster.open(web);
await once(server.listen(0, '127.0.0.1'), 'listening');

const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/actors`;
const ada = connect({ url, token: 'ada', WebSocket });
const bob = connect({ url, token: 'bob', WebSocket });

// A page creates a key for each action of the user, and sends it again with every retry.
const gala = reliable(ada.ref<typeof Show>('show', 'gala'));
const holdId = await gala.ask.hold([2, 3], { key: 'hold-1' });
console.log(
  `ada has hold ${holdId}, and a retry returns hold ${await gala.ask.hold([2, 3], { key: 'hold-1' })}`,
);

const seats = live(bob.ref<typeof Show>('show', 'gala')).seats();
const watching = (async () => {
  for await (const map of seats) {
    console.log(`bob sees: ${map.slice(0, 8).join(' ')}`);
    if (map.includes('sold')) break;
  }
})();

const buy = () => ada.ref<typeof PurchaseRun>('purchase').ask.run({ showId: 'gala', holdId });
console.log(`ada buys: ${await buy()}`);

const wallet = ada.ref<typeof Wallet>('wallet');
const topUp = () => reliable(wallet).ask.topUp(5_000, { key: 'top-up-1' });
console.log(`ada tops up with a double click: ${(await Promise.all([topUp(), topUp()])).join(', ')}`);
console.log(`ada buys with a double click: ${(await Promise.all([buy(), buy()])).join(', ')}`);

await watching;
console.log(`ada has ${await wallet.ask.balance()} cents left`);
await Promise.all([ada.close(), bob.close()]);
