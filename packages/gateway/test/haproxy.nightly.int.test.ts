// Tests three nodes behind HAProxy, with the configuration from the manual.
import { once } from 'node:events';
import { expect, test, vi } from 'vitest';
import { WebSocket } from 'ws';
import { hasHaproxy, startHaproxy } from './haproxy.int.ts';
import { post, waitOptions } from './http.int.ts';
import { startShop } from './shop-cluster.int.ts';

async function behindHaproxy() {
  const { nodes, keysOnEachNode } = await startShop();
  const url = `http://127.0.0.1:${await startHaproxy(nodes)}/actors`;
  const counts = new Map<string, number>();
  /** Calls the entity, checks the reply, and returns the nodes that received and ran the call. */
  async function add(key: string, keyIn: 'query' | 'header' = 'query') {
    const headers = { 'actor-timeout-ms': '30000', ...(keyIn === 'header' && { 'actor-key': key }) };
    const response = await post(
      `${url}/call/counter/add${keyIn === 'query' ? `?key=${key}` : ''}`,
      undefined,
      headers,
    );
    const reply = (await response.json()) as { ranOn: string };
    counts.set(key, (counts.get(key) ?? 0) + 1);
    expect(reply).toMatchObject({ count: counts.get(key) });
    expect(response.headers.has('actor-owner')).toBe(false);
    return { receivedBy: response.headers.get('received-by'), ranOn: reply.ranOn };
  }
  async function expectDirectCalls(key: string, keyIn?: 'header'): Promise<void> {
    for (let count = 0; count < 3; count += 1) {
      const { receivedBy, ranOn } = await add(key, keyIn);
      expect(receivedBy).toBe(ranOn);
    }
  }
  for (const key of keysOnEachNode) await add(key);
  return { nodes, keysOnEachNode, url, add, expectDirectCalls };
}

test.runIf(hasHaproxy)(
  'after its first call, HAProxy sends the calls of an entity to its owner',
  async () => {
    const { keysOnEachNode, url, add, expectDirectCalls } = await behindHaproxy();
    for (const key of keysOnEachNode) await expectDirectCalls(key);
    for (const key of keysOnEachNode) await add(key, 'header');
    for (const key of keysOnEachNode) await expectDirectCalls(key, 'header');

    const socket = new WebSocket(url, 'actor.v1');
    await once(socket, 'open');
    socket.terminate();
  },
);

test.runIf(hasHaproxy)('a call with a stale hint is forwarded, and corrects the hint', async () => {
  const { nodes, keysOnEachNode, add, expectDirectCalls } = await behindHaproxy();
  const [node, key] = [nodes.at(1)!, keysOnEachNode.at(1)!];
  node.moveEntitiesAway();
  await vi.waitFor(async () => expect(await node.ownerOf(key)).toMatch(/shop-[02]/), waitOptions);
  expect(await add(key)).toEqual({ receivedBy: 'shop-1', ranOn: await node.ownerOf(key) });
  await expectDirectCalls(key);
});

test.runIf(hasHaproxy)('a call whose hint names a dead node goes to another node', async () => {
  const { nodes, keysOnEachNode, add, expectDirectCalls } = await behindHaproxy();
  const key = keysOnEachNode.at(1)!;
  nodes.at(1)!.crash();
  // A call to the dead owner could have an unknown outcome, so wait for the failover.
  for (const node of [nodes.at(0)!, nodes.at(2)!])
    await vi.waitFor(async () => expect(await node.ownerOf(key)).toMatch(/shop-[02]/), waitOptions);
  expect((await add(key)).receivedBy).not.toBe('shop-1');
  await expectDirectCalls(key);
});

test.runIf(hasHaproxy)(
  'a call goes to another node if the owner refuses connections but is still listed as up',
  async () => {
    const { nodes, keysOnEachNode, add } = await behindHaproxy();
    nodes.at(1)!.closeServer();
    // Let HAProxy see that its idle connections have closed.
    await add(keysOnEachNode.at(0)!);
    expect(await add(keysOnEachNode.at(1)!)).toEqual({
      receivedBy: expect.stringMatching(/shop-[02]/),
      ranOn: 'shop-1',
    });
  },
);
