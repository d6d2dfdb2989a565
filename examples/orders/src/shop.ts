// What every process of the shop begins with. It keeps nothing itself: all is in PostgreSQL.

import { ClusterManager } from '@actor/cluster';
import { silentLogger } from '@actor/core';
import { postgres } from '@actor/postgres';
import { tcp } from '@actor/transport-tcp';

/** Clusters in one database are told apart by their names. */
const clusterName = 'orders-demo';

/** The shop's own tables. No constraint keeps a row from coming twice: `db.once` does. */
export const tables = `
  create table if not exists booking (number serial primary key, order_id text not null, cents integer not null);
  create table if not exists parcel (number serial primary key, order_id text not null);
`;

/** The shop's statistics. The index of the orders is a table already, and is never behind them. */
export const statistics = `
  select fields->>'status' as status, count(*)::int as orders, sum((fields->>'cents')::int)::int as cents
  from actor.entity_index where cluster = '${clusterName}' and kind = 'order' group by 1 order by 1`;

export function shopNode(nodeName: string, connectionString: string, secret: string) {
  const db = postgres({ connectionString });
  const cluster = new ClusterManager({
    clusterName,
    nodeName,
    transport: tcp({ secret }),
    discovery: db.discovery,
    consensus: db.consensus,
    leaseMs: 2_000, // a lost node is replaced after some three seconds; a database that is away for longer stops the shop
    logger: silentLogger, // the demo prints its own story
  });
  return { cluster, db };
}
