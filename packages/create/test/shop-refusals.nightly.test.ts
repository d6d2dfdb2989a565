// Tests that one user can't fill the store of the tutorial's shop with calls that are refused.

import { expect, test } from 'vitest';
import { keyMaxBytes, SimulatedShop } from './simulated-shop.ts';

const refusal = (name: string) => ({ refusal: { name } });

test('refused purchases take limited space, whatever their keys', () =>
  SimulatedShop.run({ nodes: 1 }, async (shop) => {
    const { show, buy } = shop.open('eve');
    const holdId = await show.hold([0]);
    await expect(buy(holdId, '', 'made-up')).rejects.toMatchObject({ code: 'ACTOR_PAYLOAD_INVALID' });
    const sizes: number[] = [];
    for (let round = 0; round < 70; round += 1) {
      expect(await buy(holdId, `with-${round}`)).toBe('too little money');
      await expect(buy(0, `without-${round}`)).rejects.toMatchObject(refusal('WORKFLOW_CANCELLED'));
      sizes.push(shop.storedBytes);
    }
    // An id remembers its last 100 runs.
    expect(Math.max(...sizes.slice(60))).toBeLessThan(Math.max(...sizes.slice(0, 60)) + 200);
  }));

test('gifts to made-up names return, and they and refused holds leave only their keys in the store', () =>
  SimulatedShop.run({ nodes: 1 }, async (shop) => {
    const { show, wallet } = shop.open('eve');
    await wallet.topUp(20);
    const measureRound = async (round: number) => {
      await show.hold([0]);
      for (let call = 0; call < 20; call += 1) {
        const key = `${round}-${call}`;
        await wallet.give({ to: key, cents: 1 }, { key });
        await expect(show.hold([0], { key })).rejects.toMatchObject(refusal('taken'));
      }
      await shop.skip(2 * 3_600_000);
      return shop.storedBytes;
    };
    const bytes = await measureRound(0);
    expect(await measureRound(1)).toBeLessThan(bytes + 40 * keyMaxBytes + 100);
    expect(await wallet.balance()).toBe(20);
  }));
