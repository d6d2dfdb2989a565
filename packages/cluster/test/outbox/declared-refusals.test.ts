// Tests that a message which declares refusals can't be sent without `onFailure`, also where no compiler checks it.

import { ask, durable, protocol, refusals, tell } from '@actor/core';
import { expect, test } from 'vitest';
import { Box, open } from '../durable/harness.ts';

test.each([
  ['types', refusals<{ closed: void }>()],
  ['schemas', refusals({ closed: undefined })],
])('a tell whose refusals are declared with %s fails its handler without onFailure', async (_, declared) => {
  const Picky = protocol('box', { add: tell<number, { closed: void }>(undefined, declared) });
  const { act, stored } = await open();
  const sending = act((ctx) => {
    ctx.state.n -= 1;
    // @ts-expect-error onFailure is missing
    ctx.outbox(Picky, 'y').tell.add(1);
  });
  await expect(sending).rejects.toThrow(/box.add declares refusals, so it needs onFailure.*UPGRADING/);
  await act((ctx) => ctx.outbox(Picky, 'y').tell.add(10, { onFailure: 'failed' }));
  expect([(await stored()).n, (await stored('y')).n]).toEqual([0, 10]);
});

test("onFailure can't name a tell that declares refusals", async () => {
  const Payer = protocol('payer', { pay: ask(), picky: tell(undefined, refusals<{ closed: void }>()) });
  const payer = durable(Payer, {
    on: {
      // @ts-expect-error that tell can refuse
      pay: (ctx) => ctx.outbox(Box, 'y').tell.add(1, { onFailure: 'picky' }),
      picky() {},
    },
  });
  const { cluster, settle, store } = await open();
  const payers = cluster.entities(payer, { store: () => store, stateLoss: 'accepted' });
  await expect(settle(payers.get('ada').ask.pay())).rejects.toThrow(`onFailure can't name "picky"`);
});
