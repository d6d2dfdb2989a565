// Pays for a hold and sells its seats. If the hold is gone by the time it is paid, `sell` refuses. That cancels the
// run, and the payment is refunded.

import { isRefusal } from '@actor/core';
import { workflow } from '@actor/workflow';
import { Purchase, Show, Wallet } from './protocol.ts';

export const purchase = workflow(
  Purchase,
  async (run, { showId, holdId }) => {
    const buyer = run.startedBy;
    if (buyer === undefined) throw run.cancel('a purchase needs a user');
    const [show, wallet] = [run.entities(Show).get(showId).ask, run.entities(Wallet).get(buyer).ask];
    const hold = { holdId, buyer };
    try {
      const cents = await show.price(hold);
      await wallet.pay(cents, { undo: (paid, { entities }) => entities(Wallet).get(buyer).ask.refund(paid) });
    } catch (error) {
      if (isRefusal(error, Wallet, 'tooLow')) return 'too little money';
      if (isRefusal(error, Show, 'noSuchHold') && (await show.isSold(hold))) return 'sold';
      throw error;
    }
    await show.sell(hold, { undo: (_, { entities }) => entities(Show).get(showId).ask.release(holdId) });
    return 'sold';
  },
  { strict: true },
);
