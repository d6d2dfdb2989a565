// Anyone can obtain a certificate from a publicly trusted CA. TLS lets a server present one when the client
// offers a pre-shared key, so a man in the middle could try to use it instead of the secret.

import { syncBuiltinESMExports } from 'node:module';
import tls, { createServer } from 'node:tls';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Authority } from './certificates.ts';
import { dialFailure, secret, start } from './nodes.ts';

/**
 * Makes the CA a system default until the end of the test. The default applies wherever the options specify
 * no CA.
 */
function trustByDefault({ ca }: Authority): void {
  const { connect } = tls;
  const trusting = (options: object, onSecure: () => void): unknown => connect({ ca, ...options }, onSecure);
  const spy = vi.spyOn(tls, 'connect').mockImplementation(trusting as typeof connect);
  // Unlike `vi.mock`, this also reaches modules that an earlier test file has loaded.
  syncBuiltinESMExports();
  onTestFinished(() => {
    spy.mockRestore();
    syncBuiltinESMExports();
  });
}

test('a node with a secret sends nothing to a server that presents a publicly trusted certificate instead', async () => {
  const authority = new Authority();
  trustByDefault(authority);
  const receivedChunks: Buffer[] = [];
  const server = createServer(authority.vouchFor('conformance', 'b'), (socket) => {
    socket.on('error', () => {});
    socket.on('data', (bytes) => receivedChunks.push(bytes));
  });
  server.on('tlsClientError', () => {});
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => void server.close());
  const a = await start({ secret }, { nodeId: 'a' });
  const { port } = server.address() as { port: number };
  a.transport.send({ host: '127.0.0.1', port }, Buffer.from('hi'), 'user');
  expect(await dialFailure(a)).toMatchObject({
    code: 'ACTOR_UNAUTHENTICATED',
    cause: { code: 'ERR_TLS_NO_SECRET' },
  });
  expect(receivedChunks).toEqual([]);
});
