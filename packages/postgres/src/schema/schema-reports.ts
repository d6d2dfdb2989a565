// The schema step for the application's reports. What they read is an entity's current state, or an error that names
// the entity and the remedy. All the work is done by the query, so a write costs nothing more.
//
// The errors come from a column, and not from a row, so a query can still list, count or exclude such an entity.

import { searchTempSchemaLastSql } from './schema-rows.ts';

/** The SQL for the state's version. Bytes have it in a header: 0xc1, "actor" and a 32-bit number. */
const storedVersionSql = `case when substring(content for 6) = decode('c16163746f72', 'hex')
  then ('x' || encode(substring(content from 7 for 4), 'hex'))::bit(32)::integer else program end`;

/** The start of a snapshot without a state, such as a tombstone. */
const noStateSql = `'[{"$undefined":true}'`;

/**
 * The function `state_of` handles every row that isn't plain JSON of a listed version. A snapshot whose last string is
 * `$since N` is also valid for the versions from N, because the later steps only added fields.
 */
const stateOfSql = `
  create or replace function state_of(key text, events bigint, stored bigint, state json, content bytea, versions integer[], is_run boolean)
  returns json language plpgsql stable set search_path from current as $$
  declare
    entry json := readable(state, content);
    oldest bigint := coalesce(substring(case when json_array_length(entry) > 1 then entry->>-1 end from '^[$]since ([0-9]{1,9})( |$)')::bigint, stored);
    use_index constant text := 'Add the fields to the index of its type, and read them from the view entity_index.';
  begin
    if key is null then
      raise 'An earlier release stored a state without its id, so it may belong to this entity type. Send that entity any message, or add "where id is not null".';
    elsif is_run then
      raise '"%" is a workflow run, whose state has an internal format. Read its fields from the view entity_index.', key;
    elsif events > 0 then
      raise 'The state of "%" includes events, which only the application can apply. %', key, use_index;
    elsif entry is null then
      raise 'The state of "%" is not stored as JSON, for example because the store encrypts it. %', key, use_index;
    elsif not exists (select from unnest(versions) as listed where listed between oldest and stored) then
      raise 'The state of "%" has version %, but the query reads only %. Pass each version to states(), and tell them apart by the column "version".', key, stored, versions;
    end if;
    return entry->0;
  end $$;`;

/** The state of a run has an internal format. A type is a workflow if its history pages have a shard count. */
const isWorkflowSql = `cluster in (select cluster from %1$I.entity where key = 'workflow-pages-' || entity_type || ':shards')`;

/**
 * The function `states` has no search path of its own, because the planner could then not inline it, and would read
 * every state before it applies the query's conditions. `format` qualifies the names instead.
 */
const statesSql = `
  do $do$ begin execute $head$
    create or replace function states(entity_type text, variadic versions integer[] default '{1}')
    returns table (cluster text, id text, version integer, state json) language sql stable as $head$ || quote_literal(format($body$
      select cluster, substr(key, length(entity_type) + 2), (select max(listed) from unnest(versions) as listed where listed <= stored),
        case when key is not null and not is_run and events = 0 and stored = any (versions) and strpos(state::text, chr(92) || 'u') = 0 then state->0
          else %1$I.state_of(key, events, stored, state, content, versions, is_run) end
      from (select *, ${storedVersionSql} as stored, ${isWorkflowSql} as is_run from %1$I.entity) as entity
      where (key is null or starts_with(key, entity_type || '/')) and mark <> 4 * version and (events > 0 or coalesce(
        position(${noStateSql} in substring(content for 30)) not in (1, 11), not starts_with(state::text, ${noStateSql})
      ))
    $body$, current_schema())); end $do$;
  comment on function states(text, integer[]) is 'For reports: the current state of each entity of a type, in one of the given versions.';`;

const indexViewSql = `
  create or replace function missing_fields(key text) returns jsonb language plpgsql stable as $$
  begin
    raise 'The entity "%" has no indexed fields. Give its type an index, or wait until the nodes have built it.', key;
  end $$;
  create or replace view entity_index as
    select cluster, split_part(key, '/', 1) as kind, substr(key, strpos(key, '/') + 1) as id, coalesce(fields, missing_fields(key)) as fields
    from entity_key where name is not null;`;

/** A database may make new functions private. These read nothing that the caller's role can't read. */
const grantsSql = 'grant execute on function states, state_of, readable, missing_fields to public';

export const reportsMigrationSql: string = [
  searchTempSchemaLastSql,
  stateOfSql,
  statesSql,
  indexViewSql,
  grantsSql,
].join('');
