// Reserves loopback ports that stay free while their nodes are down.
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type Server } from 'node:net';

/** The blocks lie below the ports that the operating system gives to outgoing connections. */
const firstPort = 20_000;
const blockCount = 1_000;
const attemptsMax = 100;

async function tryListen(port: number): Promise<Server | undefined> {
  const server = createServer((socket) => socket.destroy()).unref();
  return once(server.listen(port, '127.0.0.1'), 'listening').then(
    () => server,
    () => undefined,
  );
}

/** Returns free ports. The process listens on the port before them until it exits, which keeps other runs away. */
export async function reservePorts(count: number): Promise<number[]> {
  for (let attempt = 0; attempt < attemptsMax; attempt += 1) {
    const start = firstPort + randomInt(blockCount) * (count + 1);
    const marker = await tryListen(start);
    if (marker === undefined) continue;
    const ports = Array.from({ length: count }, (_, index) => start + 1 + index);
    const probes = await Promise.all(ports.map(tryListen));
    for (const probe of probes) probe?.close();
    if (!probes.includes(undefined)) return ports;
    marker.close();
  }
  throw new Error(`Found no ${count} free ports in ${attemptsMax} attempts.`);
}
