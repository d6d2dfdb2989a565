// #if workflow
// An order is a workflow: an async function whose steps are kept, so it goes on after a crash or a deploy.
// It then runs again from its start, and gets the kept results. So calls, clocks and chance belong into steps.

import { ask, protocol, tell } from '@actor/core';
import { workflow } from '@actor/workflow';
import { z } from 'zod';
import { payments } from './payments.ts';
import { Item } from './protocol.ts';

export const Order = protocol('order', {
  run: ask(Item, z.string()), // its input and its result
  shipped: tell(), // what it waits for
});

const shipWithinMs = 3 * 24 * 60 * 60_000;

export const order = workflow(Order, async (run, { product }) => {
  // A step that a crash interrupts runs again, with the same key: pass it on to your payment provider.
  await run.step('pay', ({ key }) => payments.charge(product, key), {
    retry: { max: 5 },
    undo: async (result, { key, undoKey }) => {
      // A step that failed has no result. The card was declined, or only the reply was lost: ask the provider.
      const charge = result ?? (await payments.find(key));
      // The refund needs its own key. With `key`, it would count as a repeat of the charge.
      if (charge !== undefined) await payments.refund(charge, undoKey);
    },
  });
  const shipped = await run.until('shipped', { timeoutMs: shipWithinMs });
  if (shipped === undefined) throw run.cancel('not shipped in time'); // undoes the payment
  return `${product} is on its way`;
});
// #end
