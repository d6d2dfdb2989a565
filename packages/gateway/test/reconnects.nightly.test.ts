// Tests what a lost connection does to streams, and to the calls that a client makes meanwhile.
import { durable, memoryStateStore, protocol, tell } from '@actor/core';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { collectStream, numbers, World } from './world.ts';

test('only a stream with resume ends with its connection, and both continue after the reconnect', async () => {
  const world = await World.of();
  const { lobby } = world.client();
  const reads = [
    collectStream(lobby.stream.lines({ after: 0 }, { resume: (last) => ({ after: last?.id ?? 0 }) })),
    collectStream(lobby.stream.lines({ after: 0 })),
  ];
  await world.settle(lobby.ask.say('one'));
  await world.pass(100);
  world.internet.only = 'none';
  world.wire.cut();
  await world.pass(100);
  expect(world.controls.signals.map(({ aborted }) => aborted)).toEqual([true, false]);
  world.internet.only = undefined;
  await world.settle(lobby.ask.say('two'));
  await world.pass(5_000);
  for (const { values } of reads) expect(values.map(({ text }) => text)).toEqual(['one', 'two']);
});

test.each([15, 60])(
  'after %i s offline at 50 tells a second, an ask is answered at once, and no tell is lost',
  async (seconds) => {
    const world = await World.of();
    const { client, lobby } = world.client();
    await world.settle(lobby.ask.me());
    world.internet.only = 'none';
    world.wire.cut();
    await world.pass(100);
    const reply = new Promise((resolve) => {
      client.onStatus((status) => {
        if (status === 'open') resolve(lobby.ask.me(undefined, { timeoutMs: 1_000 }));
      });
    });
    let accepted = 0;
    for (let step = 0; client.status !== 'open'; step++) {
      if (step === seconds * 50) world.internet.only = undefined;
      if (lobby.tell.post(String(accepted)) === 'accepted') accepted += 1;
      await world.pass(20);
    }
    await world.settle(reply);
    expect(accepted).toBeGreaterThanOrEqual(750);
    expect(world.texts).toEqual(numbers(accepted));
  },
);

test('a user who claims a backlog on each connection gets one allowance in all', async () => {
  const world = await World.of('a', { callsPerSecond: 1 });
  for (let session = 0; session < 3; session++) {
    const { say } = await world.raw({ hello: 1, token: 'eve', backlog: 100 });
    await say(...numbers(100).map((p) => ({ tell: null, to: 'room', key: 'lobby', m: 'post', p })));
  }
  // The second and third sessions also use their own first token.
  expect(world.texts).toHaveLength(120 + 2);
});

test('connections that break before their backlog is sent do not use up the allowance', async () => {
  const world = await World.of('a', { callsPerSecond: 1 });
  const hello = { hello: 1, token: 'eve', backlog: 100 };
  for (let attempt = 0; attempt < 2; attempt++) (await world.raw(hello)).wire.cut();
  const { say } = await world.raw(hello);
  await say(...numbers(100).map((p) => ({ tell: null, to: 'room', key: 'lobby', m: 'post', p })));
  expect(world.texts).toEqual(numbers(100));
});

test('a client that starts offline catches up too', async () => {
  const world = await World.of();
  world.internet.only = 'none';
  const { client, lobby } = world.client();
  for (const text of numbers(600)) lobby.tell.post(text);
  await world.pass(10_000);
  world.internet.only = undefined;
  while (client.status !== 'open') await world.pass(20);
  await world.settle(lobby.ask.me(undefined, { timeoutMs: 1_000 }));
  expect(world.texts).toEqual(numbers(600));
});

/** Queues 1,000 tells for an entity on node a while the client is offline, and reconnects it to the given node. */
async function catchUp(gateway: string, handlerMs: number, capacity: number) {
  const world = await World.of('ab');
  const Slow = protocol('slow', { post: tell(z.string()) });
  const texts: string[] = [];
  const slow = durable(Slow, {
    mailbox: { capacity, overflow: 'reject' },
    on: { post: async (_, text) => world.controls.pause(handlerMs).then(() => void texts.push(text)) },
  });
  world.node('a').entities(slow, { store: memoryStateStore(), stateLoss: 'accepted' });
  const to = () => world.node(gateway).entities(Slow).get('x');
  world.internet.gateways.get(gateway)?.exposures.add(Slow, { messages: ['post'], to });
  world.internet.only = gateway;
  const { client, lobby } = world.client();
  await world.settle(lobby.ask.me());
  world.internet.only = 'none';
  world.wire.cut();
  await world.pass(10_000);
  for (const text of numbers(1_000)) client.ref<typeof Slow>('slow').tell.post(text);
  world.internet.only = gateway;
  while (client.status !== 'open') await world.pass(20);
  return { world, lobby, texts };
}

test.each(['a', 'b'])(
  'a backlog goes as fast as its receiver, and does not overflow it (gateway %s)',
  async (gateway) => {
    const { world, texts } = await catchUp(gateway, 2, 150);
    await world.pass(3_000);
    expect(texts.length).toBe(1_000);
    expect(texts).toEqual(numbers(1_000));
  },
);

test.each([50, 10_000])(
  'a backlog for a blocked receiver goes at the normal rate (capacity %i)',
  async (capacity) => {
    const { world, lobby } = await catchUp('a', 60_000, capacity);
    const reply = lobby.ask.me(undefined, { timeoutMs: 10_000 });
    expect(await Promise.race([reply, world.pass(8_000)])).toBeUndefined();
    expect(await world.settle(reply)).toEqual({ name: 'ada' });
  },
);
