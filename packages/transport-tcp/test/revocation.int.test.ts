// Revoking a secret also ends the connections that were authenticated with it and are not part of a link yet.
import type { Socket } from 'node:net';
import { defaultTiming } from '@actor/core/plugin';
import { expect, onTestFinished, test } from 'vitest';
import { encodeHello } from '../src/hello.ts';
import { secretSecurity } from '../src/security.ts';
import { rawHello, secret, start, type TestNode, until } from './nodes.ts';
import { rawServer } from './raw-server.int.ts';

const withOldSecret = secretSecurity([secret], 'conformance');

/** The handshake timeout is longer than any wait of these tests, so it is never what closes a connection. */
const startNode = (): Promise<TestNode> => start({ secret, handshakeTimeoutMs: 60_000 }, { nodeId: 'a' });

function revokeSecret({ transport }: TestNode): void {
  const options = { secret: 'another secret of enough bytes' };
  transport.prepareChange?.({ options, timing: defaultTiming, agreed: {} })();
}

test('an incoming connection is closed if its secret is revoked right after the TLS handshake', async () => {
  const node = await startNode();
  const socket = await new Promise<Socket>((resolve) => withOldSecret.dial(node.address, resolve));
  onTestFinished(() => void socket.destroy());
  const outcome = new Promise((resolve) => {
    socket.on('error', () => {});
    socket.once('data', () => resolve('answered'));
    socket.once('close', () => resolve('closed'));
  });

  revokeSecret(node);
  socket.write(encodeHello(rawHello('b')));

  expect(await outcome).toBe('closed');
});

test('an outgoing connection that is waiting for a reply is closed when its secret is revoked', async () => {
  const node = await startNode();
  const events: string[] = [];
  const acceptor = withOldSecret.acceptor({
    onSecure: (socket) => {
      socket.on('error', () => {});
      socket.once('data', () => events.push('hello'));
      socket.once('close', () => events.push('closed'));
    },
    onUnauthenticated: () => {},
    onRefused: () => events.push('refused'),
  });
  node.transport.send(await rawServer((raw) => acceptor.accept(raw)), Buffer.from('hi'), 'user');
  await until(() => events.includes('hello'), 'the hello');

  revokeSecret(node);

  // The node dials again with the new secret, which this peer does not have.
  await until(() => events.includes('closed') && events.includes('refused'), 'a new dial');
  expect(events.filter((event) => event !== 'refused')).toEqual(['hello', 'closed']);
});
