// Removes the events and deletion records of deleted entities once their retention time has passed. Each
// statement removes a bounded number of rows. It stores the highest removed stream position in
// `event_pruned`, so that a slow reader can detect that it has missed events.

import type { Database } from '../connection/database.ts';
import { quoteIdentifier } from '../schema/schema.ts';

const deletionsPerBatchMax = 1_000;
const eventsPerBatchMax = 10_000;

/**
 * Removes one batch. Resolves to true if it was full, in which case more may remain. Otherwise the caller should pause,
 * because each batch takes a commit and locks rows of `event_pruned` that all nodes share.
 */
export async function pruneRetainedEventBatch(
  database: Pick<Database, 'query'>,
  schema: string,
): Promise<boolean> {
  const name = quoteIdentifier(schema);
  const due = `select id, version, cluster, key from ${name}.entity_deletion where kept_until <= now()
    order by kept_until limit ${deletionsPerBatchMax} for update skip locked`;
  const eventsOfDue = `select id, version from ${name}.entity_event where id = due.id and version < due.version order by version`;
  // Returns SQL that stores the highest stream position among the removed events. A reader whose cursor is
  // below that position has missed events. An event gets its position only when it is first read, so a
  // removed event may have none. It then counts as having the next free position, which is above every
  // reader's cursor.
  const recordPrunedSql = (isDeletion: boolean): string => `noted as (
    insert into ${name}.event_pruned as pruned
    select cluster, split_part(key, '/', 1), ${isDeletion},
      max(case when position > 0 then position else (select last + 1 from ${name}.event_head) end)
    from removed group by 1, 2 order by 1, 2
    on conflict (cluster, kind, is_deletion) do update set position = greatest(pruned.position, excluded.position)
  ) select where (select count(*) from due) = ${deletionsPerBatchMax} or (select count(*) from removed) = ${eventsPerBatchMax}`;
  const operation = 'removing the events of deleted entities';
  const events = await database.query(operation, {
    text: `with due as materialized (${due}), batch as materialized (
      select event.*, due.cluster, due.key from due, lateral (${eventsOfDue} limit ${eventsPerBatchMax}) as event limit ${eventsPerBatchMax}
    ), removed as (
      delete from ${name}.entity_event as event using batch where event.id = batch.id and event.version = batch.version
      returning batch.cluster, batch.key, event.position
    ), ${recordPrunedSql(false)}`,
  });
  const deletions = await database.query(operation, {
    text: `with due as materialized (${due}), removed as (
      delete from ${name}.entity_deletion as deletion using due
      where deletion.id = due.id and deletion.version = due.version and not exists (${eventsOfDue})
      returning due.cluster, due.key, deletion.position
    ), ${recordPrunedSql(true)}`,
  });
  return events.rows.length + deletions.rows.length > 0;
}
