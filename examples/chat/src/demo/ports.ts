// Reserves the cluster ports of the nodes. They are below the ephemeral range, because an outgoing connection could
// take an ephemeral port while its node is down, and the node could then not restart.

import { once } from 'node:events';
import { createServer, type Server } from 'node:net';

const firstPort = 14_000;
const lastPort = 15_000;

/** Returns free ports of 127.0.0.1. This process keeps listening on the port before them, so other demos skip them. */
export async function reservePorts(count: number): Promise<number[]> {
  for (let lockPort = firstPort; lockPort + count <= lastPort; lockPort += count + 1) {
    if ((await tryListen(lockPort)) === undefined) continue;
    const ports = Array.from({ length: count }, (_, index) => lockPort + 1 + index);
    if ((await Promise.all(ports.map(isFree))).every(Boolean)) return ports;
  }
  throw new Error(`No ${count + 1} consecutive ports are free between ${firstPort} and ${lastPort}.`);
}

async function isFree(port: number): Promise<boolean> {
  const server = await tryListen(port);
  if (server !== undefined) await once(server.close(), 'close');
  return server !== undefined;
}

function tryListen(port: number): Promise<Server | undefined> {
  const server = createServer((socket) => socket.destroy()).listen(port, '127.0.0.1');
  return once(server, 'listening').then(
    () => server.unref(),
    () => undefined,
  );
}
