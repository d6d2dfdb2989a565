// Tests that money and seats add up. Time is simulated, so waiting for a hold to expire takes no real time.

import { isRefusal } from '@actor/core';
import { type TestTools, testWorkflow } from '@actor/workflow/testkit';
import { expect, test } from 'vitest';
import { holdMs, Show, Wallet } from '../src/protocol.ts';
import { purchase } from '../src/purchase.ts';
import { show as realShow } from '../src/show.ts';
import { wallet } from '../src/wallet.ts';

const buyer = { subject: 'ada' };
const order = { showId: 'gala', holdId: 1 };
const noSuchHold = { code: 'WORKFLOW_CANCELLED', cause: { refusal: { name: 'noSuchHold' } } };

/** The calls of `testWorkflow` have no subject, so this show gives each hold to the buyer. */
const show: typeof realShow = {
  ...realShow,
  definition: {
    ...realShow.definition,
    on: {
      ...realShow.definition.on,
      hold(ctx, seats) {
        const id = realShow.definition.on.hold(ctx, seats);
        for (const hold of ctx.state.holds) hold.user = buyer.subject;
        return id;
      },
    },
  },
};

/** Holds seats 0 and 1, which cost 4,000 cents, and gives the buyer `cents`. */
async function prepare({ entities }: TestTools, cents: number) {
  const gala = entities(Show).get('gala').ask;
  const money = entities(Wallet).get(buyer.subject).ask;
  await gala.hold([0, 1]);
  await money.topUp(cents);
  const isFree = (seat: number) =>
    gala.hold([seat]).then(
      () => true,
      (error: unknown) => (isRefusal(error, Show, 'taken') ? false : Promise.reject(error as Error)),
    );
  return { gala, money, isFree };
}

/** Returns a copy of an entity type whose handler for the message `name` waits until `resume` is called. */
function pause(entity: typeof show | typeof wallet, name: string) {
  let resume!: () => void;
  const resumed = new Promise<void>((resolve) => (resume = resolve));
  const on = entity.definition.on as Record<string, (...given: unknown[]) => unknown>;
  const handler = async (...given: unknown[]) => {
    await resumed;
    return on[name]?.(...given);
  };
  return {
    resume,
    paused: { ...entity, definition: { ...entity.definition, on: { ...on, [name]: handler } } },
  };
}

test('a purchase succeeds after a top-up and charges once, wherever it crashes', async () => {
  const { crashes } = await testWorkflow(
    purchase,
    async (purchases, tools) => {
      const { money, isFree } = await prepare(tools, 3_000);
      expect(await purchases.get('1').run(order, buyer)).toBe('too little money');
      await money.topUp(6_000);
      expect(await purchases.get('2').run(order, buyer)).toBe('sold');
      expect(await purchases.get('3').run(order, buyer)).toBe('sold');
      await tools.sleep(holdMs);
      expect([await money.balance(), await isFree(0)]).toEqual([5_000, false]);
    },
    { entities: [show, wallet], crashes: true },
  );
  expect(crashes).toBeGreaterThan(0);
});

test("a user can't buy another user's hold", async () => {
  await testWorkflow(
    purchase,
    async (purchases, tools) => {
      await prepare(tools, 4_000);
      const bob = tools.entities(Wallet).get('bob').ask;
      await bob.topUp(4_000);
      await expect(purchases.get('1').run(order, { subject: 'bob' })).rejects.toMatchObject(noSuchHold);
      expect(await bob.balance()).toBe(4_000);
    },
    { entities: [show, wallet] },
  );
});

test.each([
  { minutes: 11, areFree: [true, false] },
  { minutes: 16, areFree: [true, true] },
])('holds from minutes 0 and 5 expire separately: minute $minutes', async ({ minutes, areFree }) => {
  await testWorkflow(
    purchase,
    async (_, tools) => {
      const { gala, isFree } = await prepare(tools, 1);
      await tools.sleep(5 * 60_000);
      await gala.hold([2]);
      await tools.sleep((minutes - 5) * 60_000);
      expect([await isFree(0), await isFree(2)]).toEqual(areFree);
    },
    { entities: [show, wallet] },
  );
});

test('a hold that expires during the payment is refunded', async () => {
  const { paused, resume } = pause(wallet, 'pay');
  await testWorkflow(
    purchase,
    async (purchases, tools) => {
      const { money, isFree } = await prepare(tools, 4_000);
      await tools.sleep(holdMs - 1_000);
      await purchases.get('1').start(order, buyer);
      await tools.sleep(2_000);
      expect(await purchases.get('1').status()).toMatchObject({ state: 'waiting' });
      resume();
      await expect(purchases.get('1').result()).rejects.toMatchObject(noSuchHold);
      expect([await money.balance(), await isFree(0)]).toEqual([4_000, true]);
    },
    { entities: [show, paused] },
  );
});

test('if two purchases pay for the same hold, one is refunded', async () => {
  const { paused, resume } = pause(wallet, 'pay');
  await testWorkflow(
    purchase,
    async (purchases, tools) => {
      const { money, isFree } = await prepare(tools, 8_000);
      for (const id of ['1', '2']) await purchases.get(id).start(order, buyer);
      resume();
      expect(await purchases.get('1').result()).toBe('sold');
      await expect(purchases.get('2').result()).rejects.toMatchObject(noSuchHold);
      expect([await money.balance(), await isFree(0)]).toEqual([4_000, false]);
    },
    { entities: [paused, show] },
  );
});

test('a purchase that is cancelled during the sale returns the money and the seats', async () => {
  const { paused, resume } = pause(show, 'sell');
  await testWorkflow(
    purchase,
    async (purchases, tools) => {
      const { money, isFree } = await prepare(tools, 4_000);
      await purchases.get('1').start(order, buyer);
      expect(await money.balance()).toBe(0);
      await purchases.get('1').cancel('changed my mind');
      resume();
      await expect(purchases.get('1').result()).rejects.toMatchObject({ code: 'WORKFLOW_CANCELLED' });
      expect([await money.balance(), await isFree(0)]).toEqual([4_000, true]);
    },
    { entities: [paused, wallet] },
  );
});
