// Runs a UDP gossip node from the built package in its own process, for tests that kill and pause processes.
import { pluginHost } from '@actor/core/plugin';
import { gossip, Keyring } from '@actor/gossip';
import { tcp } from '@actor/transport-tcp';

const [nodeId, seed] = process.argv.slice(2);
const secret = 'a secret of all these processes';
const host = pluginHost({ nodeId, clusterName: 'storm', transport: tcp({ secret }) });
await host.start();
const node = gossip({ udp: new Keyring(secret) })(host.context);
await node.start();
process.on('disconnect', () => process.exit());

void (async () => {
  for await (const event of node.watch()) {
    process.send({ event: event.kind, nodeId: event.member?.nodeId ?? nodeId, count: node.members().length });
  }
})();
process.send({ event: 'started', nodeId, address: host.address() });
if (seed !== undefined) await node.join([JSON.parse(seed)]);
