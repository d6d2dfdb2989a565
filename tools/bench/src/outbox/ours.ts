// Transfers between `durable()` entities through `ctx.outbox`, on one node with the PostgreSQL store.
import { ClusterManager } from '@actor/cluster';
import { ask, durable, protocol, silentLogger, tell } from '@actor/core';
import { postgres } from '@actor/postgres';
import { memory, memoryFabric } from '@actor/transport-memory';
import { type Bank, type BankOptions, connectionsMax, type Transfer } from './contender.ts';

const Account = protocol('account', {
  transfer: ask<Transfer>(),
  credit: tell<{ id: number; sum: number }>(),
});

export async function ourBank({ connectionString, onCredited }: BankOptions): Promise<Bank> {
  const account = durable(Account, {
    state: () => ({ balance: 0 }),
    on: {
      transfer(ctx, { id, to, sum }) {
        ctx.state.balance -= sum;
        ctx.outbox(Account, String(to)).tell.credit({ id, sum });
      },
      credit(ctx, { id, sum }) {
        ctx.state.balance += sum;
        ctx.afterCommit(() => onCredited(id));
      },
    },
  });
  const cluster = new ClusterManager({
    clusterName: 'bank',
    nodeName: 'a',
    transport: memory({ fabric: memoryFabric() }),
    logger: silentLogger,
  });
  // One connection is reserved for the cluster.
  const store = postgres({ connectionString, connectionsMax: connectionsMax + 1 }).state;
  const accounts = cluster.entities(account, { store });
  await cluster.start();
  return {
    transfer: (transfer) => accounts.get(String(transfer.from)).ask.transfer(transfer, { timeoutMs: 20_000 }),
    balancesSql: `select split_part(key, '/', 2) as id, state->0->>'balance' as balance from actor.entity
      where key like 'account/%' and state is not null`,
    stop: () => cluster.stop(),
  };
}
