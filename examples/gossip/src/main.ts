// Shares presence and status between processes by gossip, without a server. Run it in several terminals and
// type a status.
// The arguments are a name, this process's port, and the ports of other processes:
//
// ```sh
// node dist/main.js ada 7001
// node dist/main.js bob 7002 7001
// ```
import { createInterface } from 'node:readline';
import { parseAddress } from '@actor/core';
import { pluginHost } from '@actor/core/plugin';
import { gossip } from '@actor/gossip';
import { tcp } from '@actor/transport-tcp';

const [name = 'ada', port = '7001', ...others] = process.argv.slice(2);

const host = pluginHost({
  nodeId: name,
  clusterName: 'presence',
  listen: { host: '127.0.0.1', port: Number(port) },
  transport: tcp({ secret: 'a secret of sixteen bytes or more' }),
});
await host.start();
const node = gossip()(host.context);
await node.start();

const statuses = node.map<string>('statuses');
void (async () => {
  for await (const { key, value } of statuses.watch())
    if (key !== name) console.log(`${key}: ${value ?? ''}`);
})();
void (async () => {
  for await (const event of node.watch()) {
    if (event.kind === 'member-up') console.log(`${event.member.nodeId} joined`);
    if (event.kind === 'member-left') console.log(`${event.member.nodeId} has left`);
    if (event.kind === 'member-dead') console.log(`${event.member.nodeId} is unreachable`);
    // A ClusterManager would rejoin with a new incarnation. This example exits instead.
    if (event.kind === 'declared-dead') {
      console.log('The other members declared this process dead. Restart it to rejoin.');
      process.exit(1);
    }
  }
})();

if (others.length > 0) await node.join(others.map((other) => parseAddress(`127.0.0.1:${other}`)));
for (const [who, status] of statuses.entries()) console.log(`${who}: ${status}`);

const lines = createInterface({ input: process.stdin });
for (const signal of ['SIGTERM', 'SIGINT'] as const) process.once(signal, () => lines.close());
for await (const line of lines) statuses.set(name, line);
await node.leave();
await node.stop();
await host.stop();
