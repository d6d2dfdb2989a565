// The schema step for `fastFailover`.

export const leaseProcessesMigrationSql = `
  alter table cluster_lease add column if not exists process jsonb;
  comment on column cluster_lease.process is 'The process and the session that wrote the beat named here. While that is the latest beat, the lease may be ended early.'`;
