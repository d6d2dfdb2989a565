import { reliable } from '@actor/client';
import { actor, type ActorRef, ask, protocol, type Protocol } from '@actor/core';
import { beforeEach, describe, expect, test } from 'vitest';
import { z } from 'zod';
import { runs, Till, till } from './till.ts';
import { reading, World } from './world.ts';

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
  { where: 'another node', gateway: 'b', payloadRuns: [1, 1, 2, 2, 3, 3, 4, 4] },
])('with the actor on $where', ({ gateway, payloadRuns }) => {
  test.each(['directly', 'resent through a relay'])('schemas apply once to calls sent %s', async (way) => {
    const { world, client } = await exposing(Till, spawnTill, gateway);
    const ref = client.ref<typeof Till>('till');
    await world.settle(ref.ask.received());
    if (way !== 'directly') world.wire.stall();
    const paid = ref.ask.pay(1);
    ref.tell.tip(2);
    const tipped = reliable(ref).tell.tip(3);
    const watched = reading(ref.stream.watch(4));
    if (way !== 'directly') {
      await world.pass(50);
      world.internet.only = gateway === 'a' ? 'b' : 'a';
      world.wire.cut();
    }
    expect(await world.settle(Promise.all([paid, tipped]))).toEqual([200, undefined]);
    expect(await world.settle(ref.ask.received())).toEqual([100, 200, 300, 400]);
    expect(watched.values).toEqual([800]);
    expect([runs.payload.toSorted((a, b) => a - b), runs.reply]).toEqual([payloadRuns, [100, 400]]);
  });

  test('an invalid payload is rejected at the gateway', async () => {
    const { world, client } = await exposing(Till, spawnTill, gateway);
    const ref = client.ref<typeof Till>('till');
    ref.tell.tip('one' as never);
    expect(await world.settle(ref.ask.received())).toEqual([]);
    expect(world.errors).toMatchObject([{ code: 'ACTOR_PAYLOAD_INVALID' }]);
  });

  /** Returns what a handler receives when the exposed protocol has one schema and the actor's has another. */
  async function received(exposedSchema: z.ZodType, actorSchema: z.ZodType | undefined, payload: unknown) {
    const Inner = protocol('inner', { echo: ask(actorSchema as z.ZodType) });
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

  test("the actor's own schema still validates", async () => {
    await expect(received(z.number(), z.number().max(5), 6)).rejects.toMatchObject({
      code: 'ACTOR_PAYLOAD_INVALID',
    });
  });

  test('a transform may rename fields', async () => {
    const schema = z
      .object({ euros: z.number().optional() })
      .transform(({ euros = 0 }) => ({ cents: euros * 100 }));
    expect(await received(schema, schema, { euros: 1 })).toEqual({ cents: 100 });
  });

  test('a transform may change its argument in place', async () => {
    const schema = z.any().transform((order: { amount: number }) => ((order.amount *= 100), order));
    expect(await received(schema, schema, { amount: 1 })).toEqual({ amount: 100 });
  });
});
