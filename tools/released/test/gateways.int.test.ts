// Clients, gateways and nodes of a release work with today's, in both directions.
// @module-tag long
import type { Client } from '@actor/client';
import type { Topic } from '@actor/core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { z } from 'zod';
import { releases } from '../programs.mjs';
import { eventually, type GatewayCluster, otherThan, startCluster, type Version } from './gateway-cluster.ts';

const versions: readonly Version[] = ['released', 'current'];
const withoutGateway = ['e5a0424', '7e99e9b5'];

describe.for(releases().filter((release) => !withoutGateway.includes(release)))('release %s', (release) => {
  let world: GatewayCluster;
  let users = 0;
  let price = 0;
  beforeAll(async () => void (world = await startCluster(release)));
  afterAll(() => world.stop());

  const newUser = (): string => `user-${(users += 1)}`;
  const publish = (node: Version): number => {
    const { cluster, prices } = world.nodes[node];
    cluster.publish(prices, (price += 1));
    return price;
  };

  /** A released node doesn't confirm subscriptions, so both nodes publish until a value of each has arrived. */
  async function warmUp(heard: number[]): Promise<void> {
    for (const node of versions) {
      const first = price + 1;
      await eventually(() => {
        if (heard.some((value) => value >= first)) return;
        throw new Error(`No value has arrived before ${publish(node)}.`);
      });
      const last = publish(node);
      await eventually(() => expect(heard).toContain(last));
    }
  }

  async function expectEveryValue(heard: number[]): Promise<void> {
    for (const node of versions) {
      const from = heard.length;
      const published = [publish(node), publish(node), publish(node)];
      await eventually(() => expect(heard.slice(from)).toEqual(published));
    }
  }

  async function subscribe(client: Client): Promise<number[]> {
    const heard: number[] = [];
    // A released client has no `ready`.
    await client.subscribe<Topic<number>>('prices', (value) => heard.push(value)).ready;
    await warmUp(heard);
    return heard;
  }

  describe.for(versions)('a %s client at the gateway of the other version', (version) => {
    const node = otherThan(version);

    test.for(versions)('asks, tells and reads a stream of an actor on the %s node', async (home) => {
      const user = newUser();
      const { room, errors } = world.connect(version, node, user);
      const stream = room(home).stream.lines(world.nodes[home].lines.length, { aheadMax: 2 });
      expect(await room(home).ask.say('asked')).toEqual({ by: user, at: new Date(0) });
      room(home).tell.post('told');
      await room(home).reliable.tell.post('once', { key: 'a' });
      await room(home).reliable.tell.post('twice', { key: 'a' });
      await room(home).ask.say('last');
      const read: string[] = [];
      for await (const line of stream) if (read.push(line) === 4) break;
      expect(read).toEqual(['asked', 'told', 'once', 'last'].map((text) => `${user}: ${text}`));
      await expect(room(home).ask.say(7 as never)).rejects.toMatchObject({
        code: 'ACTOR_PAYLOAD_INVALID',
        outcome: 'none',
      });
      expect(errors).toEqual([]);
    });

    test('keeps its stream and its subscription when it renews its token', async () => {
      const user = newUser();
      let serial = 0;
      const { client, room } = world.connect(version, node, () => `${user}:${(serial += 1)}`);
      const stream = room(node).stream.lines(world.nodes[node].lines.length);
      const next = stream.next();
      const heard = await subscribe(client);
      await eventually(() => expect(world.nodes[node].acceptedTokens).toContain(`${user}:2`));
      await room(node).ask.say('renewed');
      expect((await next).value).toBe(`${user}: renewed`);
      await expectEveryValue(heard);
    });

    test('is refused when its token is not accepted', async () => {
      const user = newUser();
      world.nodes[node].revoked.add(user);
      const { client, room } = world.connect(version, node, user);
      await expect(room(node).ask.say('hi')).rejects.toMatchObject({
        code: 'ACTOR_UNAUTHENTICATED',
        outcome: 'none',
      });
      expect(client.status).toBe('refused');
    });
  });

  describe.for(versions)('a %s client', (version) => {
    describe.for(versions)('whose session is on the %s node', (home) => {
      const other = otherThan(home);

      test('resumes it there and through the other node, and each call runs once', async () => {
        const user = newUser();
        const { client, room, cut, errors } = world.connect(version, home, user);
        const { lines } = world.nodes[home];
        const from = lines.length;
        // Without `resume`, the stream would fail with its session.
        const stream = room(home).stream.lines(from);
        const first = stream.next();
        await room(home).ask.say('first');
        await first;
        const heard = await subscribe(client);
        for (const next of [home, other]) {
          const answer = room(home).ask.say(`before ${next}`);
          cut(next);
          await Promise.all([answer, room(home).reliable.tell.post(`after ${next}`)]);
          expect((await stream.next()).value).toBe(`${user}: before ${next}`);
          expect((await stream.next()).value).toBe(`${user}: after ${next}`);
          await expectEveryValue(heard);
        }
        expect(world.nodes[other].web.inspect()).toMatchObject({ relayed: 1 });
        expect([lines.length - from, errors]).toEqual([5, []]);
        await client.close();
        await eventually(() => expect(world.nodes[other].web.inspect()).toMatchObject({ relayed: 0 }));
      });

      test('is refused when the other node ends the sessions of its user', async () => {
        const user = newUser();
        const { client, room } = world.connect(version, home, user);
        await room(home).ask.say('hi');
        await world.nodes[other].web.end(user);
        await eventually(() => expect(client.status).toBe('refused'));
      });
    });
  });

  test('recheck names the released gateway that cannot do it, which keeps working', async () => {
    const user = newUser();
    await expect(world.nodes.current.web.recheck(user)).rejects.toMatchObject({
      code: 'ACTOR_UNKNOWN_MESSAGE',
      message: expect.stringContaining('older release'),
    });
    await world.nodes.current.web.end(user);
  });

  test.for(versions)("an actor without a schema on the %s node gets the schema's output", async (home) => {
    const node = otherThan(home);
    const { packages, cluster, web } = world.nodes[node];
    const { actor, ask, protocol } = world.nodes[home].packages;
    const echo = actor(protocol('echo', { echo: ask<unknown, unknown>() }), {
      on: { echo: (_, value) => value },
    });
    const { address } = world.nodes[home].cluster.system.spawn(echo);
    const order = z.object({ euros: z.number() }).transform(({ euros }) => ({ cents: euros * 100 }));
    const Till = packages.protocol('till', { echo: packages.ask(order as z.ZodType, z.unknown()) });
    web.expose(Till, { messages: ['echo'], to: () => cluster.ref(Till, address) });
    const till = world.connect(node, node, newUser()).client.ref<typeof Till>('till');
    expect(await till.ask.echo({ euros: 1, isAdmin: true })).toEqual({ cents: 100 });
  });

  test.for(versions)('cluster.subscribe on the %s node gets the values of both nodes', async (node) => {
    const { cluster, prices } = world.nodes[node];
    await using feed = cluster.subscribe(prices);
    const heard: number[] = [];
    void (async () => {
      for await (const value of feed) heard.push(value);
    })();
    await feed.ready;
    await warmUp(heard);
    await expectEveryValue(heard);
    expect(feed.missed).toBe(0);
  });
});
