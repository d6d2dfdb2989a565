// Runs the tutorial's shop through a month of steady traffic from the same customers, with crashes and rolling
// restarts. The box office takes each sold seat back, so the shop's own data stays the same size, and any growth of
// the store is the library's.

import { reliable } from '@actor/core';
import { expect, test } from 'vitest';
import { isFullSizeOn } from '../../testkit/test/rotation.mjs';
import { seatCents } from '../../../examples/tickets/src/protocol.ts';
import { keyMaxBytes, SimulatedShop } from './simulated-shop.ts';

type Page = ReturnType<SimulatedShop['open']>;

const customerCount = 2;
const visitsPerDay = 2;
const giftCents = 1;

/** Makes every kind of call, with generated keys and with its own. Returns the id of the hold that was sold. */
async function visit({ show, wallet, buy }: Page, customer: number, key: string): Promise<number> {
  const holdId = await show.hold([customer]);
  await show.hold([customerCount + customer], { key }); // expires unpaid
  await expect(show.hold([customer])).rejects.toMatchObject({ refusal: { name: 'taken' } });
  await expect(buy(0)).rejects.toMatchObject({ details: { refusal: 'noSuchHold' } });
  expect(await buy(holdId)).toBe('too little money');
  await Promise.all([wallet.topUp(seatCents, { key }), wallet.topUp(seatCents, { key })]);
  expect(await Promise.all([buy(holdId), buy(holdId)])).toEqual(['sold', 'sold']);
  await wallet.topUp(2 * giftCents);
  await wallet.give({ to: `customer-${(customer + 1) % customerCount}`, cents: giftCents });
  await wallet.give({ to: `made-up-${customer}-${key}`, cents: giftCents });
  return holdId;
}

/** Restarts nodes during one visit of every third day, each time at another moment of the visit. */
async function disturb(shop: SimulatedShop, day: number): Promise<void> {
  await shop.sleep(day * 15);
  if (day % 9 === 2) await shop.crash([`node-${Math.floor(day / 9) % 3}`]);
  if (day % 9 === 5) await shop.restartOneByOne();
  if (day % 9 === 8) await shop.crash(shop.names);
}

/** Checks the seats and the money after each visit, and returns the store's largest size on each day. */
function simulateDays(days: number): Promise<number[]> {
  return SimulatedShop.run({ nodes: 3 }, async (shop) => {
    const pages = Array.from({ length: customerCount }, (_, customer) => shop.open(`customer-${customer}`));
    let takenSeats: string[] = [];
    shop.open('watcher').seats.subscribe(({ value = [] }) => {
      takenSeats = value.filter((status) => status !== 'free');
    });
    for (const { wallet } of pages) await wallet.topUp(1);
    const sizes: number[] = [];
    for (let round = 0; round < days * visitsPerDay; round += 1) {
      const day = Math.floor(round / visitsPerDay);
      const [holdIds] = await Promise.all([
        Promise.all(pages.map((page, customer) => visit(page, customer, `visit-${round}`))),
        round % visitsPerDay === 0 && disturb(shop, day),
      ]);
      await shop.skip(86_400_000 / visitsPerDay);
      sizes[day] = Math.max(sizes[day] ?? 0, shop.storedBytes);
      expect(takenSeats).toEqual(pages.map(() => 'sold'));
      for (const { wallet } of pages) expect(await wallet.balance()).toBe(1 + 2 * giftCents * (round + 1));
      for (const holdId of holdIds) await reliable(shop.node.app.shows.get('gala')).ask.release(holdId);
    }
    expect(shop.loggedErrors).toEqual([]);
    return sizes;
  });
}

/** Each visit passes its own key to the show and to a wallet. */
const keysPerDay = 2 * visitsPerDay * customerCount;
/** Leaves room for longer counters, and for the tombstone of a refused gift whose cleanup is interrupted. */
const growthMax = 1.02;
/** Ten days include each kind of restart. */
const lastDay = isFullSizeOn('Friday') ? 30 : 10;

test(
  `from day 2 to day ${lastDay}, the store grows only by the callers' keys`,
  { timeout: 900_000 },
  async () => {
    const sizes = (await simulateDays(lastDay)).slice(1);
    const withoutKeys = sizes.map((bytes, day) => bytes - day * keysPerDay * keyMaxBytes);
    expect(Math.max(...withoutKeys) / (sizes[0] ?? NaN), sizes.join(' ')).toBeLessThan(growthMax);
  },
);
