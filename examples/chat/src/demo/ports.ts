// Reserves the ports of the nodes. They are below the ephemeral range, so that no outgoing connection takes
// one while its node is down.

import { once } from 'node:events';
import { createServer, type Server } from 'node:net';

/** Returns three free ports. The process keeps listening on the port before them, so other demos skip them. */
export async function reservePorts(): Promise<readonly number[]> {
  for (let lockPort = 15_000; lockPort < 16_000; lockPort += 4) {
    if ((await tryListen(lockPort)) === undefined) continue;
    const ports = [lockPort + 1, lockPort + 2, lockPort + 3];
    const servers = await Promise.all(ports.map(tryListen));
    for (const server of servers) if (server !== undefined) await once(server.close(), 'close');
    if (!servers.includes(undefined)) return ports;
  }
  throw new Error('The demo found no free ports from 15000 to 15999.');
}

function tryListen(port: number): Promise<Server | undefined> {
  const server = createServer((socket) => socket.destroy()).listen(port, '127.0.0.1');
  return once(server, 'listening').then(
    () => server.unref(),
    () => undefined,
  );
}
