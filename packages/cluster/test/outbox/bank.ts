// A bank for the outbox tests: accounts that pay each other, on one node or on three with Raft.

import {
  ask,
  collection,
  durable,
  memoryStateStore,
  protocol,
  refuse,
  type StateStoreFactory,
  tell,
  type Undelivered,
} from '@actor/core';
import { type ClusterManager, replicatedState } from '../../src/index.ts';
import { World } from '../world.ts';

const Ledger = collection<{ to: string; sum: number }>('ledger');

const messages = {
  transfer: ask<
    { to: string; sum: number; isSaving?: boolean; isAnonymous?: boolean },
    void,
    { tooLow: void }
  >(),
  credit: tell<number, { closed: { since: number } }>(),
  refund: tell<Undelivered<number, { closed: { since: number } }>>(),
  close: ask(),
  balance: ask<void, number>(),
  ledger: ask<void, number>(),
};
export const Account = protocol('account', messages);
export const Savings = protocol('savings', messages);

export class Bank extends World {
  /** The calls of `credit` and `refund`, including those whose write never happened. */
  readonly calls: string[] = [];
  readonly failures: unknown[] = [];
  readonly starts: string[] = [];
  /** The number of times that `credit` will still throw, after it has changed the state. */
  creditFailures = 0;

  define(own: typeof Account) {
    return durable(own, {
      state: () => ({ balance: 100, isClosed: false }),
      onStart: (ctx) => void this.starts.push(ctx.entityId),
      on: {
        transfer: (ctx, { to, sum, isSaving, isAnonymous }) => {
          ctx.state.balance -= sum;
          ctx.collection(Ledger).append({ to, sum });
          const Receiver = isSaving ? Savings : Account;
          if (isAnonymous)
            ctx.outbox(protocol(Receiver.name, { credit: tell<number>() }), to).tell.credit(sum);
          else ctx.outbox(Receiver, to).tell.credit(sum, { onFailure: 'refund' });
          if (ctx.state.balance < 0) throw refuse(own, 'tooLow');
        },
        credit: (ctx, sum) => {
          this.calls.push(`${ctx.entityId} +${sum}`);
          ctx.state.balance += sum;
          if (ctx.state.isClosed || ctx.entityId === 'unknown') throw refuse(own, 'closed', { since: 7 });
          if (this.creditFailures-- > 0) throw new Error('the ledger is down');
        },
        refund: (ctx, { to, payload, failure }) => {
          this.failures.push({ to, ...failure });
          ctx.state.balance += payload;
        },
        close: (ctx) => void (ctx.state.isClosed = true),
        balance: (ctx) => ctx.state.balance,
        ledger: async (ctx) => (await ctx.collection(Ledger).range({ limit: 1_000 })).items.length,
      },
    });
  }

  /** Starts one node. Both entity types share a store, unless `savingsStore` is given. */
  async alone(store: StateStoreFactory = memoryStateStore(), savingsStore = store) {
    const cluster = await this.start('a', { joinAddresses: [] });
    return { cluster, ...this.host(cluster, store, savingsStore) };
  }

  /** Starts or restarts a node of a Raft cluster. With `hasTwoStores`, the savings have their own consensus group. */
  join(name: string, hasTwoStores = false) {
    const cluster = this.make(name, { ...this.withRaft(name), bootstrapExpect: 3 });
    const store = replicatedState();
    const started = cluster.start();
    const hosted = started.then(() =>
      this.host(cluster, store, hasTwoStores ? replicatedState({ group: 'savings' }) : store),
    );
    return hosted;
  }

  host(cluster: ClusterManager, store: StateStoreFactory, savingsStore: StateStoreFactory) {
    const options = { stateLoss: 'accepted', shards: 8 } as const;
    return {
      accounts: cluster.entities(this.define(Account), { store, ...options }),
      savings: cluster.entities(this.define(Savings), { store: savingsStore, ...options }),
    };
  }
}

/** Returns a factory whose store the test can reach, and which counts its writes. */
export function observedStore() {
  const store = memoryStateStore()();
  const counts = { writes: 0 };
  for (const method of ['save', 'append', 'delete'] as const) {
    const write = store[method].bind(store) as (...all: unknown[]) => Promise<void>;
    store[method] = (key: string, ...rest: unknown[]) => {
      if (key.includes('/')) counts.writes += 1;
      return write(key, ...rest);
    };
  }
  const allItems = async (): Promise<number> => {
    const range = { from: Uint8Array.of(0), to: new Uint8Array(401).fill(0xff) };
    return (await store.items.range(range, { limit: 2_000, maxBytes: 1e9 })).items.length;
  };
  return { factory: () => store, store, counts, allItems };
}
