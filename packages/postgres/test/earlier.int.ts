// Emulates the schema and writes of a release without index tables. `tools/released` tests the real release.

import type { Fence } from '@actor/core/plugin';
import type { Pool } from 'pg';

import { toContentColumns, emptyContent } from '../src/store/content.ts';
import type { Statement } from '../src/connection/database.ts';
import { EntityStatements } from '../src/store/entity-statements.ts';
import { IndexNames, keyColumns } from '../src/store/index-names.ts';

const functions = `listed_as list_earlier entity_changed entity_dropped put_row put_wake put_rows put_wakes read_beside load_beside
  put_uncovered_rows long_hit find_keys find_rows find_due tally_wakes`;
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

/** Returns SQL that reverts schema step 10, which adds the batch write functions. */
export const withoutBatches = (schema: string): string =>
  `drop function ${schema}.put_rows, ${schema}.put_wakes; delete from ${schema}.schema_step where version >= 10`;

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

export class EarlierReleaseStore {
  readonly #pool: Pool;
  readonly #statements: EntityStatements;
  readonly #names: IndexNames;

  constructor(pool: Pool, schema: string, clusterName = 'test') {
    this.#pool = pool;
    this.#statements = new EntityStatements(schema, { indexWriteMode: 'none' });
    this.#names = new IndexNames(clusterName);
  }

  async load(key: string, epoch = 1): Promise<Fence> {
    const claim = { id: this.#names.rowIdForKey(key), ...keyColumns(key), epoch };
    const [row] = await this.#run(this.#statements.claim(this.#names.clusterName, [claim]));
    return { epoch, version: Number(row.version) };
  }

  /** Loads the key, then performs the given writes in order. */
  async write(key: string, kinds: readonly ('save' | 'append' | 'delete')[], epoch = 1): Promise<void> {
    const { version } = await this.load(key, epoch);
    for (const [at, kind] of kinds.entries()) {
      const content = kind === 'delete' ? emptyContent : toContentColumns(new TextEncoder().encode('value'));
      const write = {
        kind,
        id: this.#names.rowIdForKey(key),
        epoch,
        version: version + at + 1,
        bytes: 5,
        sentBytes: 5,
        ...content,
        isMarked: false,
        hasEvents: true,
        listing: 0 as const,
        extras: undefined,
      };
      const taken = await this.#run(this.#statements.write([write], 1_000));
      if (taken.length !== 1) throw new Error(`The ${kind} of ${key} was refused.`);
    }
  }

  async #run({ text, values = [] }: Statement) {
    return (await this.#pool.query(text, [...values])).rows;
  }
}
