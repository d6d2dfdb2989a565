// A user's money. Reliable asks and a workflow's calls take effect once, so no handler has to detect repeats.

import { durable, refuse } from '@actor/core';
import { Wallet } from './protocol.ts';

export const wallet = durable(Wallet, {
  state: () => ({ cents: 0, isOpen: false }),
  on: {
    topUp(ctx, cents) {
      ctx.state.isOpen = true;
      return (ctx.state.cents += cents);
    },
    balance: (ctx) => ctx.state.cents,
    give(ctx, { to, cents }) {
      if (cents > ctx.state.cents) throw refuse(Wallet, 'tooLow');
      ctx.state.cents -= cents;
      ctx.outbox(Wallet, to).tell.receive(cents, { onFailure: 'takeBack' });
    },
    receive(ctx, cents) {
      if (!ctx.state.isOpen) throw refuse(Wallet, 'notOpen');
      ctx.state.cents += cents;
    },
    takeBack: (ctx, gift) => void (ctx.state.cents += gift.payload),
    pay(ctx, cents) {
      if (cents > ctx.state.cents) throw refuse(Wallet, 'tooLow');
      ctx.state.cents -= cents;
    },
    refund: (ctx, cents) => void (ctx.state.cents += cents),
  },
});
