import { reliable } from '@actor/client';
import { memoryStateStore, refuse } from '@actor/core';
import { expect, test } from 'vitest';
import type { Access } from '../src/index.ts';
import { wallet, Wallet } from './wallet.ts';
import { World } from './world.ts';

/** Node a hosts the wallets. The gateways of b and c only know their protocol. */
async function openBank(gateway: string) {
  const world = await World.of('abc');
  const access = { isAllowed: true, isRefused: false };
  for (const name of 'abc') {
    const node = world.node(name);
    const wallets =
      name === 'a'
        ? node.entities(wallet, { store: memoryStateStore(), stateLoss: 'accepted', shards: 4 })
        : node.entities(Wallet);
    const to = ({ key }: Access): unknown => {
      if (access.isRefused) throw refuse(Wallet, 'tooMuch', { spent: 0 });
      return access.isAllowed && wallets.get(key);
    };
    world.internet.gateways.get(name)?.exposures.add(Wallet, { messages: ['pay', 'note'], to });
  }
  await world.pass(5_000);
  world.internet.only = gateway;
  const walletOf = (token: string) =>
    reliable(world.client({ token }).client.ref<typeof Wallet>('wallet', 'shared'));
  return { world, access, walletOf };
}

const key = { key: 'order-7' };

test.each(['a', 'b'])(
  'a repeated ask gets its stored reply through the schema, and only while its user is authorized (gateway %s)',
  async (gateway) => {
    const { world, access, walletOf } = await openBank(gateway);
    const [ada, bob] = [walletOf('ada'), walletOf('bob')];
    const first = { by: 'ada', spent: 10_000 };
    expect(await world.settle(Promise.all([ada.ask.pay(1, key), ada.ask.pay(1, key)]))).toEqual([
      first,
      first,
    ]);
    expect(await world.settle(bob.ask.pay(1, key))).toEqual({ by: 'bob', spent: 20_000 });
    expect(await world.settle(ada.ask.pay(1, key))).toEqual(first);
    expect(await world.failure(ada.ask.pay(2, key))).toMatchObject({
      code: 'ACTOR_KEY_REUSED',
      outcome: 'none',
    });
    access.isAllowed = false;
    expect(await world.failure(ada.ask.pay(1, key))).toMatchObject({ code: 'ACTOR_FORBIDDEN' });
    expect(world.internet.wires.flatMap(({ down }) => down).join()).not.toContain('hunter2');
  },
);

test('a repeated ask gets the stored refusal', async () => {
  const { world, walletOf } = await openBank('b');
  const ada = walletOf('ada');
  const refused = { refusal: { name: 'tooMuch' }, details: { spent: 0 } };
  expect(await world.failure(ada.ask.pay(11, key))).toMatchObject(refused);
  await world.settle(ada.ask.pay(1));
  expect(await world.failure(ada.ask.pay(11, key))).toMatchObject(refused);
});

test('a repeat matches on every gateway, even if the schema adds a default that differs each time', async () => {
  const { world, walletOf } = await openBank('a');
  const ids = new Set<number>();
  for (const gateway of 'abca') {
    world.internet.only = gateway;
    ids.add(await world.settle(walletOf('ada').ask.note({ text: 'hi' }, key)));
  }
  expect(ids.size).toBe(1);
  expect(await world.failure(walletOf('ada').ask.note({ text: 'ho' }, key))).toMatchObject({
    code: 'ACTOR_KEY_REUSED',
  });
});

test('an ask whose reply is lost with its gateway takes effect once, and gets the reply from another gateway', async () => {
  const { world, walletOf } = await openBank('b');
  const ada = walletOf('ada');
  await world.settle(ada.ask.pay(1));
  const lost: string[] = [];
  world.wire.send = (text) => void lost.push(text);
  const paid = ada.ask.pay(1);
  await world.pass(500);
  expect(lost.join()).toContain('20000');
  world.internet.only = 'c';
  world.crash('b');
  expect(await world.settle(paid)).toEqual({ by: 'ada', spent: 20_000 });
  expect(await world.settle(ada.ask.pay(1))).toEqual({ by: 'ada', spent: 30_000 });
});

test.each([
  ['the stored refusal covers all attempts', 11, false, 'none'],
  ['a refusal by `to` says nothing about the earlier attempt', 1, true, 'unknown'],
])('after a lost reply, %s', async (_, euros, isRefused, outcome) => {
  const { world, access, walletOf } = await openBank('b');
  const ada = walletOf('ada');
  await world.settle(ada.ask.pay(1));
  world.wire.send = () => {};
  const paid = ada.ask.pay(euros);
  await world.pass(500);
  access.isRefused = isRefused;
  world.internet.only = 'c';
  world.crash('b');
  expect(await world.failure(paid)).toMatchObject({ code: 'ACTOR_REFUSED', outcome });
});

test('a reliable ask does not run if its receiver is not durable or its frame has no key', async () => {
  const world = await World.of('ab');
  expect(await world.failure(reliable(world.client().lobby).ask.say('hi'))).toMatchObject({
    code: 'ACTOR_CONFIG_INVALID',
    outcome: 'none',
    message: expect.stringContaining('durable()'),
  });
  const { say, frames } = await world.raw();
  await say(
    { ask: 1, to: 'room', m: 'reliable:say', p: 'hi' },
    { ask: 2, to: 'room', m: 'reliable:post', p: 'hi', once: 'k' },
  );
  expect(frames('error').map(({ code }) => code)).toEqual(['ACTOR_PAYLOAD_INVALID', 'ACTOR_UNKNOWN_MESSAGE']);
  expect(world.texts).toEqual([]);
});
