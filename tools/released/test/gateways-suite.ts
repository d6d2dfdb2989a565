// Tests that the clients, gateways and nodes of a release interoperate with the current ones, in both directions.
import type { Client } from '@actor/client';
import { durable, memoryStateStore, type Topic } from '@actor/core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { z } from 'zod';
import {
  eventually,
  type GatewayCluster,
  otherVersion,
  startCluster,
  type Version,
} from './gateway-cluster.ts';

const versions: readonly Version[] = ['released', 'current'];

export function testGateways(release: string): void {
  let testCluster: GatewayCluster;
  let users = 0;
  let price = 0;
  beforeAll(async () => void (testCluster = await startCluster(release)));
  afterAll(() => testCluster.stop());

  const newUser = (): string => `user-${(users += 1)}`;
  const publish = (node: Version): number => {
    const { cluster, prices } = testCluster.nodes[node];
    cluster.publish(prices, (price += 1));
    return price;
  };

  async function expectEveryValue(received: number[]): Promise<void> {
    for (const node of versions) {
      const from = received.length;
      const published = [publish(node), publish(node), publish(node)];
      await eventually(() => expect(received.slice(from)).toEqual(published));
    }
  }

  async function subscribe(client: Client): Promise<number[]> {
    const received: number[] = [];
    await client.subscribe<Topic<number>>('prices', (value) => received.push(value)).ready;
    return received;
  }

  test('a reliable ask takes effect once, whichever client and gateway repeat it', async () => {
    const { nodes } = testCluster;
    const walletOf = ({ packages: { protocol, ask } }: typeof nodes.current) =>
      protocol('wallet', { pay: ask(z.number(), z.number()) });
    const wallet = durable(walletOf(nodes.current), {
      state: () => ({ paid: 0 }),
      on: { pay: (ctx, cents) => (ctx.state.paid += cents) },
    });
    nodes.current.cluster.entities(wallet, { store: memoryStateStore(), stateLoss: 'accepted' });
    const user = newUser();
    for (const node of versions) {
      const Wallet = walletOf(nodes[node]);
      const wallets = nodes[node].cluster.entities(Wallet);
      nodes[node].web.expose(Wallet, { messages: ['pay'], to: () => wallets.get(user) });
      for (const version of versions) {
        const ref = testCluster.connect(version, node, user).client.ref<typeof Wallet>('wallet');
        expect(await nodes[version].packages.reliable(ref).ask.pay(5, { key: 'pay-1' })).toBe(5);
      }
    }
  });

  describe.for(versions)('a %s client at the gateway of the other version', (version) => {
    const node = otherVersion(version);

    test.for(versions)(
      'the client can ask, tell and stream from an actor on the %s node',
      async (hostNode) => {
        const user = newUser();
        const { room, errors } = testCluster.connect(version, node, user);
        const stream = room(hostNode).stream.lines(testCluster.nodes[hostNode].lines.length, {
          aheadMax: 2,
        });
        expect(await room(hostNode).ask.say('asked')).toEqual({ by: user, at: new Date(0) });
        room(hostNode).tell.post('told');
        await room(hostNode).reliable.tell.post('once', { key: 'a' });
        await room(hostNode).reliable.tell.post('twice', { key: 'a' });
        await room(hostNode).ask.say('last');
        const read: string[] = [];
        for await (const line of stream) if (read.push(line) === 4) break;
        expect(read).toEqual(['asked', 'told', 'once', 'last'].map((text) => `${user}: ${text}`));
        await expect(room(hostNode).ask.say(7 as never)).rejects.toMatchObject({
          code: 'ACTOR_PAYLOAD_INVALID',
          outcome: 'none',
        });
        expect(errors).toEqual([]);
      },
    );

    test('the client keeps its stream and its subscription when it renews its token', async () => {
      const user = newUser();
      let serial = 0;
      const { client, room } = testCluster.connect(version, node, () => `${user}:${(serial += 1)}`);
      const stream = room(node).stream.lines(testCluster.nodes[node].lines.length);
      const next = stream.next();
      const received = await subscribe(client);
      await eventually(() => expect(testCluster.nodes[node].acceptedTokens).toContain(`${user}:2`));
      await room(node).ask.say('renewed');
      expect((await next).value).toBe(`${user}: renewed`);
      await expectEveryValue(received);
    });

    test('a call with a revoked token rejects with ACTOR_UNAUTHENTICATED', async () => {
      const user = newUser();
      testCluster.nodes[node].revoked.add(user);
      const { client, room } = testCluster.connect(version, node, user);
      await expect(room(node).ask.say('hi')).rejects.toMatchObject({
        code: 'ACTOR_UNAUTHENTICATED',
        outcome: 'none',
      });
      expect(client.status).toBe('refused');
    });
  });

  describe.for(versions)('a %s client', (version) => {
    describe.for(versions)('whose session is on the %s node', (hostNode) => {
      const other = otherVersion(hostNode);

      test('the client resumes its session through either node, and each call runs once', async () => {
        const user = newUser();
        const { client, room, reconnectTo, errors } = testCluster.connect(version, hostNode, user);
        const { lines } = testCluster.nodes[hostNode];
        const from = lines.length;
        // Without `resume`, the stream would fail with its session.
        const stream = room(hostNode).stream.lines(from);
        const first = stream.next();
        await room(hostNode).ask.say('first');
        await first;
        const received = await subscribe(client);
        for (const next of [hostNode, other]) {
          const answer = room(hostNode).ask.say(`before ${next}`);
          reconnectTo(next);
          await Promise.all([answer, room(hostNode).reliable.tell.post(`after ${next}`)]);
          expect((await stream.next()).value).toBe(`${user}: before ${next}`);
          expect((await stream.next()).value).toBe(`${user}: after ${next}`);
          await expectEveryValue(received);
        }
        expect(testCluster.nodes[other].web.inspect()).toMatchObject({ relayed: 1 });
        expect([lines.length - from, errors]).toEqual([5, []]);
        await client.close();
        await eventually(() => expect(testCluster.nodes[other].web.inspect()).toMatchObject({ relayed: 0 }));
      });

      test('the client’s status becomes "refused" when the other node ends its user’s sessions', async () => {
        const user = newUser();
        const { client, room } = testCluster.connect(version, hostNode, user);
        await room(hostNode).ask.say('hi');
        await testCluster.nodes[other].web.end(user);
        await eventually(() => expect(client.status).toBe('refused'));
      });
    });
  });

  test.for(versions)('a %s client stops reconnecting once a gateway refuses its version', async (version) => {
    const { client, room, sockets } = testCluster.connect(version, 'current', () => newUser(), {
      version: 7,
    });
    await expect(room('current').ask.say('hi')).rejects.toMatchObject({
      code: 'ACTOR_PROTOCOL_MISMATCH',
      outcome: 'none',
      message: expect.stringContaining('Reload the page'),
      details: { reason: 'client-too-old' },
    });
    expect([client.status, sockets.length]).toEqual(['refused', 1]);
  });

  test.for(versions)('recheck() succeeds on the %s node', async (node) => {
    await expect(testCluster.nodes[node].web.recheck(newUser())).resolves.toBeUndefined();
  });

  test.for(versions)(
    "an actor without a schema on the %s node gets the schema's output",
    async (hostNode) => {
      const node = otherVersion(hostNode);
      const { packages, cluster, web } = testCluster.nodes[node];
      const { actor, ask, protocol } = testCluster.nodes[hostNode].packages;
      const echo = actor(protocol('echo', { echo: ask<unknown, unknown>() }), {
        on: { echo: (_, value) => value },
      });
      const { address } = testCluster.nodes[hostNode].cluster.system.spawn(echo);
      const order = z.object({ euros: z.number() }).transform(({ euros }) => ({ cents: euros * 100 }));
      const Till = packages.protocol('till', { echo: packages.ask(order as z.ZodType, z.unknown()) });
      web.expose(Till, { messages: ['echo'], to: () => cluster.ref(Till, address) });
      const till = testCluster.connect(node, node, newUser()).client.ref<typeof Till>('till');
      expect(await till.ask.echo({ euros: 1, isAdmin: true })).toEqual({ cents: 100 });
    },
  );

  test.for(versions)('cluster.subscribe on the %s node gets the values of both nodes', async (node) => {
    const { cluster, prices } = testCluster.nodes[node];
    await using feed = cluster.subscribe(prices);
    const received: number[] = [];
    void (async () => {
      for await (const value of feed) received.push(value);
    })();
    await feed.ready;
    await expectEveryValue(received);
    expect(feed.missed).toBe(0);
  });
}
