// Tests how a starting process finds a running node with its id.

import { systemRuntime } from '@actor/core';
import { transportContext } from '@actor/core/testkit';
import { expect, test } from 'vitest';
import { tcp, type TcpTransport } from '../src/index.ts';
import { linkEvents, rawLink, receivedTexts, sendText, start, until } from './nodes.ts';
import { freePort } from '../../../tools/testing/free-port.mjs';

const options = { insecure: true };
const listen = { host: '127.0.0.1', port: 1 };
const processOf = (nodeId: string) =>
  tcp(options)(
    transportContext({ nodeId, incarnation: 2, listen, runtime: systemRuntime() }),
  ) as TcpTransport;

test('a process finds a node with its id directly, or through a peer, and the link of the two stays up', async () => {
  const [a, b] = [await start(options, { nodeId: 'a' }), await start(options, { nodeId: 'b' })];
  sendText(b, a, 'hello');
  await until(() => receivedTexts(a).length > 0, 'the link');
  expect(await processOf('b').findNodeWithOwnId(b.address, 10_000)).toEqual(b.address);
  expect(await processOf('b').findNodeWithOwnId(a.address, 10_000)).toEqual(b.address);
  expect(await processOf('c').findNodeWithOwnId(a.address, 10_000)).toBeUndefined();
  expect(linkEvents(a)).toEqual(['+b#1']);
});

test('a link to a node that no longer listens does not make its id taken', async () => {
  const a = await start(options, { nodeId: 'a' });
  const address = { host: '127.0.0.1', port: await freePort() };
  await rawLink(a.address, 'b', { identity: { nodeId: 'b', incarnation: 1, address } });
  expect(await processOf('b').findNodeWithOwnId(a.address, 10_000)).toBeUndefined();
});
