// Identifies a store by the time at which its schema was created, in microseconds. Every release has recorded that time,
// and dumps, standbys and upgrades of the server preserve it, so a backup of any age has the identity of its origin.

import type { StoreIdentity } from '@actor/core/plugin';
import type { Database } from '../connection/database.ts';
import { quoteIdentifier } from '../schema/schema.ts';

/** @param address - the host and port that the application has configured, if they are known */
export async function readStoreIdentity(
  database: Pick<Database, 'query'>,
  schema: string,
  address: string | undefined,
): Promise<StoreIdentity> {
  const { rows } = await database.query('reading the identity of the store', {
    text: `select to_char(made_at at time zone 'UTC', 'YYYYMMDD"T"HH24MISS.US') as id, current_database()::text as name,
      coalesce(host(inet_server_addr()), 'localhost') || ':' || current_setting('port') as server
      from ${quoteIdentifier(schema)}.schema_step order by version limit 1`,
  });
  const [{ id, name, server } = {}] = rows;
  return {
    id: String(id),
    description: `the schema "${schema}" of the database "${String(name)}" at ${address ?? String(server)}`,
  };
}
