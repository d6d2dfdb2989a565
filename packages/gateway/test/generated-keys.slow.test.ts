import { reliable } from '@actor/client';
import { memoryStateStore } from '@actor/core';
import { expect, test } from 'vitest';
import { wallet, Wallet } from './wallet.ts';
import { World } from './world.ts';

const minuteMs = 60_000;

/** Node a hosts the wallet, and the client is connected to node b. */
async function openBank() {
  const world = await World.of('abc');
  const store = memoryStateStore()();
  for (const [name, node] of world.nodes) {
    const wallets =
      name === 'a'
        ? node.entities(wallet, {
            store: () => store,
            stateLoss: 'accepted',
            shards: 1,
            deduplicateForMs: 60 * minuteMs,
          })
        : node.entities(Wallet);
    world.internet.gateways
      .get(name)
      ?.exposures.add(Wallet, { messages: ['pay'], to: () => wallets.get('ada') });
  }
  await world.pass(5_000);
  world.internet.only = 'b';
  const { client, runtime } = world.client();
  const { ask } = reliable(client.ref<typeof Wallet>('wallet', 'ada'));
  await world.settle(ask.pay(1));
  const range = { from: Uint8Array.of(0), to: Uint8Array.of(255, 255, 255) };
  /** Lets time pass as a sleeping device sees it, and returns the number of stored replies. */
  const skip = async (ms: number): Promise<number> => {
    for (const one of [runtime, ...world.runtimes.values()]) one.jump(ms);
    await world.pass(7_000);
    return (await store.items.range(range, { limit: 10, maxBytes: 1e6 })).items.length;
  };
  return { world, ask, skip };
}

test("a client's generated key expires with its call, and no timeout retains it longer than a given key", async () => {
  const { world, ask, skip } = await openBank();
  await world.settle(Promise.all([ask.pay(1, { key: 'order-7' }), ask.pay(1, { timeoutMs: Infinity })]));
  expect([await skip(0), await skip(8 * minuteMs), await skip(83 * minuteMs)]).toEqual([3, 2, 0]);
});

test.each([
  [minuteMs, 2 * minuteMs, { spent: 20_000 }],
  [minuteMs, 20 * minuteMs, { code: 'ACTOR_ASK_TIMEOUT', outcome: 'unknown' }],
  [Infinity, 50 * minuteMs, { spent: 20_000 }],
  [Infinity, 100 * minuteMs, { code: 'ACTOR_REPLY_EXPIRED', outcome: 'unknown' }],
])(
  'a call with a timeout of %d ms runs once if the device sleeps for %d ms before the reply',
  async (timeoutMs, sleepMs, expected) => {
    const { world, ask, skip } = await openBank();
    world.wire.send = () => {};
    const paid = ask.pay(1, { timeoutMs }).catch((error: unknown) => error);
    await world.pass(500);
    world.crash('b');
    await skip(sleepMs);
    world.internet.only = 'c';
    expect(await world.settle(paid)).toMatchObject(expected);
    expect(await world.settle(ask.pay(1))).toMatchObject({ spent: 30_000 });
  },
);

test('a gateway that wakes up late does not run a call that the client has repeated elsewhere', async () => {
  const { world, ask } = await openBank();
  world.simulation.pause('b', 11 * minuteMs);
  world.internet.only = 'c';
  expect(await world.settle(ask.pay(1))).toMatchObject({ spent: 20_000 });
  await world.pass(12 * minuteMs);
  expect(await world.settle(ask.pay(1))).toMatchObject({ spent: 30_000 });
});

test.each([
  [1, true],
  [3, false],
])(
  'after a gateway has stood still for %d minutes, its sessions can be resumed: %s',
  async (minutes, isResumed) => {
    const world = await World.of('a');
    const { session } = await world.raw();
    world.simulation.pause('a', minutes * minuteMs);
    await world.pass(minutes * minuteMs + 100);
    const resumed = await world.raw({ hello: 1, token: 'eve', session, seen: 0 });
    expect(resumed.session === session).toBe(isResumed);
  },
);
