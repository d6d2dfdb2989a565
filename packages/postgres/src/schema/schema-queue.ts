// Migration step 13: adds the tables for the message queue of the transactional outbox, and for the items of
// entity collections. `store-conversion.ts` sets a cluster's flags in the table `queue_cluster`.
//
// The queue is often empty when PostgreSQL collects its statistics, and long a moment later. The planner
// would then choose a full table scan. To prevent that, every statement is in a SQL function that forces
// index scans and caches its plan, and the functions use loops instead of joins.

import { queueCountMax } from '@actor/core/plugin';

import { grantToWriters, forceIndexScanSettingsSql, searchTempSchemaLastSql } from './schema-rows.ts';

/**
 * The SQL that creates the tables for queued messages and collection items.
 *
 * Messages are ordered by the column `sequence`. It is an identity column, so roles need no separate
 * privilege on a sequence object. Connections don't reserve its numbers in advance, so a later insert always
 * gets a higher number.
 *
 * Messages are deleted soon after they are inserted. Autovacuum therefore runs after every 5,000 deleted
 * rows, instead of waiting for a fraction of the table.
 */
const tablesSql = `
  create table if not exists entity_message (
    sequence bigint generated always as identity,
    sent_ms bigint not null,
    due_ms bigint not null default 0,
    attempts bigint not null default 0,
    cluster text collate "C" not null,
    receiver_hash bytea not null,
    id text not null,
    receiver bytea not null,
    sender bytea not null,
    content bytea not null,
    primary key (cluster, receiver_hash, sequence)
  ) with (autovacuum_vacuum_scale_factor = 0, autovacuum_vacuum_threshold = 5000);
  comment on table entity_message is 'Outbox messages that wait for their receivers. receiver, sender and content are UTF-8, and content is JSON.';
  create table if not exists entity_item (
    cluster text collate "C" not null,
    name bytea not null,
    value bytea not null,
    primary key (cluster, name)
  );
  comment on table entity_item is 'The items of the collections of entities, and their older deduplication keys.';
  create table if not exists queue_cluster (cluster text primary key, is_enabled boolean not null, rejects_earlier boolean not null default false);
  comment on table queue_cluster is 'Whether a cluster may store messages and items, and whether releases without them may still load its entities.';
  insert into queue_cluster select cluster, false from (select cluster from node union select cluster from cluster_head) as earlier
  on conflict do nothing;`;

/**
 * The SQL of a trigger that stops older versions of this package from loading the entities of an upgraded
 * cluster. An entity must be loaded before it is written, so they can't write either.
 *
 * Every version loads an entity with an upsert into the table `entity`. Older versions fill the `key` column
 * of the inserted row, whereas this version leaves it null. The trigger therefore rejects an insert that has
 * an entity key. It doesn't run on updates, so it doesn't slow down saves.
 */
const rejectOldReleasesTriggerSql = `
  create or replace function reject_earlier() returns trigger language plpgsql security definer set search_path from current as $$
  begin
    if exists (select from queue_cluster where cluster = new.cluster and rejects_earlier) then
      raise exception 'the cluster "%" has been upgraded, and this version of @actor/postgres cannot use its entities. Upgrade this node.', new.cluster;
    end if;
    return new;
  end $$;
  revoke execute on function reject_earlier() from public;
  drop trigger if exists loaded_by_earlier on entity;
  create trigger loaded_by_earlier before insert on entity for each row when (strpos(new.key, '/') > 0) execute function reject_earlier();`;

const insertMessageSql =
  'insert into entity_message (cluster, receiver_hash, id, receiver, sender, sent_ms, content)';
/**
 * The SQL declaration of the function parameters that pass new messages. There is one array for each column
 * of `insertMessageSql`, except `cluster`.
 */
const newMessageParametersSql =
  'new_hashes bytea[], new_ids text[], receivers bytea[], senders bytea[], sent_times bigint[], contents bytea[]';
const messageMatchConditionSql = (hash: string): string =>
  `cluster = of_cluster and receiver_hash = ${hash} and sequence = given.sequence and id = given.id`;

/**
 * The SQL of the functions that send messages, consume messages and store collection items for a batch of
 * entity writes. The database rejects writes from an entity's former owner, and their changes must be
 * skipped. `taken` therefore lists the positions of the accepted writes in the batch, and `nths` gives the
 * position of the write that each change belongs to.
 */
const changeFunctionsSql = `
  create or replace function send_messages(taken bigint[], of_cluster text, nths bigint[], ${newMessageParametersSql})
  returns void language plpgsql ${forceIndexScanSettingsSql} as $$
  begin
    ${insertMessageSql}
    select of_cluster, hash, id, receiver, sender, sent_ms, content
    from unnest(nths, new_hashes, new_ids, receivers, senders, sent_times, contents) as given (nth, hash, id, receiver, sender, sent_ms, content)
    where nth = any (taken);
  end $$;
  create or replace function consume_messages(taken bigint[], of_cluster text, nths bigint[], hashes bytea[], sequences bigint[], ids text[])
  returns void language plpgsql ${forceIndexScanSettingsSql} as $$
  declare
    given record;
  begin
    for given in select * from unnest(nths, hashes, sequences, ids) as listed (nth, hash, sequence, id) where nth = any (taken) loop
      delete from entity_message where ${messageMatchConditionSql('given.hash')};
    end loop;
  end $$;
  create or replace function put_items(taken bigint[], of_cluster text, nths bigint[], names bytea[], new_values bytea[])
  returns void language plpgsql ${forceIndexScanSettingsSql} as $$
  declare
    deleted bytea;
  begin
    for deleted in select name from unnest(nths, names, new_values) as given (nth, name, value) where nth = any (taken) and value is null loop
      delete from entity_item where cluster = of_cluster and name = deleted;
    end loop;
    insert into entity_item
    select of_cluster, name, value from unnest(nths, names, new_values) as given (nth, name, value) where nth = any (taken) and value is not null
    on conflict (cluster, name) do update set value = excluded.value;
  end $$;`;

const countMessagesSql = (hash: string): string => `(
  select count(*) from (select from entity_message where cluster = of_cluster and receiver_hash = ${hash} limit ${queueCountMax}) as counted
)`;

/**
 * The SQL of the functions that read, count and update queued messages.
 *
 * `read_messages` serves several read requests in one call, and `nth` numbers the request that each row
 * belongs to. The function stops once its result has reached
 * `batch_max_bytes`. It then returns a last row in which only `nth` is set, so that the caller knows from
 * which request to continue.
 *
 * Message sizes are checked with `octet_length`, which doesn't load the content of a large message.
 */
const queueFunctionsSql = `
  create or replace function read_messages(
    of_cluster text, hashes bytea[], afters bigint[], limits bigint[], page_sizes bigint[], except_senders text[], except_sequences text[],
    batch_max_bytes bigint
  ) returns table (nth bigint, sequence bigint, id text, sender bytea, sent_ms bigint, attempts bigint, due_ms bigint, content bytea)
  language plpgsql stable ${forceIndexScanSettingsSql} as $$
  declare
    given record;
    page_bytes bigint;
    batch_bytes bigint := 0;
  begin
    for given in
      select listed.nth, hash, after, count, max_bytes, senders::bytea[], sequences::bigint[]
      from unnest(hashes, afters, limits, page_sizes, except_senders, except_sequences)
        with ordinality as listed (hash, after, count, max_bytes, senders, sequences, nth)
    loop
      nth := given.nth;
      if batch_bytes >= batch_max_bytes then
        select null, null, null, null, null, null, null into sequence, id, sender, sent_ms, attempts, due_ms, content;
        return next;
        return;
      end if;
      page_bytes := null;
      for sequence, id, sender, sent_ms, attempts, due_ms, content in
        select m.sequence, m.id, m.sender, m.sent_ms, m.attempts, m.due_ms, m.content from entity_message as m
        where m.cluster = of_cluster and m.receiver_hash = given.hash and m.sequence > given.after
          and m.sender <> all (given.senders) and not m.sequence = any (given.sequences)
        order by m.sequence limit given.count
      loop
        exit when page_bytes + octet_length(content) > given.max_bytes;
        page_bytes := coalesce(page_bytes, 0) + octet_length(content);
        batch_bytes := batch_bytes + octet_length(content) + octet_length(sender) + 64;
        return next;
      end loop;
    end loop;
  end $$;
  create or replace function message_heads(of_cluster text, first bytea, count_max bigint)
  returns table (hash bytea, receiver bytea, id text, sent_ms bigint, due_ms bigint, total bigint) language plpgsql stable ${forceIndexScanSettingsSql} as $$
  begin
    -- A skip scan: each iteration descends the index to the oldest message of the next receiver.
    for at in 1 .. count_max loop
      select m.receiver_hash, m.receiver, m.id, m.sent_ms, m.due_ms into hash, receiver, id, sent_ms, due_ms from entity_message as m
      where m.cluster = of_cluster and m.receiver_hash >= first order by m.receiver_hash, m.sequence limit 1;
      exit when not found;
      total := ${countMessagesSql('hash')};
      return next;
      first := hash || decode('00', 'hex');
    end loop;
  end $$;
  create or replace function count_messages(of_cluster text, hash bytea) returns bigint language plpgsql stable ${forceIndexScanSettingsSql} as $$
  begin
    return ${countMessagesSql('hash')};
  end $$;
  create or replace function update_messages(
    of_cluster text, of_hash bytea, sequences bigint[], ids text[], new_attempts bigint[], due_times bigint[], ${newMessageParametersSql}
  ) returns void language plpgsql ${forceIndexScanSettingsSql} as $$
  declare
    given record;
  begin
    for given in
      select * from unnest(sequences, ids, new_attempts, due_times, new_hashes, new_ids, receivers, senders, sent_times, contents)
        as listed (sequence, id, attempts, due_ms, new_hash, new_id, receiver, sender, sent_ms, content)
    loop
      if given.attempts is not null then
        update entity_message set attempts = given.attempts, due_ms = given.due_ms where ${messageMatchConditionSql('of_hash')};
        continue;
      end if;
      delete from entity_message where ${messageMatchConditionSql('of_hash')};
      if found and given.new_id is not null then
        ${insertMessageSql} values (of_cluster, given.new_hash, given.new_id, given.receiver, given.sender, given.sent_ms, given.content);
      end if;
    end loop;
  end $$;`;

const itemRangeSql =
  'from entity_item as item where item.cluster = of_cluster and item.name >= first and item.name < before';
const itemPageSql = (order: 'asc' | 'desc'): string => `
      for name, value in select item.name, item.value ${itemRangeSql} order by item.name ${order} limit count_max + 1 loop
        page_count := page_count + 1;
        page_bytes := page_bytes + octet_length(value);
        has_more := page_count > count_max or (page_count > 1 and page_bytes > max_bytes);
        exit when has_more;
        return next;
      end loop;`;

/** The SQL of the items' functions. `read_items` ends with a row of nulls if the range has more items. */
const itemFunctionsSql = `
  create or replace function get_items(of_cluster text, names bytea[]) returns table (value bytea) language plpgsql stable ${forceIndexScanSettingsSql} as $$
  begin
    return query select (select item.value from entity_item as item where item.cluster = of_cluster and item.name = given.name)
      from unnest(names) as given (name);
  end $$;
  create or replace function read_items(of_cluster text, first bytea, before bytea, count_max bigint, max_bytes bigint, is_descending boolean)
  returns table (name bytea, value bytea) language plpgsql stable ${forceIndexScanSettingsSql} as $$
  declare
    page_count bigint := 0;
    page_bytes bigint := 0;
    has_more boolean := false;
  begin
    if is_descending then ${itemPageSql('desc')}
    else ${itemPageSql('asc')}
    end if;
    if has_more then
      return query select null::bytea, null::bytea;
    end if;
  end $$;
  create or replace function clear_items(of_cluster text, first bytea, before bytea, count_max bigint)
  returns boolean language plpgsql ${forceIndexScanSettingsSql} as $$
  declare
    kept bytea := (select item.name ${itemRangeSql} order by item.name offset count_max limit 1);
  begin
    before := coalesce(kept, before);
    delete ${itemRangeSql};
    return kept is null;
  end $$;`;

const grantsSql = grantToWriters(
  'select, insert, update, delete on entity_message, entity_item, queue_cluster',
  'execute on function send_messages, consume_messages, put_items, get_items, read_items, clear_items',
  'execute on function read_messages, message_heads, count_messages, update_messages',
);

// The SQL of migration step 13, which adds the message queue and collection items. The trigger on the table
// `entity` is created last, because creating it locks that table and blocks all saves until the migration
// commits.
export const queueMigrationSql: string = [
  searchTempSchemaLastSql,
  tablesSql,
  changeFunctionsSql,
  queueFunctionsSql,
  itemFunctionsSql,
  grantsSql,
  rejectOldReleasesTriggerSql,
].join('');
