// Recreates the schemas and rows of earlier releases. `conversion.slow.int.test.ts` opens the real data of each.

import type { Pool } from 'pg';

import { IndexNames, keyColumns } from '../src/store/index-names.ts';

const functions = `listed_as list_earlier entity_changed entity_dropped put_row put_wake put_rows put_wakes read_beside load_beside
  put_uncovered_rows long_hit find_keys find_rows find_due tally_wakes entity_inlined`;
const tables = 'entity_key entity_place entity_wake entity_cluster entity_listing';

const queueFunctions = `reject_earlier send_messages consume_messages put_items read_messages message_heads count_messages
  update_messages get_items read_items clear_items sequences_by_sender scan_messages read_receiver consume_message`;

/** Returns SQL that reverts schema step 13, which adds the queue and the items. */
export function withoutQueue(schema: string): string {
  const all = queueFunctions.split(/\s+/).map((name) => `${schema}.${name}`);
  return `drop function ${all.join()} cascade; drop table ${schema}.entity_message, ${schema}.entity_item, ${schema}.queue_cluster;
    delete from ${schema}.schema_step where version >= 13`;
}

/** Returns SQL that reverts schema step 8, which adds the index tables, and later steps. */
export function withoutRows(schema: string): string {
  const all = (names: string) => names.split(/\s+/).map((name) => `${schema}.${name}`);
  return `${withoutQueue(schema)}; drop function ${all(functions).join()} cascade; drop table ${all(tables).join()} cascade;
    alter table ${schema}.entity drop column mark, drop column revision, drop column exact_key;
    delete from ${schema}.schema_step where version >= 8`;
}

/** SQL that reverts step 11, so that `restored()` sets no pause and counts from the time in milliseconds. */
export const withEarlierRestore = `
  create or replace function actor.restored() returns void language sql set search_path to actor as $$
    update cluster_head head set floor = next.place, last_index = next.place, term = term + 1000000, server = server_history(),
      leader = null, leader_key = null, leader_until = to_timestamp(0)
    from (
      select cluster, greatest(max(last_index) + 1000000, extract(epoch from clock_timestamp()) * 1000)::bigint as place
      from cluster_head group by cluster
    ) next where next.cluster = head.cluster;
    update event_head set history = '';
  $$;
  delete from actor.schema_step where version >= 11`;

/** Returns SQL that gives all clusters the flags that they have until their store is converted. */
export const withoutFlags = (schema: string): string =>
  `update ${schema}.entity_cluster set is_upgraded = false;
    update ${schema}.queue_cluster set is_enabled = false, rejects_earlier = false`;

const assignments = {
  save: `bytes = 5, events = 0, state = '["a"]'`,
  append: 'bytes = bytes + 5, events = events + 1',
  delete: 'bytes = 0, events = 0, state = null, key = null',
};

/** Writes entities without the columns and tables of schema step 8. */
export class EarlierReleaseStore {
  readonly #pool: Pool;
  readonly #schema: string;
  readonly #names: IndexNames;

  constructor(pool: Pool, schema: string, clusterName = 'test') {
    this.#pool = pool;
    this.#schema = schema;
    this.#names = new IndexNames(clusterName);
  }

  async load(key: string): Promise<void> {
    await this.#pool.query(
      `insert into ${this.#schema}.entity (id, cluster, key, owner) values ($1, $2, $3, 1)
        on conflict (id) do update set owner = 1, key = excluded.key`,
      [this.#names.rowIdForKey(key), this.#names.clusterName, keyColumns(key).key],
    );
  }

  /** Loads the key, then performs the given writes in order. */
  async write(key: string, kinds: readonly (keyof typeof assignments)[]): Promise<void> {
    await this.load(key);
    const events = `${this.#schema}.entity_event`;
    for (const kind of kinds)
      await this.#pool.query(
        `with written as (
          update ${this.#schema}.entity set epoch = 1, version = version + 1, ${assignments[kind]} where id = $1 returning id, version
        ) ${kind === 'append' ? `insert into ${events} (id, version, event) select id, version, '["a"]' from written` : `delete from ${events} where id = $1`}`,
        [this.#names.rowIdForKey(key)],
      );
  }
}
