// Migration step 11: redefines the SQL function `restored()`, which operators call after restoring a backup.
// It now handles the restore as the nodes handle a failover: it skips the log indexes that may have been
// lost, and pauses writes until old leases have expired.

import { indexAfterDataLossSql, indexJumpAfterDataLossMin } from '../log/floor.ts';

/**
 * Returns the SQL that prepares the matching clusters to continue after a backup was restored. It advances
 * their logs beyond every index that may have been lost, and pauses writes so that old leases can expire.
 *
 * The pause is stored in the column `paused_until`. Nodes read it only as a flag, and pause for 1.2
 * times their own lease.
 */
export const skipIndexesAndPauseSql = (clusters: string): string => `
  update cluster_head head set floor = next.floor, last_index = next.floor, term = term + ${indexJumpAfterDataLossMin}, server = server_history(),
    leader = null, leader_key = null, leader_until = to_timestamp(0), paused_until = clock_timestamp() + interval '12 seconds'
  from (select cluster, ${indexAfterDataLossSql('max(last_index)')} as floor from cluster_head where ${clusters} group by cluster) next
  where next.cluster = head.cluster`;

/**
 * A SQL condition that matches the clusters which were just restored from a backup and have not written to
 * their log since. The migration pauses their writes, so that leases from before the restore can expire.
 *
 * Normally the SQL function `restored()` starts that pause when the operator calls it after a restore. But a
 * backup from before this migration contains an old version of the function, which doesn't pause writes.
 */
export const isJustRestoredSql = `exists (select from event_head where history = '')
  and cluster in (select cluster from cluster_head where log = '' and floor > 0 and last_index = floor)`;

/**
 * Returns the SQL of migration step 11. The step also stores the database server's identity in the table
 * `event_head`. A restore is detected when the stored identity differs from the current one. Without this
 * step, none would be stored until the first event gets its position, so restoring an earlier backup would go
 * unnoticed.
 * @param here - The SQL expression that identifies the database server.
 */
export const restoreDetectionMigrationSql = (here: string): string => `
  create or replace function restored() returns void language sql set search_path from current as $$
    ${skipIndexesAndPauseSql('true')};
    update event_head set history = '';
  $$;
  ${skipIndexesAndPauseSql(isJustRestoredSql)};
  update event_head set history = ${here} where history is null`;
