// The entity on which the tests of bulk calls and totals work.
import { ask, durable, protocol, refuse, view } from '@actor/core';
import { z } from 'zod';
import { total } from '../src/index.ts';

interface State {
  tenant?: string;
  amps: number;
  wh: number;
}

const Device = protocol('device', {
  change: ask<Partial<State>>(),
  setAmps: ask(z.number(), z.number()),
  addAmps: ask<number, void, { locked: void }>(),
  takeAmp: ask(),
  record: ask<{ tenant: string; wh: number }>(),
  endsIn: ask<number | null>(),
  erase: ask(),
  state: view<void, State>(),
});

export const device = durable(Device, {
  state: (): State => ({ amps: 0, wh: 0 }),
  views: { state: ({ state }) => state },
  on: {
    change: (ctx, fields) => void (ctx.state = { ...ctx.state, ...fields }),
    setAmps({ state }, amps) {
      const before = state.amps;
      state.amps = amps;
      return before;
    },
    addAmps(ctx, amps) {
      if (ctx.entityId.startsWith('locked')) throw refuse(Device, 'locked');
      ctx.state.amps += amps;
    },
    takeAmp: ({ state }) => void (state.amps -= 1),
    record: ({ state }, { tenant, wh }) => void Object.assign(state, { tenant, wh: state.wh + wh }),
    endsIn: (ctx, ms) => ctx.deleteAfter(ms),
    erase: (ctx) => ctx.delete(),
  },
});

export const index = {
  fields: ({ tenant, amps }: State) => ({ tenant, amps }),
  lists: [['tenant'], ['amps'], ['tenant', 'amps']],
} as const;

export const Usage = total('usage', device, {
  by: (state) => state.tenant,
  current: { amps: (state) => state.amps },
  cumulative: { wh: (state) => state.wh },
  resetOn: 'zero',
});
