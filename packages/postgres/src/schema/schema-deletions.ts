// Migration step 12: retains the events of a deleted entity for a while, so that readers of the event stream
// can still receive them.
//
// The events stay in `entity_event`. A row of `entity_deletion` records that the events below its version
// belong to a deleted entity, and also reports the deletion to readers. The step locks no table that is in use.

import { forceIndexScanSettingsSql, searchTempSchemaLastSql } from './schema-rows.ts';

const tablesSql = `
  create table if not exists entity_deletion (
    id bytea not null,
    version bigint not null,
    cluster text not null,
    key text not null,
    position bigint not null unique,
    deleted_at timestamptz not null default now(),
    kept_until timestamptz not null,
    primary key (id, version)
  );
  create index if not exists entity_deletion_kept_until on entity_deletion (kept_until);
  comment on table entity_deletion is 'Deleted entities whose events are retained: those in entity_event with this id and a lower version. position is as in entity_event.';
  create table if not exists event_pruned (
    cluster text, kind text, is_deletion boolean, position bigint not null, primary key (cluster, kind, is_deletion)
  );
  comment on table event_pruned is 'The highest position among the events, and among the deletions, that were removed after their retention time.';`;

/**
 * Returns the SQL that redefines `number_events()`, which assigns stream positions to new events. This
 * version also assigns positions to deletions.
 */
const assignEventPositionsSql = (here: string): string => `
  create or replace function number_events() returns bigint language plpgsql set search_path from current as $$
  declare
    given bigint;
    before text;
    here text := ${here};
  begin
    if not exists (select from entity_event where position < 0) and not exists (select from entity_deletion where position < 0) then
      return (select last from event_head);
    end if;
    -- A reader continues from these positions, so a crash must not take them back.
    if current_setting('synchronous_commit') = 'off' then
      set local synchronous_commit = local;
    end if;
    -- Callers take turns, and each sees what the previous one has committed: so no position appears below one that was read.
    select last, history into given, before from event_head for update;
    if before <> here then
      given := greatest(given, extract(epoch from clock_timestamp()) * 1000000);
    end if;
    with waiting as materialized (
      select id, version, is_event, given + row_number() over (order by position desc) as place from (
        (select id, version, position, true as is_event from entity_event where position < 0 order by position desc limit 10000)
        union all
        (select id, version, position, false from entity_deletion where position < 0 order by position desc limit 10000)
        order by position desc limit 10000
      ) as oldest
    ), events as (
      update entity_event as event set position = place from waiting
      where is_event and event.id = waiting.id and event.version = waiting.version returning place
    ), deletions as (
      update entity_deletion as deletion set position = place from waiting
      where not is_event and deletion.id = waiting.id and deletion.version = waiting.version returning place
    )
    select greatest(given, (select max(place) from events), (select max(place) from deletions)) into given;
    update event_head set last = given, history = here;
    return given;
  end $$;`;

/**
 * The SQL that redefines the trigger function
 * `entity_dropped()`, which runs before a row of the table `entity` is deleted. The new function cancels the
 * row's deletion while the events of a deleted entity are still retained. The row holds the entity's last
 * version number. Without it, an entity that is created again with the same key would start at version 1, and
 * its events would collide with the retained ones.
 */
const entityDeleteTriggerSql = `
  create or replace function entity_dropped() returns trigger language plpgsql security definer ${forceIndexScanSettingsSql} as $$
  declare
    dropped bytea[];
  begin
    if old.state is null and old.content is null and old.events = 0
      and (exists (select from entity_wake where id = old.id) or exists (select from entity_deletion where id = old.id)) then
      return null;
    end if;
    delete from entity_key where id = old.id returning places into dropped;
    delete from entity_place where place = any (dropped) and id = old.id;
    delete from entity_wake where id = old.id;
    return old;
  end $$;
  comment on function entity_dropped() is 'An empty row stays while its entity has reminders or retained events.';`;

/**
 * The SQL that grants each role the same privileges on the new tables as it has on `entity_event`. Running
 * nodes and SQL reports need them, because they call `number_events()`, which now uses those tables.
 */
const privilegesSql = `
  do $$
  declare
    one record;
  begin
    for one in
      select distinct privilege_type, case when grantee = 0 then 'public' else grantee::regrole::text end as role
      from pg_class, aclexplode(coalesce(relacl, acldefault('r', relowner)))
      where oid = 'entity_event'::regclass and privilege_type in ('SELECT', 'INSERT', 'UPDATE', 'DELETE')
    loop
      execute 'grant ' || one.privilege_type || ' on entity_deletion, event_pruned to ' || one.role;
    end loop;
  end $$`;

/**
 * Returns the SQL of the step.
 * @param here - the SQL expression by which `number_events()` identifies the server
 */
export const deletionsMigrationSql = (here: string): string =>
  [
    searchTempSchemaLastSql,
    tablesSql,
    assignEventPositionsSql(here),
    entityDeleteTriggerSql,
    privilegesSql,
  ].join('');
