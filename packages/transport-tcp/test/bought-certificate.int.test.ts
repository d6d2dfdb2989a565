// A certificate of an authority that every system trusts can be had by anybody. TLS lets a server show one where the client
// offers a pre-shared key, so whoever sits on the way could answer with that.

import { syncBuiltinESMExports } from 'node:module';
import tls, { createServer } from 'node:tls';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Authority } from './certificates.ts';
import { dialFailure, secret, start } from './nodes.ts';

/** Makes the system trust the authority until the end of the test: it applies wherever the options name none. */
function trustEverywhere({ ca }: Authority): void {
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

test('a node with a secret tells nothing to a server that shows a trusted certificate instead', async () => {
  const authority = new Authority();
  trustEverywhere(authority);
  const heard: Buffer[] = [];
  const server = createServer(authority.vouchFor('conformance', 'b'), (socket) => {
    socket.on('error', () => {});
    socket.on('data', (bytes) => heard.push(bytes));
  });
  server.on('tlsClientError', () => {});
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => void server.close());
  const a = await start({ secret, handshakeTimeoutMs: 1_000 }, { nodeId: 'a' });
  const { port } = server.address() as { port: number };
  a.transport.send({ host: '127.0.0.1', port }, Buffer.from('hi'), 'user');
  expect(await dialFailure(a)).toMatchObject({
    code: 'ACTOR_UNAUTHENTICATED',
    cause: { code: 'ERR_TLS_NO_SECRET' },
  });
  expect(heard).toEqual([]);
});
