// The migration step that lets nodes do background work without reading or locking each other's rows.
//
// The functions that use a sequence run with their owner's privileges, because `usage` doesn't allow `setval`.

import { forceIndexScanSettingsSql, grantToWriters, searchTempSchemaLastSql } from './schema-rows.ts';

/**
 * The length of one time slot of the daily sweep for empty rows. The schema stores a slot's number, which counts from
 * the Unix epoch.
 */
const sweepSlotMs = 600_000;
/** The number of slots in which the sweep covers the table `entity`. They add up to a day. */
export const slotsPerSweep = 144;

/**
 * The SQL of `scan_message_ranges`, which is `scan_messages` for some ranges of receivers. An index scan stops at the
 * end of its range, so it doesn't pass the deleted rows beyond it, which an open snapshot can retain by the million.
 */
const scanRangesSql = `
  create or replace function scan_message_ranges(
    of_cluster text, first bytea, receivers_max bigint, count_max bigint, starts bytea[], ends bytea[]
  ) returns table (hash bytea, receiver bytea, id text, sent_ms bigint, due_ms bigint, total bigint, newest bigint)
  language plpgsql stable ${forceIndexScanSettingsSql} as $$
  declare
    given record;
  begin
    for given in select * from unnest(starts, ends) as listed (start, before) loop
      first := greatest(first, given.start);
      while receivers_max > 0 and first < given.before loop
        select m.receiver_hash, m.receiver, m.id, m.sent_ms, m.due_ms into hash, receiver, id, sent_ms, due_ms from entity_message as m
        where m.cluster = of_cluster and m.receiver_hash >= first and m.receiver_hash < given.before
        order by m.receiver_hash, m.sequence limit 1;
        exit when not found;
        select count(*), max(sequence) into total, newest from (
          select sequence from entity_message where cluster = of_cluster and receiver_hash = hash order by sequence desc limit count_max
        ) as counted;
        return next;
        receivers_max := receivers_max - 1;
        first := hash || decode('00', 'hex');
      end loop;
    end loop;
  end $$;`;

/**
 * The SQL of `confirm_commit`, which makes a statement wait for the standby without locking a row (see
 * `confirming-lock.ts`). `setval` always writes to the server's log and assigns a transaction id, like a real write.
 */
const confirmCommitSql = `
  create sequence if not exists commit_confirmation;
  create or replace function confirm_commit() returns boolean language plpgsql security definer set search_path from current as $$
  begin
    return setval('commit_confirmation', 1) = 1;
  end $$;
  comment on function confirm_commit() is 'Makes the commit wait for the disk and the synchronous standby, and locks no row.';`;

const currentSlotSql = `floor(extract(epoch from now()) * 1000 / ${sweepSlotMs})::bigint`;

/**
 * The SQL of `claim_sweep_slot`, which returns the next unclaimed slot that is due, or null. Concurrent callers may get
 * slots a little early. After a long downtime or a clock jump, the backlog is reset to one full sweep.
 */
const claimSweepSlotSql = `
  create sequence if not exists sweep_slot;
  select setval('sweep_slot', ${currentSlotSql});
  create or replace function claim_sweep_slot() returns bigint language plpgsql security definer set search_path from current as $$
  declare
    due_count bigint := ${currentSlotSql} - (select last_value from sweep_slot);
  begin
    if abs(due_count) > ${slotsPerSweep} then
      perform setval('sweep_slot', ${currentSlotSql} - ${slotsPerSweep});
    elsif due_count <= 0 then
      return null;
    end if;
    return nextval('sweep_slot');
  end $$;
  comment on function claim_sweep_slot() is 'Divides the search for expired empty rows of the table entity among the nodes.';`;

export const backgroundMigrationSql: string = [
  searchTempSchemaLastSql,
  scanRangesSql,
  confirmCommitSql,
  claimSweepSlotSql,
  grantToWriters('execute on function scan_message_ranges, confirm_commit, claim_sweep_slot'),
].join('');
