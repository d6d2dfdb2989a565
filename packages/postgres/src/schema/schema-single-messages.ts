// Migration step 18: functions for one receiver and one message. They do what `read_messages` and `consume_messages`
// do for a batch of one, without the cost of arrays.

import { grantToWriters } from './schema-rows.ts';

/**
 * Returns the SQL that creates a function which uses only index scans. The body is a pattern for PostgreSQL's `format`,
 * whose one argument is the schema. Naming the schema is cheaper than setting the search path on every call.
 */
const createFunctionSql = (declaration: string, body: string): string => `
  do $do$ begin
    execute format(
      'create or replace function ${declaration} language plpgsql set enable_seqscan = off set enable_bitmapscan = off
        set plan_cache_mode = force_generic_plan set jit = off as %L',
      format($body$${body}$body$, current_schema())
    );
  end $do$;`;

const readReceiverSql = createFunctionSql(
  `read_receiver(of_cluster text, hash bytea, after bigint, count_max bigint, max_bytes bigint)
  returns table (sequence bigint, id text, sender bytea, sent_ms bigint, attempts bigint, due_ms bigint, content bytea) stable`,
  `
  declare
    page_bytes bigint;
  begin
    for sequence, id, sender, sent_ms, attempts, due_ms, content in
      select m.sequence, m.id, m.sender, m.sent_ms, m.attempts, m.due_ms, m.content from %I.entity_message as m
      where m.cluster = of_cluster and m.receiver_hash = hash and m.sequence > after order by m.sequence limit count_max
    loop
      exit when page_bytes + octet_length(content) > max_bytes;
      page_bytes := coalesce(page_bytes, 0) + octet_length(content);
      return next;
    end loop;
  end`,
);

const consumeMessageSql = createFunctionSql(
  'consume_message(of_cluster text, hash bytea, of_sequence bigint, of_id text) returns void',
  `
  begin
    delete from %I.entity_message where cluster = of_cluster and receiver_hash = hash and sequence = of_sequence and id = of_id;
  end`,
);

export const singleMessagesMigrationSql: string = [
  readReceiverSql,
  consumeMessageSql,
  grantToWriters('execute on function read_receiver, consume_message'),
].join('');
