// Migration step 10: SQL functions that write the secondary index rows and reminders of many entities in one
// call. They replace the single-entity functions of `schema-rows.ts`. As with
// those, the caller must hold the lock on each entity's row.
//
// Each function serves a batch of entity writes, and takes one array per column. Two further arrays hold
// write numbers, which are positions in the batch. `nths` gives the write that each array element belongs to,
// and `taken` lists the writes that the database accepted.

import {
  forceIndexScanSettingsSql,
  grantToWriters,
  indexHitJsonSql,
  searchTempSchemaLastSql,
  sortableTimeSql,
} from './schema-rows.ts';

/**
 * The SQL that creates the function `put_rows`, which writes the secondary index rows of a batch of entities.
 * The function avoids joins. PostgreSQL caches its query plans, and a join that was planned while the table
 * was empty would scan the whole index once the table has grown.
 */
const putIndexRowsFunctionSql = `
  create function put_rows(
    taken bigint[], nths bigint[], ids bytea[], clusters text[], keys text[], names bytea[], shapes bytea[], all_fields text[], entries text[],
    all_parts text[], all_places text[]
  ) returns void language plpgsql ${forceIndexScanSettingsSql} as $$
  begin
    with given as materialized (
      select id, cluster, key, name, shape, fields, entry, parts, places::bytea[]
      from unnest(nths, ids, clusters, keys, names, shapes, all_fields, entries, all_parts, all_places)
        as given (nth, id, cluster, key, name, shape, fields, entry, parts, places)
      where nth = any (taken)
    ), dropped as (
      delete from entity_place where ctid = any (array(
        select (select ctid from entity_place where place = before.place and id = given.id)
        from given, unnest((select places from entity_key where id = given.id)) as before (place) where before.place <> all (given.places)
      ))
    ), keyed as (
      insert into entity_key select id, cluster, key, name, shape, fields::jsonb, entry, parts::text[], places from given
      on conflict (id) do update set key = excluded.key, name = excluded.name, shape = excluded.shape, fields = excluded.fields,
        entry = excluded.entry, parts = excluded.parts, places = excluded.places
    )
    insert into entity_place
    select place, id, case when 2 * length(place) + octet_length(entry) <= 1200 then ${indexHitJsonSql('entry')} end
    from (select unnest(places) as place, id, entry from given) as placed
    on conflict (place, id) do update set hit = excluded.hit where entity_place.hit is distinct from excluded.hit;
  end $$;`;

/**
 * The SQL that creates `put_wakes`, which writes the reminders of a batch of entities. If an item's `notes`
 * (the encoded reminders) are null, the entity's reminders are deleted.
 */
const putRemindersFunctionSql = `
  create function put_wakes(
    taken bigint[], nths bigint[], ids bytea[], revisions bigint[], scopes bytea[], shards bigint[], dues bigint[], sets bigint[], counts bigint[],
    failures bigint[], keys text[], all_notes bytea[]
  ) returns void language plpgsql ${forceIndexScanSettingsSql} as $$
  begin
    if array_position(all_notes, null) is not null then
      delete from entity_wake where id = any (array(
        select id from unnest(nths, ids, all_notes) as given (nth, id, notes) where nth = any (taken) and notes is null
      ));
    end if;
    insert into entity_wake
    select id, scope, shard, due_ms, set_ms, count, failed, revision, key, notes, ${sortableTimeSql('due_ms')} || id
    from unnest(nths, ids, revisions, scopes, shards, dues, sets, counts, failures, keys, all_notes)
      as given (nth, id, revision, scope, shard, due_ms, set_ms, count, failed, key, notes)
    where nth = any (taken) and notes is not null
    on conflict (id) do update set shard = excluded.shard, due_ms = excluded.due_ms, set_ms = excluded.set_ms, count = excluded.count,
      failed = excluded.failed, revision = excluded.revision, notes = excluded.notes, turn = excluded.turn;
  end $$;`;

/**
 * The SQL that replaces the trigger which keeps the table `entity_key` up to date when an entity is written.
 * The new trigger also skips an entity's first write if that write has secondary index data, because the
 * function `put_rows` then inserts the `entity_key` row itself.
 *
 * The column `mark` holds 4 × the entity's version, plus 2 if the entity has index data. Such a first write
 * therefore changes `mark` from 0 to 6.
 */
const entityWriteTriggerSql = `
  drop trigger written on entity;
  create trigger written after update of version on entity for each row
    when (new.mark - greatest(old.mark, 2) <> 4) execute function entity_changed();`;

const grantsSql = grantToWriters('execute on function put_rows, put_wakes');

export const batchWritesMigrationSql: string = [
  searchTempSchemaLastSql,
  putIndexRowsFunctionSql,
  putRemindersFunctionSql,
  entityWriteTriggerSql,
  grantsSql,
].join('');
