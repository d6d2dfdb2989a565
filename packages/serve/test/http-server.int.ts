// Starts an HTTP server for one test, and sends requests over raw connections.

import { once } from 'node:events';
import type { RequestListener } from 'node:http';
import type { Socket } from 'node:net';
import { onTestFinished } from 'vitest';
import { HttpServer } from '../src/http-server.ts';

export const request = 'GET / HTTP/1.1\r\nhost: shop\r\n\r\n';

export function createServer(
  port: number,
  listener: RequestListener = (_, response) => response.end(),
): HttpServer {
  const server = new HttpServer('127.0.0.1', port, listener);
  onTestFinished(() => server.close().closeAllConnections());
  return server;
}

export async function exchange(socket: Socket): Promise<string> {
  socket.write(request);
  return String((await once(socket, 'data'))[0]);
}
