// Tests what one user can and can't do to the tutorial's shop through its gateway.

import { expect, test } from 'vitest';
import { heldSeatsMax, holdMs } from '../../../examples/tickets/src/protocol.ts';
import { SimulatedShop } from './simulated-shop.ts';

const refusal = (name: string) => ({ refusal: { name } });

test('every click on Buy says "sold" after a top-up, and the user pays once', () =>
  SimulatedShop.run({ nodes: 1 }, async (shop) => {
    const { show, wallet, buy } = shop.open('ada');
    const holdId = await show.hold([0]);
    expect(await buy(holdId)).toBe('too little money');
    await wallet.topUp(2_000);
    const clicks = [0, 0, 2, 5, 10, 20, 50, 500].map((ms) => shop.sleep(ms).then(() => buy(holdId)));
    expect(new Set(await Promise.all(clicks))).toEqual(new Set(['sold']));
    await wallet.topUp(2_000);
    await shop.skip(86_400_000);
    expect([await buy(holdId), await wallet.balance()]).toEqual(['sold', 2_000]);
    await expect(shop.open('bob').buy(holdId)).rejects.toMatchObject(refusal('WORKFLOW_CANCELLED'));
  }));

test("a user holds only a few seats at a time, and can't pose as the box office", () =>
  SimulatedShop.run({ nodes: 1 }, async (shop) => {
    const { show, wallet, buy, seats } = shop.open('box-office');
    await wallet.topUp(2_000);
    const holdId = await shop.node.app.shows.get('gala').ask.hold([100]);
    await expect(buy(holdId)).rejects.toMatchObject({ details: { refusal: 'noSuchHold' } });
    for (let seat = 0; seat < heldSeatsMax; seat += 1) await show.hold([seat]);
    await expect(show.hold([99])).rejects.toMatchObject(refusal('tooMany'));
    await shop.skip(holdMs + 60_000);
    expect(new Set(await seats.get())).toEqual(new Set(['free']));
    await show.hold([99]);
  }));
