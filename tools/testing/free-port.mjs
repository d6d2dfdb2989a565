// Reserves ports for tests, tools and demos that must know a port before its server listens. All others listen on port 0.
//
// The ports are below the ephemeral range, so neither an outgoing connection nor a listener on port 0 takes one.
// They come in blocks. A process owns a block by listening on its first port until the process exits, so parallel
// tests never get the same port, even while a server restarts.
import { once } from 'node:events';
import { createServer } from 'node:net';

const firstPort = 16_000;
const blockSize = 16;
const blockCount = 1_000;

/**
 * Reserves consecutive ports of 127.0.0.1 for this process.
 * @param {number} count
 * @returns {Promise<readonly number[]>}
 */
export async function freePorts(count) {
  if (count >= blockSize) throw new RangeError(`One call can reserve ${blockSize - 1} ports, not ${count}.`);
  const start = Math.floor(Math.random() * blockCount);
  for (let attempt = 0; attempt < blockCount; attempt += 1) {
    const lockPort = firstPort + ((start + attempt) % blockCount) * blockSize;
    if ((await tryListen(lockPort)) === undefined) continue;
    const ports = Array.from({ length: count }, (_, index) => lockPort + 1 + index);
    if ((await Promise.all(ports.map(isFree))).every(Boolean)) return ports;
  }
  throw new Error(`All ${blockCount} blocks of ports from ${firstPort} are in use.`);
}

/** Reserves one port of 127.0.0.1 for this process. */
export async function freePort() {
  const [port = 0] = await freePorts(1);
  return port;
}

/** @param {number} port */
async function isFree(port) {
  const server = await tryListen(port);
  if (server !== undefined) await once(server.close(), 'close');
  return server !== undefined;
}

/**
 * Returns a listener that doesn't keep the process alive, or undefined if the port is in use.
 * @param {number} port
 */
async function tryListen(port) {
  const server = createServer((socket) => socket.destroy()).listen(port, '127.0.0.1');
  try {
    await once(server, 'listening');
    return server.unref();
  } catch (error) {
    // Windows reports EACCES for the ports that it has set aside.
    if (error.code === 'EADDRINUSE' || error.code === 'EACCES') return undefined;
    throw error;
  }
}
