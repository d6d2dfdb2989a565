// Starts one node with a gateway on a real HTTP server on loopback.
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { type ClientOptions, connect } from '@actor/client';
import { ClusterManager } from '@actor/cluster';
import { memoryStateStore, silentLogger } from '@actor/core';
import { memory, memoryFabric } from '@actor/transport-memory';
import { onTestFinished } from 'vitest';
import { WebSocket } from 'ws';
import { gateway, type GatewayOptions } from '../src/index.ts';
import { List, listMessages, storedList } from './list.ts';
import { createRoomControls, exposed, prices, Room, createRoom } from './room.ts';

export async function startGateway(options: Partial<GatewayOptions> = {}, own?: RequestListener) {
  const log: { fields: object; text: string }[] = [];
  const note = (fields: object, text: string): void => void log.push({ fields, text });
  const logger = { ...silentLogger, warn: note, error: note, child: () => logger } as never;
  const transport = memory({ fabric: memoryFabric() });
  const cluster = new ClusterManager({ clusterName: 'test', nodeName: 'a', transport, logger });
  const controls = createRoomControls((ms) => sleep(ms, undefined, { ref: false }));
  const rooms = cluster.entities(createRoom(controls));
  const web = gateway({
    authenticate: ({ token, cookies }) => {
      const subject = token ?? cookies['user'];
      return subject !== undefined && subject !== 'nobody' && { subject };
    },
    ...options,
  });
  const keys: string[] = [];
  web.expose(Room, {
    messages: exposed,
    to: ({ key }) => (keys.push(key), key !== 'private' && rooms.get(key)),
  });
  web.expose(prices, { allow: ({ key }) => key !== 'private' });
  const server = createServer(own ?? ((_, response) => response.end('own')));
  web.attach(server);
  await Promise.all([cluster.start(), cluster.open(web), once(server.listen(0, '127.0.0.1'), 'listening')]);
  onTestFinished(async () => {
    await cluster.stop({ deadlineMs: 2_000 });
    server.close();
    server.closeAllConnections();
  });
  const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const url = `${origin}/actors`;
  const client = (more: Partial<ClientOptions> = {}) => {
    const made = connect({ url, token: 'ada', WebSocket, askTimeoutMs: 30_000, ...more });
    onTestFinished(() => made.close());
    return made;
  };
  return { cluster, web, server, controls, keys, log, origin, url, client };
}

/** Like {@link startGateway}, but also exposes stored lists. */
export async function startListGateway(options: Partial<GatewayOptions> = {}, own?: RequestListener) {
  const node = await startGateway(options, own);
  const lists = node.cluster.entities(storedList, { store: memoryStateStore(), stateLoss: 'accepted' });
  const deniedKeys = new Set(['private']);
  node.web.expose(List, { messages: listMessages, to: ({ key }) => !deniedKeys.has(key) && lists.get(key) });
  return { ...node, lists, deniedKeys };
}
