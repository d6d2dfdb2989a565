// Wallets on one node, whose `act` message runs any code that a test gives it.

import {
  ask,
  entity,
  type HandlerContext,
  type Interceptor,
  memoryStateStore,
  protocol,
  refuse,
  type StateStore,
  tell,
} from '@actor/core';
import { World } from '../world.ts';

const messages = {
  act: ask<void, unknown, { declined: void }>(),
  credit: tell<number, { declined: void }>(),
  debit: tell<number, { declined: void }>(),
  refuseAfter: tell<number, { declined: void }>(),
};
export const Wallet = protocol('wallet', messages);
export type Action = (ctx: HandlerContext<typeof messages, { balance: number }, void>) => unknown;

/** Starts the node. Each wallet starts with 100, and refuses a negative credit. */
export async function openWallets(
  store: StateStore = memoryStateStore()(),
  interceptors: readonly Interceptor[] = [],
) {
  const world = new World();
  const { simulation } = world;
  let action: Action | undefined;
  const wallet = entity(Wallet, {
    state: () => ({ balance: 100 }),
    on: {
      act: async (ctx) => action?.(ctx),
      credit: (ctx, sum) => {
        if (sum < 0) throw refuse(Wallet, 'declined');
        ctx.state.balance += sum;
      },
      debit: (ctx, sum) => {
        if ((ctx.state.balance -= sum) < 0) throw refuse(Wallet, 'declined');
      },
      refuseAfter: (_, ms): Promise<never> =>
        pause(ms).then(() => Promise.reject(refuse(Wallet, 'declined'))),
    },
  });
  const cluster = await world.start('a', { joinAddresses: [], interceptors });
  const wallets = cluster.entities(wallet, {
    store: () => store,
    stateLoss: 'accepted',
    passivateAfterMs: 5_000,
  });
  const act = (id: string, body: Action): Promise<unknown> => {
    action = body;
    return simulation.settle(wallets.get(id).ask.act());
  };
  /** Returns the balances that the wallets have after they were passivated. */
  const storedBalances = async (...ids: string[]): Promise<unknown[]> => {
    await simulation.advance(20_000);
    const balances: unknown[] = [];
    for (const id of ids) balances.push(await act(id, (ctx) => ctx.state.balance));
    return balances;
  };
  const pause = (ms: number): Promise<void> =>
    new Promise((resolve) => world.seats.get('a')?.runtime.after(ms, resolve));
  return { simulation, wallets, act, storedBalances, pause };
}
