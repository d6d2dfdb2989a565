// Metered usage. A meter stores its last reading, and a total adds up the units of each customer's meters.

import { durable } from '@actor/core';
import { total } from '@actor/patterns';
import { Meter } from './protocols.ts';

export const meter = durable(Meter, {
  state: () => ({ customer: '', units: 0, atMs: 0 }),
  on: {
    assign: ({ state }, { customer }) => void (state.customer = customer),
    record({ state }, { units, at }) {
      // A reading that arrives late is lower than the last one, and must not count as a reset.
      if (Date.parse(at) > state.atMs) [state.units, state.atMs] = [units, Date.parse(at)];
    },
  },
});

/** A meter that has been replaced counts from zero again. */
export const Usage = total('usage', meter, {
  by: (state) => state.customer,
  cumulative: { units: (state) => state.units },
  resetOn: 'decrease',
});
