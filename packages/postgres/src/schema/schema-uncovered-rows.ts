// Migration step 15: writes the rows of a non-covering secondary index. Its entries in `entity_place` hold
// only a sort key, and a query reads the fields from `entity_key`. It does the same for fields that are too
// large for `entity_place`.

import { forceIndexScanSettingsSql, grantToWriters, searchTempSchemaLastSql } from './schema-rows.ts';

/**
 * The SQL that creates `put_uncovered_rows`, which takes the same arguments as `put_rows` of
 * `schema-batches.ts`. It skips the entries that stay as they are, because `on conflict` would lock them, and
 * a row lock is logged. An entry with a copy of the fields, as `put_rows` writes it, loses that copy.
 */
const putUncoveredRowsFunctionSql = `
  create or replace function put_uncovered_rows(
    taken bigint[], nths bigint[], ids bytea[], clusters text[], keys text[], names bytea[], shapes bytea[], all_fields text[], entries text[],
    all_parts text[], all_places text[]
  ) returns void language plpgsql ${forceIndexScanSettingsSql} as $$
  begin
    with given as materialized (
      select id, cluster, key, name, shape, fields, entry, parts, places::bytea[],
        coalesce((select places from entity_key where id = given.id), '{}') as old_places
      from unnest(nths, ids, clusters, keys, names, shapes, all_fields, entries, all_parts, all_places)
        as given (nth, id, cluster, key, name, shape, fields, entry, parts, places)
      where nth = any (taken)
    ), dropped as (
      delete from entity_place where ctid = any (array(
        select (select ctid from entity_place where place = before.place and id = given.id)
        from given, unnest(old_places) as before (place) where before.place <> all (given.places)
      ))
    ), keyed as (
      insert into entity_key select id, cluster, key, name, shape, fields::jsonb, entry, parts::text[], places from given
      on conflict (id) do update set key = excluded.key, name = excluded.name, shape = excluded.shape, fields = excluded.fields,
        entry = excluded.entry, parts = excluded.parts, places = excluded.places
    )
    insert into entity_place
    select place, id from (select unnest(places) as place, id, old_places from given) as placed
    where place <> all (old_places) or (select hit from entity_place where place = placed.place and id = placed.id) is not null
    on conflict (place, id) do update set hit = null;
  end $$;`;

/**
 * The SQL that removes the settings of `long_hit`, which reads the fields of one entry. Its only caller,
 * `find_rows`, has the same settings, and applying them again for each entry takes a third of a query's time.
 */
const cheaperLongHitSql = 'alter function long_hit reset all;';

export const uncoveredRowsMigrationSql: string = [
  searchTempSchemaLastSql,
  putUncoveredRowsFunctionSql,
  cheaperLongHitSql,
  grantToWriters('execute on function put_uncovered_rows'),
].join('');
