// The SQL statements for a cluster's logs. The first parameter of each statement is the cluster name.

import { confirmingLockSql } from '../connection/confirming-lock.ts';
import { readOnlyColumnsSql } from '../connection/database.ts';
import { quoteIdentifier } from '../schema/schema.ts';
import { indexAfterDataLossSql, indexJumpAfterDataLossMin, nowMicrosecondsSql } from './floor.ts';

/**
 * Returns SQL that renders a timestamp as an opaque string, for equality checks that don't trust the
 * database's clock.
 */
export const timestampAsTextSql = (column: string): string => `extract(epoch from ${column})::text`;

/**
 * A SQL condition that makes the statement durable even if the database has `synchronous_commit = off`,
 * because nodes act on the result. A stricter setting is left unchanged.
 */
export const forceDurableCommitSql = `set_config('synchronous_commit',
  case current_setting('synchronous_commit') when 'off' then 'local' else current_setting('synchronous_commit') end, true) <> ''`;

/**
 * A SQL condition that is true if the log accepts writes. Writes are paused for a while after the database
 * has lost entries. The column `paused_until` is used as a flag: any time after 1970 means paused.
 */
export const isNotPausedSql = 'paused_until <= to_timestamp(0)';

/** Returns a SQL condition that is true unless a head row was last written by another server, as after a failover. */
export const isSameServerSql = (schema: string): string =>
  `coalesce(server = (select ${quoteIdentifier(schema)}.server_history()), true)`;

/** Returns SQL that selects the head of the control log, unless the database may have lost writes. */
export const intactHeadSql = (schema: string): string =>
  `select * from ${quoteIdentifier(schema)}.cluster_head where cluster = $1 and log = '' and ${isNotPausedSql}
      and ${isSameServerSql(schema)} and ${forceDurableCommitSql}`;

const batchesPerReadMax = 256;

type SqlTexts<Name extends string> = Readonly<Record<Name, string>>;

export function logStatements(
  schema: string,
): SqlTexts<'read' | 'create' | 'append' | 'confirm' | 'skipLostIndexes' | 'resume' | 'truncate'> {
  const [head, log] = ['head', 'log'].map((name) => `${quoteIdentifier(schema)}.cluster_${name}`);
  const history = `(select ${quoteIdentifier(schema)}.server_history())`;
  return {
    read: `
      select h.founding, h.floor as head_floor, h.last_index as head_index, h.last_batch as head_batch, h.term as head_term, h.leader,
        h.leader_key, ${timestampAsTextSql('h.leader_until')} as leader_until,
        extract(epoch from h.leader_until - clock_timestamp()) * 1000 as leader_left_ms, not (${isNotPausedSql}) as is_paused,
        coalesce(h.server = ${history}, true) as is_same_server, ${readOnlyColumnsSql},
        h.members, h.snapshot, h.snapshot_index, h.snapshot_batch, h.snapshot_bytes, b.*
      from ${head} h left join lateral (
        select id, after, last_index, term, floor, entries from (
          select *, sum(size) over (order by last_index) - size as before from (
            select *, octet_length(entries) as size from ${log} l
            where l.cluster = h.cluster and l.log = h.log and l.last_index > $3 order by l.last_index limit ${batchesPerReadMax}
          ) next
        ) measured where before < $4
      ) b on true where h.cluster = $1 and h.log = $2 order by b.last_index`,
    // Creates a log. The log of a named group copies its cluster id and term from the cluster's control log.
    // The control log starts at an index equal to the current time in microseconds. If a cluster's tables are
    // dropped and created again, the new log therefore reuses none of the old log's indexes.
    create: `
      insert into ${head} (cluster, log, founding, server, floor, last_index, term, paused_until, snapshot, snapshot_index)
      select $1, $2, coalesce(own.founding, $3), ${history}, coalesce(own.floor, 0), first.index, coalesce(own.term, 0),
        coalesce(own.paused_until, to_timestamp(0)), $4, first.index
      from (select 1) one left join ${head} own on own.cluster = $1 and own.log = ''
        cross join lateral (
          select case when $2 = '' then ${nowMicrosecondsSql} else coalesce(own.floor, 0) end as index
        ) first where ${forceDurableCommitSql}
      on conflict do nothing`,
    append: `
      with head as (
        update ${head} set last_index = last_index + $4, term = greatest(term, $7), batch_before = last_batch, last_batch = $3
        where cluster = $1 and log = $2 and last_index >= $6 and snapshot_index <= $8
          and ${isNotPausedSql} and ${isSameServerSql(schema)} and ${forceDurableCommitSql}
        returning last_index, term, floor, batch_before
      )
      insert into ${log} (cluster, log, last_index, term, floor, id, after, entries)
      select $1, $2, last_index, term, floor, $3, batch_before, $5 from head returning last_index, term, floor, after`,
    confirm: `
      select from ${log} where cluster = $1 and log = $2 and id = $3 and last_index = $4 and ${forceDurableCommitSql} ${confirmingLockSql}`,
    // All logs get one floor. PostgreSQL may run a subquery again for each row, which would read the clock again.
    skipLostIndexes: `
      with next as materialized (
        select ${indexAfterDataLossSql('greatest(max(last_index), $3::bigint)')} as floor
        from ${head} where cluster = $1
      )
      update ${head} h set last_index = next.floor, floor = next.floor, term = h.term + ${indexJumpAfterDataLossMin}, server = ${history}, leader = null,
        leader_key = null, leader_until = to_timestamp(0), paused_until = clock_timestamp() + $4 * interval '1 ms'
      from next where h.cluster = $1 and h.floor = $2 and ${forceDurableCommitSql} returning 1`,
    resume: `update ${head} set paused_until = to_timestamp(0) where cluster = $1 and floor = $2 and ${forceDurableCommitSql}`,
    truncate: `
      delete from ${log} l using ${head} h where l.cluster = $1 and l.log = $2 and l.last_index <= $3
        and h.cluster = $1 and h.log = $2 and l.last_index <= h.snapshot_index
        and l.written_at not between clock_timestamp() - $4 * interval '1 ms' and clock_timestamp() + $4 * interval '1 ms'`,
  };
}

export function snapshotStatements(
  schema: string,
): SqlTexts<'saveChunk' | 'loadChunk' | 'snapshots' | 'useSnapshot' | 'dropSnapshots'> {
  const [head, snapshot] = ['head', 'snapshot'].map((name) => `${quoteIdentifier(schema)}.cluster_${name}`);
  return {
    saveChunk: `insert into ${snapshot} (cluster, log, id, chunk, data) values ($1, $2, $3, $4, $5) on conflict do nothing`,
    loadChunk: `select data from ${snapshot} where cluster = $1 and log = $2 and id = $3 and chunk = $4`,
    snapshots: `select distinct id from ${snapshot} where cluster = $1 and log = $2`,
    // Installs a snapshot, but only if it is complete. A complete snapshot ends with an empty chunk.
    useSnapshot: `
      update ${head} set snapshot = $3, snapshot_index = $4, snapshot_batch = $5, snapshot_bytes = $6
      where cluster = $1 and log = $2 and snapshot = $7 and floor = $8
        and exists (select from ${snapshot} where cluster = $1 and log = $2 and id = $3 and octet_length(data) = 0) returning 1`,
    dropSnapshots: `
      delete from ${snapshot} s using ${head} h where s.cluster = $1 and s.log = $2 and s.id = any ($3)
        and h.cluster = $1 and h.log = $2 and s.id <> h.snapshot`,
  };
}
