// A node that runs in its own process and stops on a signal. Its HTTP server responds to `/held` only
// after SIGTERM. The script runs the built package, and prints its port and each event on
// a line.

import { createServer } from 'node:http';
import { connect } from 'node:net';
import { silentLogger } from '@actor/core';
import { ClusterManager } from '@actor/cluster';
import { stopOnSignal } from '@actor/ops';
import { memory, memoryFabric } from '@actor/transport-memory';
import { tcp } from '@actor/transport-tcp';

const { holds, hangs, stopsItself, joinAddresses, ...options } = JSON.parse(process.argv[2]);
const cluster = new ClusterManager({
  clusterName: 'shop',
  nodeName: 'a',
  logger: silentLogger,
  ...(joinAddresses === undefined
    ? { transport: memory({ fabric: memoryFabric() }) }
    : { transport: tcp({ secret: 'a secret of sixteen bytes or more' }), joinAddresses, maxRetries: 1_000 }),
});
const server = createServer((request, response) => {
  console.log(`request ${request.url}`);
  const respond = () => response.end(`${cluster.health().ready}`);
  if (request.url === '/held') process.once('SIGTERM', () => setTimeout(respond, 100));
  else respond();
});
stopOnSignal(cluster, { ...options, servers: [server], afterStop: () => console.log('after the node') });
if (hangs) process.once('SIGINT', () => setTimeout(() => console.log('a second after SIGINT'), 1_000));
if (hangs) await cluster.open({ name: 'gate', start: async () => {}, stop: () => new Promise(() => {}) });
void (async () => {
  for await (const { status } of cluster.events()) if (status !== undefined) console.log(`node ${status}`);
})();
await cluster.start();
if (holds) {
  setInterval(function poll() {}, 1_000);
  setTimeout(() => console.log('late'), 600_000);
  setInterval(function harmless() {}, 1_000).unref();
  const forgotten = createServer().listen(0, '127.0.0.1', () => {
    for (const _ of [1, 2]) connect(forgotten.address().port, '127.0.0.1');
  });
}
if (stopsItself) await cluster.stop();
server.listen(0, '127.0.0.1', () => console.log(`port ${server.address().port}.`));
