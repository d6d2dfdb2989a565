// The schema step that makes a restored database start paused. Each cluster records its origin: the database in which
// it was created or last resumed. The cluster is paused wherever that record doesn't match, so a backup carries its own
// pause, and no node has to store it in time.
//
// A dump, a template and logical replication create new tables, which have other OIDs. On a new server the OIDs can
// repeat, but the system identifier differs. pg_upgrade changes that identifier too, so it counts only within one major
// version, and the record follows an upgrade. A physical copy has the origin of a promoted standby, so only
// `restored()` can mark it.

import { isJustRestoredSql, skipIndexesAndPauseSql } from './schema-restore.ts';
import { grantToWriters, searchTempSchemaLastSql } from './schema-rows.ts';

const knownClustersSql =
  '(select cluster from cluster_head union select cluster from entity_cluster) as known';

/**
 * The step also recognizes the restore of a backup from before the step, by what the consensus has recorded.
 * @param tablesIdentitySql - The SQL expression that identifies this instance of the tables.
 */
export const originsMigrationSql = (tablesIdentitySql: string): string => `
  ${searchTempSchemaLastSql}
  create table if not exists cluster_origin (cluster text primary key, tables text, server text, major integer);
  comment on table cluster_origin is 'Where each cluster was created or last resumed. In any other database it is paused.';
  create or replace function current_origin(out tables text, out server text, out major integer)
  language plpgsql stable set search_path from current as $$
  begin
    tables := ${tablesIdentitySql};
    major := current_setting('server_version_num')::integer / 10000;
    begin
      server := substring(server_history() from '^(-?[0-9]+)/');
    exception when insufficient_privilege then
      server := null;
    end;
  end $$;
  create or replace function is_restored(of_cluster text) returns boolean language plpgsql set search_path from current as $$
  declare
    differs boolean;
    is_upgraded boolean;
  begin
    select stored.tables is distinct from here.tables or (stored.server <> here.server and stored.major = here.major) is true,
      stored.major <> here.major
    into differs, is_upgraded from cluster_origin as stored, current_origin() as here where stored.cluster = of_cluster;
    if not found then
      insert into cluster_origin select of_cluster, * from current_origin() on conflict do nothing;
    elsif is_upgraded and not differs then
      update cluster_origin as stored set server = here.server, major = here.major
      from current_origin() as here where stored.cluster = of_cluster and stored.major <> here.major and stored.tables = here.tables;
    end if;
    return differs is true;
  end $$;
  create or replace function restored() returns void language sql set search_path from current as $$
    ${skipIndexesAndPauseSql('true')};
    update event_head set history = '';
    insert into cluster_origin (cluster) select cluster from ${knownClustersSql} on conflict (cluster) do update set tables = null;
  $$;
  comment on function restored() is 'Call it after a restore, while no node runs. All numbers continue above those from before, and the clusters start paused.';
  insert into cluster_origin
  select cluster, case when not (${isJustRestoredSql}) then coalesce(
    (select substring(head.server from '/[0-9]+/[0-9]+$') from cluster_head as head where head.cluster = known.cluster and log = ''), here.tables
  ) end, here.server, here.major
  from ${knownClustersSql}, current_origin() as here on conflict do nothing;
  ${grantToWriters('select, insert, update on cluster_origin', 'execute on function current_origin, is_restored')}`;
