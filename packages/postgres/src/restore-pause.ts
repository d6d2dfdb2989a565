// Reads and ends the pause of a cluster whose database was restored. `schema/schema-origins.ts` defines the rule.

import type { RestorePause } from '@actor/core/plugin';

import type { ClusterQuery } from './log/log-tables.ts';
import { quoteIdentifier } from './schema/schema.ts';

export function createRestorePause(query: ClusterQuery, schema: string): RestorePause {
  const name = quoteIdentifier(schema);
  return {
    async isHeld() {
      const [row] = await query('checking for a restore', `select ${name}.is_restored($1) as is_held`);
      return row?.['is_held'] === true;
    },
    async end() {
      await query(
        'resuming after a restore',
        `update ${name}.cluster_origin set (tables, server, major) = (select * from ${name}.current_origin()) where cluster = $1`,
      );
    },
  };
}
