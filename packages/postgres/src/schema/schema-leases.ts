// Schema step 16: the leases of the nodes.

export const leasesMigrationSql = `
  create table if not exists cluster_lease (
    cluster text,
    host bigint,
    beat bigint not null,
    lease_ms double precision not null,
    is_closed boolean not null default false,
    created_at timestamptz not null default clock_timestamp(),
    primary key (cluster, host)
  ) with (fillfactor = 50);
  comment on table cluster_lease is 'One row for each node that can own entities. The node raises the beat, and the leader closes the row if that stops.';`;
