// The setup shared by all of the shop's processes. They are stateless: all data is in PostgreSQL.

import { silentLogger } from '@actor/core';

/** The name that distinguishes this cluster from others in the same database. */
export const clusterName = 'orders-demo';

/**
 * The application's own tables. They need no unique constraints, because `db.once` prevents duplicate rows.
 */
export const tables = `
  create table if not exists booking (number serial primary key, order_id text not null, cents integer not null);
  create table if not exists parcel (number serial primary key, order_id text not null);
`;

/**
 * The query for order statistics. The order index is an ordinary table that is always in sync with the
 * orders.
 */
export const statistics = `
  select fields->>'status' as status, count(*)::int as orders, sum((fields->>'cents')::int)::int as cents
  from actor.entity_index where cluster = '${clusterName}' and kind = 'order' group by 1 order by 1`;

export const config = {
  leaseMs: 2_000, // failover takes about three seconds; a longer database outage pauses the shop
  logger: silentLogger, // the demo prints its own output
};
