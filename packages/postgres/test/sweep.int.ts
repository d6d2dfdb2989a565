// Runs the sweep of empty rows without waiting for its slots.

import type { Database } from '../src/connection/database.ts';
import { slotsPerSweep } from '../src/schema/schema-background.ts';
import { EmptyRowSweeper } from '../src/store/empty-row-sweeper.ts';

/** Returns the SQL that makes the slots of one day due. */
export const dayLaterSql = (schema: string): string =>
  `select setval('${schema}.sweep_slot', last_value - ${slotsPerSweep}) from ${schema}.sweep_slot`;

export async function sweepWholeTable(database: Pick<Database, 'query'>, schema: string): Promise<void> {
  await database.query('skipping a day', { text: dayLaterSql(schema) });
  const sweeper = new EmptyRowSweeper({ database, schema });
  while (await sweeper.step());
}
