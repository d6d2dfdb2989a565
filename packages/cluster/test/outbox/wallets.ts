// Wallets on one node, whose `act` message runs any code that a test gives it.

import {
  ask,
  durable,
  type DurableContext,
  type Interceptor,
  memoryStateStore,
  protocol,
  type StateStore,
  tell,
} from '@actor/core';
import { World } from '../world.ts';

const messages = {
  act: ask<void, unknown, { declined: void }>(),
  credit: tell<number>(),
};
export const Wallet = protocol('wallet', messages);
type Action = (ctx: DurableContext<typeof messages, { balance: number }, void>) => unknown;

/** Starts the node. Each wallet starts with 100. */
export async function openWallets(
  store: StateStore = memoryStateStore()(),
  interceptors: readonly Interceptor[] = [],
) {
  const world = new World();
  const { simulation } = world;
  let action: Action | undefined;
  const wallet = durable(Wallet, {
    state: () => ({ balance: 100 }),
    on: {
      act: async (ctx) => action?.(ctx),
      credit: (ctx, sum) => void (ctx.state.balance += sum),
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
