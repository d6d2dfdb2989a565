// A durable wallet, which the tests of reliable asks expose.
import { ask, durable, protocol, refusals, refuse } from '@actor/core';
import { z } from 'zod';

const cents = z.number().transform((euros) => euros * 100);
const receipt = z.object({ by: z.string(), spent: cents });
let serial = 0;

export const Wallet = protocol('wallet', {
  pay: ask(cents, receipt, refusals({ tooMuch: z.object({ spent: z.number() }) })),
  /** The default of `id` differs each time. */
  note: ask(z.object({ text: z.string(), id: z.number().default(() => (serial += 1)) }), z.number()),
});

export const wallet = durable(Wallet, {
  state: () => ({ spent: 0 }),
  on: {
    pay({ state, headers }, amount) {
      if (amount > 1_000) throw refuse(Wallet, 'tooMuch', { spent: state.spent });
      state.spent += amount;
      return { by: headers?.['subject'] ?? '', spent: state.spent, pin: 'hunter2' };
    },
    note: (_, { id }) => id,
  },
});
