// The schema step that identifies a server by the time of its start if it hides its write-ahead log, as Aurora does.
// A failover is then still detected, but each restart counts as one.

/** Starts an identity that was derived from the server's start time. */
export const serverStartMark = 'started ';

/**
 * The function runs as its owner, because roles that got different identities would take each other's writes for
 * failovers. Its search path ends with `pg_temp`, so that a caller's temporary objects can't replace what it uses.
 * @param tablesIdentitySql - The SQL expression that identifies this instance of the tables.
 */
export const serverStartMigrationSql = (tablesIdentitySql: string): string => `
  create or replace function server_history() returns text language plpgsql stable security definer as $$
  begin
    return (select system_identifier from pg_control_system()) || '/' || left(pg_walfile_name(pg_current_wal_lsn()), 8)
      || ${tablesIdentitySql};
  exception when others then
    begin
      return case when not pg_is_in_recovery() then
        '${serverStartMark}' || (extract(epoch from pg_postmaster_start_time()) * 1000000)::bigint || ${tablesIdentitySql} end;
    exception when others then
      return null;
    end;
  end $$;
  do $$ begin execute format('alter function server_history() set search_path = %I, pg_temp', current_schema()); end $$`;
