// Buyers that compete for a few seats in `db.onCommit`. A purchase frees the buyer's previous seat, so a refused order
// could succeed if its key were forgotten.
import type { ClusterManager } from '@actor/cluster';
import { ask, durable, protocol, refuse, reliable } from '@actor/core';
import { systemCode } from '@actor/core/plugin';
import type { Postgres } from '@actor/postgres';

interface Order {
  readonly id: number;
  readonly seat: number;
  /** Whether a taken seat causes a refusal, or an unhandled unique violation. */
  readonly refuses: boolean;
  /** Whether each process loses its connection in its first attempt. */
  readonly losesConnection: boolean;
}

/** A purchase, which returns the length of the buyer's list of orders. Without `order`, it is a read of that list. */
export interface BuyerCall {
  readonly buyer: string;
  readonly order?: Order;
}

const Buyer = protocol('buyer', {
  buy: ask<Order, number, { taken: void }>(),
  orders: ask<void, number[]>(),
});
const timeoutMs = 5_000;
/** Replies must outlast the jumps of the clocks. */
const deduplicateForMs = 30 * 86_400_000;

export function hostBuyers(cluster: ClusterManager, db: Postgres): (call: BuyerCall) => Promise<unknown> {
  const interrupted = new Set<number>();
  const definition = durable(Buyer, {
    state: () => ({ orders: [] as number[] }),
    on: {
      buy(ctx, { id, seat, refuses, losesConnection }) {
        db.onCommit(ctx, async (tx) => {
          try {
            await tx.query('insert into sim.sale (buyer, id) values ($1, $2)', [ctx.entityId, id]);
            if (losesConnection && !interrupted.has(id)) {
              interrupted.add(id);
              await tx.query('select pg_terminate_backend(pg_backend_pid())');
            }
            await tx.query('insert into sim.seat values ($1, $2)', [ctx.entityId, seat]);
            await tx.query('delete from sim.seat where buyer = $1 and seat <> $2', [ctx.entityId, seat]);
          } catch (cause) {
            if (refuses && systemCode(cause) === '23505') throw refuse(Buyer, 'taken');
            throw new Error(`wrapped ${String(systemCode(cause))}`, { cause });
          }
        });
        return ctx.state.orders.push(id);
      },
      orders: (ctx) => ctx.state.orders,
    },
  });
  const buyers = cluster.entities(definition, { shards: 8, store: db.state, deduplicateForMs });
  return ({ buyer, order }) =>
    order === undefined
      ? buyers.get(buyer).ask.orders(undefined, { timeoutMs: 4 * timeoutMs })
      : reliable(buyers.get(buyer)).ask.buy(order, { key: `order-${order.id}`, timeoutMs });
}
