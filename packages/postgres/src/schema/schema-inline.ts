// The schema steps that let a row of `entity` hold its own reminders and, if it is not covering, its index row. Such a
// write is one update, instead of one for each of the tables `entity_key`, `entity_place` and `entity_wake`.
//
// An entity's index row is in exactly one of the two forms, and so are its reminders. A write may change the form in
// either direction, and the triggers then remove the other one. So stored rows need no conversion, and queries read both.
//
// The previous release doesn't know the columns, so only a cluster of version 9 writes them.

import type { LargeIndex } from './index-builds.ts';
import {
  forceIndexScanSettingsSql,
  grantToWriters,
  searchTempSchemaLastSql,
  sortableTimeSql,
} from './schema-rows.ts';

/** The lengths of the parts of `wake_turn`, which are followed by the due time and the end of the row's id. */
export const turnScopeBytes = 8;
const turnPrefixBytes = turnScopeBytes + 2;
export const turnIdBytes = 13;

/** The advisory lock that writers of shapes share. The value is arbitrary but must never change. */
const shapesLockId = 4_927_301_847;

export const inlineColumnsMigrationSql: string = `
  create table if not exists entity_shape (id bigint primary key, scope bytea not null, cluster text not null, parts text[] not null);
  create index if not exists entity_shape_scope on entity_shape (scope);
  comment on table entity_shape is 'The names of the lists and fields of the index rows in the table entity.';
  ${grantToWriters('select, insert, delete on entity_shape')}
  alter table entity
    add column if not exists row_shape bigint, add column if not exists wake_set_ms bigint,
    add column if not exists wake_count integer, add column if not exists wake_failed integer,
    add column if not exists wake_turn bytea, add column if not exists wake_notes bytea, add column if not exists wake_key text,
    add column if not exists row_fields text, add column if not exists row_place bytea, add column if not exists row_places bytea[];
  comment on column entity.row_fields is 'A JSON object of the fields that are not null, by their positions in the shape.';
  comment on column entity.row_place is 'The sort key in the list after "id". row_places has those of further lists, which entity_place indexes.';
  comment on column entity.wake_turn is 'A hash of cluster and type, the shard, the due time and the end of the id, as bytes that sort.';
  comment on column entity.wake_key is 'The key as JSON, if the column key may lack it.';`;

/** The entity's id as bytes. A row is inline only if its key is ASCII without a backslash, which this leaves unchanged. */
const idBytesSql = `decode(substr(key, strpos(key, '/') + 1), 'escape')`;

export const inlineIndexes: readonly LargeIndex[] = [
  ['entity_row_id', `(row_shape, ${idBytesSql}) where row_shape is not null`],
  ['entity_row_place', '(row_shape, row_place) where row_place is not null'],
  [
    'entity_wake_turn',
    '(wake_turn) include (wake_set_ms, wake_count, wake_failed) where wake_turn is not null',
  ],
].map(([name = '', definition = '']) => ({ name, table: 'entity', definition }));

/** The prefix in `entity_place` of the entries of one element of `row_places`. */
const listPrefixSql = (shape: string, nth: string): string =>
  `int8send(${shape}) || int2send((${nth})::smallint)`;
const listPrefixBytes = 10;

const placesOfSql = (row: string): string =>
  `array(select ${listPrefixSql(`${row}.row_shape`, 'nth')} || one from unnest(${row}.row_places) with ordinality as listed (one, nth))`;

/** Replaces the trigger functions of `schema-rows.ts` and `schema-deletions.ts`, and adds one for the new columns. */
const triggersSql = `
  create or replace function entity_changed() returns trigger language plpgsql security definer ${forceIndexScanSettingsSql} as $$
  declare
    listing integer := case when new.mark / 4 = new.version then new.mark % 4
      when new.state is null and new.content is null and new.events = 0 then 0 else 1 end;
    dropped bytea[];
  begin
    if new.row_shape is not null then
      if listing = 2 then
        return null;
      end if;
      update entity set row_shape = null, row_fields = null, row_place = null, row_places = null where id = new.id;
    end if;
    if new.mark / 4 <> new.version or old.mark / 4 <> old.version then
      insert into entity_cluster values (new.cluster, false) on conflict do nothing;
    end if;
    -- An earlier release also deletes a state that equals the initial one. Its next save would have no key.
    if new.mark / 4 <> new.version and new.key is null and old.key is not null then
      update entity set key = old.key where id = new.id;
    end if;
    if old.version > 0 then
      delete from entity_key where id = new.id and (listing = 0 or name is null or (listing = 1 and entry is not null))
      returning places into dropped;
    end if;
    if dropped is not null then
      delete from entity_place where place = any (dropped) and id = new.id;
    end if;
    if listing > 0 then
      insert into entity_key (id, cluster, key, name, shape)
      select new.id, new.cluster, new.key, name, shape from listed_as(new.cluster, new.key, new.exact_key) on conflict do nothing;
    end if;
    return null;
  end $$;
  create or replace function entity_inlined() returns trigger language plpgsql security definer ${forceIndexScanSettingsSql} as $$
  declare
    dropped bytea[] := ${placesOfSql('old')};
    added bytea[] := ${placesOfSql('new')};
  begin
    if old.row_shape is null and new.row_shape is not null and old.version > 0 then
      delete from entity_key where id = new.id returning places into dropped;
    end if;
    if old.wake_turn is null and new.wake_turn is not null and old.revision > 0 then
      delete from entity_wake where id = new.id;
    end if;
    if dropped <> '{}' then
      delete from entity_place where place = any (dropped) and place <> all (added) and id = new.id;
    end if;
    if added <> '{}' then
      insert into entity_place select one, new.id from unnest(added) as one where one <> all (coalesce(dropped, '{}'));
    end if;
    return null;
  end $$;
  create or replace function entity_dropped() returns trigger language plpgsql security definer ${forceIndexScanSettingsSql} as $$
  declare
    dropped bytea[];
  begin
    if old.state is null and old.content is null and old.events = 0 and (
      old.wake_turn is not null or exists (select from entity_wake where id = old.id) or exists (select from entity_deletion where id = old.id)
    ) then
      return null;
    end if;
    delete from entity_key where id = old.id returning places into dropped;
    dropped := dropped || ${placesOfSql('old')};
    delete from entity_place where place = any (dropped) and id = old.id;
    delete from entity_wake where id = old.id;
    return old;
  end $$;
  revoke execute on function entity_inlined() from public;`;

/** The trigger is created last, because that blocks writes until the step commits. */
const inlinedTriggerSql = `
  drop trigger if exists inlined on entity;
  create trigger inlined after update of row_shape, wake_turn on entity for each row when (
    coalesce(old.row_places, new.row_places) is not null
    or (old.version > 0 and old.row_shape is null and new.row_shape is not null)
    or (old.revision > 0 and old.wake_turn is null and new.wake_turn is not null)
  ) execute function entity_inlined();`;

/**
 * Each write of inline rows calls `put_shapes`. Its lock keeps `prune_shapes` from removing a shape whose only rows
 * are not yet committed.
 */
const shapeFunctionsSql = `
  create or replace function put_shapes(ids bigint[], scopes bytea[], clusters text[], all_parts text[])
  returns void language plpgsql ${forceIndexScanSettingsSql} as $$
  begin
    perform pg_advisory_xact_lock_shared(${shapesLockId});
    for at in 1 .. cardinality(ids) loop
      if not exists (select from entity_shape where id = ids[at]) then
        insert into entity_shape values (ids[at], scopes[at], clusters[at], all_parts[at]::text[]) on conflict do nothing;
      end if;
    end loop;
  end $$;
  create or replace function prune_shapes() returns void language plpgsql ${forceIndexScanSettingsSql} as $$
  declare
    unused bigint[] := array(select id from entity_shape where (select true from entity where row_shape = entity_shape.id limit 1) is null);
  begin
    if unused <> '{}' and pg_try_advisory_xact_lock(${shapesLockId}) then
      delete from entity_shape where id = any (unused) and (select true from entity where row_shape = entity_shape.id limit 1) is null;
    end if;
  end $$;`;

const numberInTurnSql = (from: number, bytes: number): string =>
  `('x' || encode(substr(wake_turn, ${from}, ${bytes}), 'hex'))::bit(${8 * bytes})::bigint`;
const wakeJsonSql = `json_build_array(shard, due_ms, set_ms, count, failed, encode(notes, 'base64'))`;
const inlineWakeJsonSql = `json_build_array(
  ${numberInTurnSql(turnScopeBytes + 1, 2)}, ${numberInTurnSql(turnPrefixBytes + 1, 8)} - ${2 ** 53},
  wake_set_ms, wake_count, wake_failed, encode(wake_notes, 'base64'))`;

/** The previous release ignores the third element, which is the inline row. */
const besideFunctionSql = `${forceIndexScanSettingsSql} as $$
  begin
    return (
      select json_build_array(
        (select json_build_array(entry, parts, places) from entity_key where row_shape is null and id = entity_id and entry is not null),
        case when wake_turn is null then (select ${wakeJsonSql} from entity_wake where id = entity_id) else ${inlineWakeJsonSql} end,
        (select json_build_array(parts, key, row_fields, array_remove(row_place || row_places, null)) from entity_shape where id = row_shape)
      ) from entity where id = entity_id
    );
  end $$`;

const hitSql = (place: string): string =>
  `'[' || to_json(key) || ',' || row_fields || ',"' || ${place} || '"]'`;

/** The three kinds of list: by id, the one in `row_place`, and those in `entity_place`. */
const inlineLists = [
  {
    when: 'nth = 1',
    rows: `entity where row_shape = shape.id and ${idBytesSql} >= first_id and ${idBytesSql} < before_id`,
    order: idBytesSql,
    hit: hitSql("''"),
  },
  {
    when: 'nth = 2',
    rows: 'entity where row_shape = shape.id and row_place >= first and row_place < before',
    order: 'row_place',
    hit: hitSql("encode(row_place, 'hex')"),
  },
  {
    when: 'nth > 2',
    rows: 'entity_place where place >= prefix || first and place < prefix || before',
    order: 'place',
    hit: `(select ${hitSql(`encode(substr(place, ${listPrefixBytes + 1}), 'hex')`)} from entity where id = entity_place.id)`,
  },
];

/** A count has an order too, because the planner could otherwise choose the other index that starts with the shape. */
const readListSql = ({ when, rows, order, hit }: (typeof inlineLists)[number]): string => `
      if ${when} and count is null then
        hits := array(select count(*) from (select from ${rows} order by ${order}) as counted);
      elsif ${when} and is_descending then
        hits := array(select ${hit} from ${rows} order by ${order} desc limit count);
      elsif ${when} then
        hits := array(select ${hit} from ${rows} order by ${order} limit count);
      end if;`;

/** Returns the stale keys, and for each shape its parts and a page of hits or their number. */
const findInlineRowsSql = `
  create or replace function find_inline_rows(
    of_scope bytea, list text, first bytea, before bytea, first_id bytea, before_id bytea, count integer, is_descending boolean,
    needed text[], behind_max integer
  ) returns text language plpgsql stable ${forceIndexScanSettingsSql} as $$
  declare
    shape record;
    nth integer;
    prefix bytea;
    behind text[] := '{}';
    hits text[];
    pages text[] := '{}';
  begin
    for shape in select id, parts from entity_shape where scope = of_scope loop
      if not shape.parts @> needed then
        behind := behind || array(select key from entity where row_shape = shape.id limit behind_max - cardinality(behind));
        continue;
      end if;
      nth := array_position(shape.parts, list);
      continue when nth is null;
      prefix := ${listPrefixSql('shape.id', 'nth - 2')};
      ${inlineLists.map(readListSql).join('')}
      if hits <> '{}' then
        pages := pages || ('[' || to_json(shape.parts) || ',[' || array_to_string(hits, ',') || ']]');
      end if;
    end loop;
    return '[' || to_json(behind) || ',[' || array_to_string(pages, ',') || ']]';
  end $$;`;

const turnPrefixSql = (shard: string): string =>
  `(substr(of_scope, 1, ${turnScopeBytes}) || substr(int4send(${shard}), 3))`;
const afterAllTurnsSql = `decode('ff', 'hex')`;
/** The length of a position in `find_due` that stands for an inline record: the end of its turn, and its shard. */
const inlinePositionBytes = 8 + turnIdBytes + 2;

/** Replaces the functions of `schema-rows.ts`. A form that a type doesn't use costs one lookup, not one for each shard. */
const wakeFunctionsSql = `
  create or replace function find_due(of_scope bytea, shards integer[], until_ms bigint, after bytea, count_max integer, bytes_max integer)
  returns table (place bytea, hit text, is_last boolean) language plpgsql stable ${forceIndexScanSettingsSql} as $$
  declare
    last bytea := ${sortableTimeSql('until_ms + 1')};
    depth bigint := count_max / greatest(cardinality(shards), 1) + 8;
    deepest bigint;
    due bytea[];
    bytes bigint := 0;
    has_table boolean := exists (select from entity_wake where scope = of_scope);
    has_inline boolean := (
      select substr(wake_turn, 1, ${turnScopeBytes}) from entity where wake_turn > substr(of_scope, 1, ${turnScopeBytes}) order by wake_turn limit 1
    ) = substr(of_scope, 1, ${turnScopeBytes});
  begin
    -- Read a few of each shard, and more only if one of them may have more for this page. Otherwise a backlog would cost a page of each shard.
    loop
      select coalesce(array_agg(turn order by turn), '{}'), coalesce(max(nth), 0) into due, deepest from (
        select due.* from unnest(shards) as given (shard), unnest(array(
          select turn from entity_wake where scope = of_scope and shard = given.shard and turn > after and turn < last order by turn limit depth
        )) with ordinality as due (turn, nth) where has_table
        union all
        select due.* from (select ${turnPrefixSql('shard')} from unnest(shards) as shard) as given (prefix), unnest(array(
          select substr(wake_turn, ${turnPrefixBytes + 1}) || substr(prefix, ${turnScopeBytes + 1}) from entity
          where wake_turn > prefix || after and wake_turn < prefix || last order by wake_turn limit depth
        )) with ordinality as due (turn, nth) where has_inline
        order by turn limit count_max + 1
      ) as page;
      exit when deepest < depth;
      depth := depth * 4;
    end loop;
    for at in 1 .. least(cardinality(due), count_max) loop
      place := due[at];
      is_last := at = cardinality(due);
      if length(place) = ${inlinePositionBytes} then
        select '[' || coalesce(wake_key, to_json(key)::text) || ',' || revision || ',' || ${inlineWakeJsonSql} || ']' into hit from entity
        where wake_turn = substr(of_scope, 1, ${turnScopeBytes}) || substr(place, ${inlinePositionBytes - 1}) || substr(place, 1, ${inlinePositionBytes - 2});
      else
        select '[' || key || ',' || revision || ',' || ${wakeJsonSql} || ']' into hit from entity_wake where id = substr(place, 9);
      end if;
      return next;
      bytes := bytes + octet_length(hit);
      exit when bytes >= bytes_max;
    end loop;
  end $$;
  create or replace function tally_wakes(of_scope bytea, shards integer[]) returns text language plpgsql stable ${forceIndexScanSettingsSql} as $$
  begin
    return array_to_json(array(
      select json_build_object('shard', given.shard, 'keys', keys, 'count', reminders, 'failed', failures, 'setMs', latest)
      from unnest(shards) as given (shard), lateral (
        select count(*) as keys, sum(count) as reminders, sum(failed) as failures, max(set_ms) as latest from (
          select count, failed, set_ms from entity_wake where scope = of_scope and shard = given.shard
          union all
          select wake_count, wake_failed, wake_set_ms from entity
          where wake_turn > ${turnPrefixSql('given.shard')} and wake_turn < ${turnPrefixSql('given.shard')} || ${afterAllTurnsSql}
        ) as wakes
      ) as sums where keys > 0
    ));
  end $$;`;

/** `plain_fields` returns the same JSON as `index-content.ts` stores in `entity_key.fields`. */
const indexViewSql = `
  create or replace function plain_fields(parts text[], fields text) returns jsonb language sql immutable set search_path from current as $$
    select coalesce(jsonb_object_agg(name, case
      when jsonb_typeof(value) is distinct from 'array' then coalesce(value, 'null')
      when value = '[]' then '0'
      when (value->>0)::bigint < -210863520000000 then '"-infinity"'
      else to_jsonb(replace(to_char(
        timestamp 'epoch' + (value->>0)::bigint / 86400000 * interval '1 day' + (value->>0)::bigint % 86400000 * interval '1 millisecond',
        'YYYY-MM-DD"T"HH24:MI:SS.MS"Z" BC'
      ), ' AD', ''))
    end), '{}') from (
      select readable(substr(part, 2)::json, null) #>> '{}' as name, stored->((row_number() over (order by nth) - 1)::text) as value
      from cast(readable(fields::json, null) as jsonb) as stored, unnest(parts) with ordinality as listed (part, nth) where left(part, 1) = 'f'
    ) as named where name !~ '^#[0-9a-f]{14}$'
  $$;
  create or replace view entity_index as
    select cluster, split_part(key, '/', 1) as kind, substr(key, strpos(key, '/') + 1) as id, coalesce(fields, missing_fields(key)) as fields
    from entity_key where name is not null
    union all
    select entity.cluster, split_part(key, '/', 1), substr(key, strpos(key, '/') + 1), plain_fields(parts, row_fields)
    from entity join entity_shape on entity_shape.id = row_shape;
  grant execute on function plain_fields to public;`;

export const inlineFunctionsMigrationSql: string = [
  searchTempSchemaLastSql,
  triggersSql,
  shapeFunctionsSql,
  `create or replace function read_beside(entity_id bytea) returns text language plpgsql stable ${besideFunctionSql};`,
  `create or replace function load_beside(entity_id bytea) returns text language plpgsql volatile ${besideFunctionSql};`,
  findInlineRowsSql,
  wakeFunctionsSql,
  indexViewSql,
  grantToWriters('execute on function put_shapes, prune_shapes, find_inline_rows'),
  inlinedTriggerSql,
].join('');
