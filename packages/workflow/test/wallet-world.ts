// A wallet entity, and a simulated cluster in which runs call it.

import { ask, durable, protocol, refuse } from '@actor/core';
import { type Run, type Workflow, workflow } from '../src/index.ts';
import { Job, World } from './world.ts';

/** The option of a step's call without a key. */
export const repeats = 'accepted';

export const Wallet = protocol('wallet', {
  pay: ask<number, number, { tooLow: { balance: number } }>(),
  refund: ask<number, number, { closed: void }>(),
  echo: ask<number, string>(),
  log: ask<void, readonly number[]>(),
});

export function createWallet(faults: { isBroken?: boolean; isClosed?: boolean } = {}) {
  return durable(Wallet, {
    state: () => ({ balance: 100, log: [] as number[] }),
    on: {
      pay({ state }, cents) {
        if (cents > state.balance) throw refuse(Wallet, 'tooLow', { balance: state.balance });
        state.log.push(-cents);
        if (faults.isBroken === true) throw new Error('broken');
        return (state.balance -= cents);
      },
      refund({ state }, cents) {
        if (faults.isClosed === true) throw refuse(Wallet, 'closed');
        state.log.push(cents);
        if (faults.isBroken === true) throw new Error('broken');
        return (state.balance += cents);
      },
      echo({ state }, length) {
        state.log.push(length);
        return 'x'.repeat(length);
      },
      log: ({ state }) => state.log,
    },
  });
}

export type JobRun = Run<(typeof Job)['messages']>;
export const jobOf = (body: (run: JobRun, input: string) => unknown) =>
  workflow(Job, async (run, input) => body(run, input));

export const pay = (run: JobRun, cents: number, id = 'ann'): Promise<number> =>
  run
    .entities(Wallet)
    .get(id)
    .ask.pay(cents, { undo: (_, { entities }) => entities(Wallet).get(id).ask.refund(cents) });

export class WalletWorld extends World {
  readonly faults: { isBroken?: boolean; isClosed?: boolean } = {};
  readonly #stores: number;
  #walletNode = 'a';

  constructor(stores = 1, hasRaft = false) {
    super({ hasOutbox: true, hasRaft });
    this.#stores = stores;
  }

  hostWallet(name = 'a'): void {
    this.#walletNode = name;
    const store = this.#stores === 1 ? this.store(name) : this.otherStore(name);
    this.cluster(name).entities(createWallet(this.faults), { store, shards: 4 });
  }

  boot(code: Workflow<(typeof Job)['messages']>, name = 'a') {
    return this.start(name, () => {
      this.hostWallet(name);
      return this.host(name, code);
    });
  }

  log(id = 'ann'): Promise<readonly number[]> {
    return this.settle(this.cluster(this.#walletNode).entities(Wallet).get(id).ask.log());
  }

  async queuedInAll(): Promise<number> {
    const counts = await Promise.all(['job/1', 'wallet/ann', '$dead'].map((key) => this.queued(key)));
    return counts.reduce((sum, count) => sum + count);
  }
}
