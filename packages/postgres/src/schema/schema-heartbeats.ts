// Schema step 14: a table that no supported release uses.

export const heartbeatsMigrationSql = `
  create table if not exists cluster_heartbeat (
    cluster text,
    process text,
    node_id text not null,
    lease_ms double precision not null,
    beat bigint not null,
    witnesses text[] not null default '{}',
    primary key (cluster, process)
  );
  comment on table cluster_heartbeat is 'One row for each running process. A witness may delete the row once its beat has stopped changing.';`;
