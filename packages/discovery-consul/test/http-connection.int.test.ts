import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { HttpConnection } from '../src/http-connection.ts';
import { consulOptions } from '../src/options.ts';

test('a response over 16 MiB is an error that names the limit', async () => {
  const server = createServer((_, response) => response.end(Buffer.alloc(16 * 2 ** 20 + 1)));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const connection = new HttpConnection(consulOptions.read({ address }));
  onTestFinished(() => {
    connection.close();
    server.close();
  });
  const response = connection.send({ method: 'GET', path: '/' }, new AbortController().signal);
  await expect(response).rejects.toThrow('larger than 16777216 bytes');
});
