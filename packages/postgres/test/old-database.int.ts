// Restores the PostgreSQL data of a release, from the fixtures of `tools/released`, into a new database.

import { readFileSync } from 'node:fs';
import { brotliDecompressSync } from 'node:zlib';

import { type Logger, type Runtime, silentLogger, type StateStore, systemRuntime } from '@actor/core';
import type { StateIndex } from '@actor/core/plugin';
import pg from 'pg';
import { onTestFinished } from 'vitest';

import { postgres } from '../src/index.ts';
import type { PostgresServer } from './server.int.ts';

/** Fixtures whose cluster is not converted, by the version of their schema. */
export const fixtures = {
  3: '7e99e9b5/data-archive-postgres',
  10: '7561df54/data-postgres',
  22: '4187d223/data-archive-from-7e99e9b5-postgres',
};

/** The number of entities that `addEntities` adds. They fill three pages of the backfill. */
export const addedCount = 5_000;

/** The tables that a conversion must either leave alone or complete. */
const tables =
  `entity entity_event entity_key entity_place entity_wake entity_listing entity_cluster queue_cluster
  entity_message entity_item cluster_log cluster_snapshot`.split(/\s+/);

interface StoreOptions {
  readonly clusterName?: string;
  readonly user?: string;
  readonly runtime?: Runtime;
  readonly logger?: Logger;
}

let databaseCount = 0;

export class OldDatabase {
  readonly connectionString: string;

  private constructor(connectionString: string) {
    this.connectionString = connectionString;
  }

  static async restore(server: PostgresServer, fixture: string): Promise<OldDatabase> {
    const name = `old_${(databaseCount += 1)}`;
    await server.execute(`create database ${name}`);
    const database = new OldDatabase(server.connectionString.replace('/postgres?', `/${name}?`));
    const file = new URL(`../../../tools/released/releases/${fixture}.json.br`, import.meta.url);
    const { sql } = JSON.parse(brotliDecompressSync(readFileSync(file)).toString()) as { sql: string };
    await database.sql(`${sql}; reset all`);
    return database;
  }

  /** Adds entities of the type `added` to a schema of version 3. */
  async addEntities(clusterName = 'bank'): Promise<this> {
    await this.sql(`insert into actor.entity (id, cluster, key, owner, epoch, version, bytes, state, changed_at)
      select sha256(('${clusterName}' || n)::bytea), '${clusterName}', 'added/' || n, 1, 1, 1, 3, '[1]', to_timestamp(0)
      from generate_series(1, ${addedCount}) as n`);
    return this;
  }

  async sql(text: string): Promise<pg.QueryResultRow[]> {
    const client = await this.#connect();
    try {
      return (await client.query(text)).rows;
    } finally {
      await client.end();
    }
  }

  /** Runs statements in a transaction, and returns a function that ends it. */
  async hold(text: string): Promise<() => Promise<unknown>> {
    const client = await this.#connect();
    onTestFinished(() => client.end());
    await client.query(`begin; ${text}`);
    return () => client.query('rollback');
  }

  async version(): Promise<number> {
    return (await this.sql('select count(*)::int from actor.schema_step'))[0]?.['count'];
  }

  /** Returns a hash of the entities and events, in the columns that every schema version has. */
  states(): Promise<unknown> {
    return this.#hash({
      entity:
        '(select id, cluster, key, owner, epoch, version, bytes, events, program, state, content from actor.entity)',
      event: '(select id, version, program, event, content, position from actor.entity_event)',
    });
  }

  /** Returns a hash of each table of a migrated schema. */
  content(): Promise<unknown> {
    return this.#hash(Object.fromEntries(tables.map((table) => [table, `actor.${table}`])));
  }

  /** Returns a store that has not been started. */
  store(options: StoreOptions = {}): StateStore & { readonly index: StateIndex } {
    const { clusterName = 'bank', user = 'shop', runtime = systemRuntime(), logger = silentLogger } = options;
    const db = postgres({ connectionString: this.connectionString.replace('user=shop', `user=${user}`) });
    const store = db.state({ runtime, clusterName, logger } as never);
    onTestFinished(() => store.stop());
    return store as never;
  }

  async convert(): Promise<void> {
    await using store = this.store();
    await store.start();
  }

  async #hash(sources: Readonly<Record<string, string>>): Promise<unknown> {
    const columns = Object.entries(sources).map(
      ([name, from]) =>
        `(select md5(string_agg(one::text, '' order by one::text)) from ${from} as one) as ${name}`,
    );
    return (await this.sql(`select ${columns.join()}`))[0];
  }

  async #connect(): Promise<pg.Client> {
    const client = new pg.Client({ connectionString: this.connectionString }).on('error', () => {});
    await client.connect();
    return client;
  }
}
