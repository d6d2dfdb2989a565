import { reliable } from '@actor/client';
import {
  actor,
  type ActorRef,
  ask,
  durable,
  memoryStateStore,
  protocol,
  type Protocol,
  tell,
  withHeaders,
} from '@actor/core';
import { beforeEach, describe, expect, test } from 'vitest';
import { z } from 'zod';
import type { Access } from '../src/index.ts';
import { runs, Till, till } from './till.ts';
import { numbers, collectStream, World } from './world.ts';

beforeEach(() => void Object.assign(runs, { payload: [], reply: [] }));

/** Exposes an actor of node a at every gateway, and sends new clients to `gateway`. */
async function exposing(exposed: Protocol, spawn: (world: World) => ActorRef, gateway: string) {
  const world = await World.of('ab');
  const { address } = spawn(world);
  for (const [name, { exposures }] of world.internet.gateways) {
    const to = (): unknown => world.node(name).ref(exposed, address);
    exposures.add(exposed, { messages: [...exposed.methods.keys()], to });
  }
  world.internet.only = gateway;
  return { world, client: world.client().client };
}

const spawnTill = (world: World) => world.node('a').system.spawn(till) as ActorRef;

describe.each([
  { where: 'the same node', gateway: 'a', payloadRuns: [1, 2, 3, 4] },
  // The gateway also runs the schema on its own output, and discards the result.
  { where: 'another node', gateway: 'b', payloadRuns: [1, 2, 3, 4, 100, 200, 300, 400] },
])('with the actor on $where', ({ gateway, payloadRuns }) => {
  test.each(['directly', 'resent through a relay'])(
    'a schema is applied exactly once to calls that are sent %s',
    async (way) => {
      const { world, client } = await exposing(Till, spawnTill, gateway);
      const ref = client.ref<typeof Till>('till');
      await world.settle(ref.ask.received());
      if (way !== 'directly') world.wire.stall();
      const paid = ref.ask.pay(1);
      ref.tell.tip(2);
      const tipped = reliable(ref).tell.tip(3);
      const watched = collectStream(ref.stream.watch(4));
      if (way !== 'directly') {
        await world.pass(50);
        world.internet.only = gateway === 'a' ? 'b' : 'a';
        world.wire.cut();
      }
      expect(await world.settle(Promise.all([paid, tipped]))).toEqual([200, undefined]);
      expect(await world.settle(ref.ask.received())).toEqual([100, 200, 300, 400]);
      expect(watched.values).toEqual([800]);
      expect([runs.payload.toSorted((a, b) => a - b), runs.reply]).toEqual([payloadRuns, [100, 400]]);
    },
  );

  test('an invalid payload is rejected at the gateway', async () => {
    const { world, client } = await exposing(Till, spawnTill, gateway);
    const ref = client.ref<typeof Till>('till');
    ref.tell.tip('one' as never);
    expect(await world.settle(ref.ask.received())).toEqual([]);
    expect(world.errors).toMatchObject([{ code: 'ACTOR_PAYLOAD_INVALID' }]);
  });

  /** Returns what a handler receives when the exposed protocol has one schema and the actor's has another. */
  async function received(
    exposedSchema: z.ZodType,
    actorSchema: z.ZodType | undefined,
    payload: unknown,
    actorProtocol = actorSchema === exposedSchema ? 'outer' : 'inner',
  ) {
    const Inner = protocol(actorProtocol, { echo: ask(actorSchema as z.ZodType) });
    const Outer = protocol('outer', { echo: ask(exposedSchema, z.unknown()) });
    const echo = actor(Inner, { on: { echo: (_, value) => value as never } });
    const { world, client } = await exposing(
      Outer,
      (of) => of.node('a').system.spawn(echo) as ActorRef,
      gateway,
    );
    return world.settle(client.ref<typeof Outer>('outer').ask.echo(payload));
  }

  test('an actor without a schema never gets fields that the exposed schema strips', async () => {
    const schema = z.object({ users: z.array(z.object({ name: z.string() })) });
    const payload = { users: [{ name: 'eve', isAdmin: true }], isAdmin: true };
    expect(await received(schema, undefined, payload)).toEqual({ users: [{ name: 'eve' }] });
  });

  test('an actor without a schema gets transformed values and generated defaults, and no unknown field', async () => {
    let ids = 0;
    const schema = z
      .object({ euros: z.number(), id: z.number().default(() => (ids += 1)) })
      .transform(({ euros, id }) => ({ cents: euros * 100, id }));
    expect(await received(schema, undefined, { euros: 1, isAdmin: true })).toEqual({ cents: 100, id: 1 });
  });

  test("if the gateway and the target actor have different schemas for a message, the gateway's schema is applied first and the actor's second", async () => {
    const times = (factor: number) => z.number().transform((value) => value * factor);
    expect(await received(times(100), times(2), 1)).toBe(200);
  });

  test("a field that the gateway's schema strips does not reach the actor, even if the actor's own schema allows it", async () => {
    const exposed = z.object({ name: z.string().trim() });
    const own = z.object({ name: z.string(), isAdmin: z.boolean().default(false) });
    const payload = { name: ' eve ', isAdmin: true };
    expect(await received(exposed, own, payload, 'outer')).toEqual({ name: 'eve', isAdmin: false });
  });

  test("interceptors see the parsed payload, and the handler's own outgoing messages are still validated", async () => {
    const Shop = protocol('shop', {
      pay: ask(
        z.number().transform((euros) => euros * 100),
        z.unknown(),
      ),
    });
    const seen: unknown[] = [];
    const last = actor(Shop, { on: { pay: (_, cents) => cents } });
    const first = actor(Shop, {
      interceptors: [{ handle: ({ payload, headers }, next) => (seen.push(payload, headers), next()) }],
      on: { pay: async (ctx, cents) => [cents, await ctx.spawn(last).ask.pay(2)] },
    });
    const { world, client } = await exposing(
      Shop,
      (of) => of.node('a').system.spawn(first) as ActorRef,
      gateway,
    );
    expect(await world.settle(client.ref<typeof Shop>('shop').ask.pay(1))).toEqual([100, 200]);
    expect(seen).toEqual([100, { subject: 'ada' }]);
  });

  test("the actor's own schema still validates a payload that the gateway has accepted", async () => {
    await expect(received(z.number(), z.number().max(5), 6)).rejects.toMatchObject({
      code: 'ACTOR_PAYLOAD_INVALID',
    });
  });

  test('a schema transform may rename the fields of a payload', async () => {
    const schema = z
      .object({ euros: z.number().optional() })
      .transform(({ euros = 0 }) => ({ cents: euros * 100 }));
    expect(await received(schema, schema, { euros: 1 })).toEqual({ cents: 100 });
  });

  test('a schema transform may mutate the payload in place', async () => {
    const schema = z.any().transform((order: { amount: number }) => ((order.amount *= 100), order));
    expect(await received(schema, schema, { amount: 1 })).toEqual({ amount: 100 });
  });
});

test('a payload is still validated if its message wrongly carries the header that marks a payload as already validated', async () => {
  const world = await World.of('ab');
  const remote = withHeaders(world.node('b').ref(Till, spawnTill(world).address), { $parsed: 'till pay' });
  const Buyer = protocol('buyer', { buy: ask<void, number>() });
  const buyer = world.node('b').system.spawn(actor(Buyer, { on: { buy: () => remote.ask.pay(1) } }));
  expect(await world.settle(buyer.ask.buy())).toBe(200);
});

describe('entities, with the gateway on node b', () => {
  /** Sends one payload to eight entities spread over the hosts, and returns the distinct results. */
  async function received(
    hosts: string,
    [exposed, own = exposed]: readonly [z.ZodType, z.ZodType?],
    payload: unknown,
    read: (value: never) => unknown = JSON.stringify,
  ) {
    const Echo = protocol('echo', { echo: ask(exposed, z.unknown()) });
    const echo = actor(protocol('echo', { echo: ask(own, z.unknown()) }), {
      on: { echo: (_, value) => read(value as never) },
    });
    const world = await World.of('ab');
    for (const name of hosts) world.node(name).entities(echo);
    await world.pass(5_000);
    const echoes = world.node('b').entities(Echo);
    const to = ({ key }: Access): unknown => echoes.get(key);
    world.internet.gateways.get('b')?.exposures.add(Echo, { messages: ['echo'], to });
    world.internet.only = 'b';
    const { client } = world.client();
    const all = numbers(8).map((key) => client.ref<typeof Echo>('echo', key).ask.echo(payload));
    return [...new Set(await world.settle(Promise.all(all)))];
  }

  const cents = z.object({ amount: z.number().transform((euros) => euros * 100) });

  test.each(['ab', 'a'])('entities hosted on %s get a payload that was transformed once', async (hosts) => {
    expect(await received(hosts, [cents], { amount: 1, isAdmin: true })).toEqual(['{"amount":100}']);
  });

  test("if an entity has a different schema than the gateway, the payload passes through the gateway's schema and then the entity's", async () => {
    const own = z.object({ amount: z.number(), isAdmin: z.boolean().default(false) });
    expect(await received('ab', [cents, own], { amount: 1, isAdmin: true })).toEqual([
      '{"amount":100,"isAdmin":false}',
    ]);
  });

  test('entities receive the class instance that a transform creates', async () => {
    const schema = z.string().transform((text) => new URL(text));
    expect(await received('ab', [schema], 'https://shop.test/', (url: URL) => url.hostname)).toEqual([
      'shop.test',
    ]);
  });
});

test.each(['a', 'b'])(
  "a repeated tell is compared by the client's input, through gateway %s",
  async (gateway) => {
    let ids = 0;
    const schema = z.object({ text: z.string(), id: z.number().default(() => (ids += 1)) });
    const Board = protocol('board', { post: tell(schema) });
    const posts: string[] = [];
    const board = durable(Board, { state: () => ({}), on: { post: (_, { text }) => void posts.push(text) } });
    const spawn = (world: World): ActorRef => {
      world.node('b').entities(Board);
      const boards = world.node('a').entities(board, { store: memoryStateStore(), stateLoss: 'accepted' });
      return boards.get('x');
    };
    const { world, client } = await exposing(Board, spawn, gateway);
    await world.pass(5_000);
    const post = (text: string) =>
      world.settle(reliable(client.ref<typeof Board>('board')).tell.post({ text }, { key: 'k' }));
    await post('hi');
    await post('hi');
    await expect(post('bye')).rejects.toMatchObject({ code: 'ACTOR_KEY_REUSED' });
    expect(posts).toEqual(['hi']);
  },
);
