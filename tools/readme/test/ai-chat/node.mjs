// One of three nodes that host the entity of the guide. It sends the port of its gateway to the test.
import { once } from 'node:events';
import { createServer } from 'node:http';
import { setTimeout as pause } from 'node:timers/promises';
import { ClusterManager, replicatedState } from '@actor/cluster';
import { silentLogger } from '@actor/core';
import { gateway } from '@actor/gateway';
import { fileStorage, raft } from '@actor/raft';
import { tcp } from '@actor/transport-tcp';

const { conversation } = await import(new URL('conversation.js', import.meta.url).href);
const [port, ...ports] = process.argv.slice(2);
const cluster = new ClusterManager({
  clusterName: 'ai',
  nodeName: `node-${port}`,
  host: '127.0.0.1',
  port: Number(port),
  joinAddresses: ports.map((one) => `127.0.0.1:${one}`),
  bootstrapExpect: 3,
  transport: tcp({ secret: 'a secret that only this test uses' }),
  consensus: raft({ storage: fileStorage({ dir: `data-${port}` }) }),
  logger: silentLogger,
});
const { protocol, definition } = conversation;
// The question "Crash." stops the entity, and the page's watch starts it again.
const send = (ctx, question) => (question.text === 'Crash.' ? ctx.stop() : definition.on.send(ctx, question));
const crashable = { ...conversation, definition: { ...definition, on: { ...definition.on, send } } };
const conversations = cluster.entities(crashable, { store: replicatedState(), shards: 3 });
const web = gateway({ authenticate: ({ token }) => ({ subject: token }) });
web.expose(protocol, {
  messages: ['send', 'stop', 'messages', 'answer'],
  to: ({ key }) => conversations.get(key),
});
const server = createServer();
web.attach(server);
process.on('disconnect', () => process.exit());
await cluster.start();
await cluster.open(web);
// A node that has started may not know the first leader yet, and would reject calls with ACTOR_NO_QUORUM.
while (!cluster.health().ready) await pause(20);
await once(server.listen(0, '127.0.0.1'), 'listening');
process.send({ port: server.address().port });
