// Counts the rows that PostgreSQL writes for one job. They determine the WAL bytes in the job benchmark.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import pg from 'pg';
import { expect, onTestFinished, test } from 'vitest';
import { hasPostgres } from '../../../packages/postgres/test/server.int.ts';
import { pollUntil } from '../src/poll.ts';
import { Database } from '../src/postgres/database.ts';
import { ourJobs } from '../src/workflow/ours.ts';

/** Records each change of a row in the tables of entities. */
const recordWritesSql = `
  create table public.row_write (kind text, row jsonb);
  create function record_write() returns trigger language plpgsql as $$
  begin
    insert into public.row_write values (lower(tg_op) || ' ' || tg_table_name, to_jsonb(coalesce(new, old)));
    return null;
  end $$;
  do $$
  declare
    name text;
  begin
    for name in select tablename from pg_tables where schemaname = 'actor' and tablename like 'entity%' loop
      execute format('create trigger record_write after insert or update or delete on actor.%I
        for each row execute function record_write()', name);
    end loop;
  end $$`;

/** Counts the changes of the job's rows, which leaves out the cluster's own records. */
const countWritesSql = `
  select json_object_agg(kind, count) as counts from (
    select kind, count(*) from row_write
    where row->'id' in (select row->'id' from row_write where row->>'key' like 'count/%') group by kind
  ) as kinds`;

test.runIf(hasPostgres)('a single job changes 19 rows from its start to its deletion', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'bench-'));
  const database = await Database.start(dir);
  const client = new pg.Client({ connectionString: database.connectionString });
  await client.connect();
  const jobs = await ourJobs(database, { isLimited: false, work() {} });
  onTestFinished(async () => {
    await Promise.all([jobs.stop(), client.end()]);
    await database.stop();
    rmSync(dir, { recursive: true });
  });
  // The first query waits until the store has created its tables.
  await jobs.areDone();
  await client.query(recordWritesSql);

  await jobs.enqueue([1]);
  await pollUntil('the job to finish', () => jobs.areDone());
  await pollUntil('the job to be unloaded', () => jobs.areUnloaded());
  await jobs.startDeletion?.(0);
  await pollUntil('the job to be deleted', () => jobs.areDeleted());

  expect((await client.query(countWritesSql)).rows[0].counts).toEqual({
    'insert entity': 1,
    // The start, the result, the load for the deletion, and the deletion.
    'update entity': 4,
    'insert entity_key': 1,
    'update entity_key': 1,
    'delete entity_key': 1,
    // The run is in three lists, and moves in one of them.
    'insert entity_place': 4,
    'delete entity_place': 4,
    // The reminder that resumes the run after a crash is replaced by its expiry.
    'insert entity_wake': 1,
    'update entity_wake': 1,
    'delete entity_wake': 1,
  });
});
