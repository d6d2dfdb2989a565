// Tests of consensus statements that arrive long after their node abandoned them, and of their durability
// when the server crashes.
// @module-tag long

import { silentLogger, systemRuntime } from '@actor/core';
import { Pool } from 'pg';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';

import { Database } from '../src/connection/database.ts';
import { ClusterTables } from '../src/log/cluster-tables.ts';
import { encodeEntries } from '../src/log/entries.ts';
import type { SnapshotInfo } from '../src/log/head.ts';
import { openSchema } from '../src/schema/schema.ts';
import { hasPostgres, PostgresServer } from './server.int.ts';

const log = '';
const bytes = (text: string) => new TextEncoder().encode(text);

describe.skipIf(!hasPostgres)('the SQL statements of the consensus', () => {
  let server: PostgresServer;
  let pool: Pool;
  let made = 0;

  beforeAll(async () => {
    server = new PostgresServer();
    // With these settings, the server flushes nothing for seconds unless a statement asks it to.
    await server.start('synchronous_commit=off', 'wal_writer_delay=10s');
    pool = new Pool({ connectionString: server.connectionString });
    pool.on('error', () => {});
  });
  afterAll(async () => {
    await pool.end();
    await server.remove();
  });

  const saveSnapshot = async ({ logs }: ClusterTables, id: string) => {
    await logs.saveChunk(log, id, 0, bytes(id));
    await logs.saveChunk(log, id, 1, new Uint8Array());
  };

  /** Creates a log with its initial snapshot. */
  async function begin() {
    const open = async () => {
      const database = new Database({ pool, runtime: systemRuntime(), timeoutMs: 5_000 });
      await openSchema(database, 'actor', silentLogger);
      return database;
    };
    const clusterName = `late ${(made += 1)}`;
    const tables = new ClusterTables({ open, close: async () => {}, schema: 'actor', clusterName });
    await saveSnapshot(tables, 'first');
    await tables.logs.create(log, 'id', 'first');
    const head = async () => (await tables.logs.read(log, 0, 1_000))?.head ?? Promise.reject();
    const { lastIndex: first } = await head();
    /** Appends a batch on behalf of a node that has applied `applied` batches. */
    const append = async (id: string, applied: number) => {
      const appliedIndex = first + applied;
      const { lastIndex: knownIndex } = await head();
      const entries = encodeEntries([bytes(id)]);
      return tables.logs.append(log, { id, count: 1, entries, knownIndex, knownTerm: 0, appliedIndex });
    };
    const use = async (id: string, before: SnapshotInfo) => {
      const { lastIndex, lastBatch } = await head();
      return tables.logs.useSnapshot(log, { id, lastIndex, lastBatch, bytes: 1 }, before, 0);
    };
    return { tables, head, append, use, first };
  }

  test('an acknowledged consensus write survives a database crash, even with synchronous_commit off', async () => {
    const { tables, head, append, first } = await begin();
    const a = { nodeId: 'a', key: 'a 1', leadsForMs: 60_000 };
    const crash = async () => {
      await server.stop('SIGQUIT');
      await server.start('synchronous_commit=off', 'wal_writer_delay=10s');
    };
    await crash();
    expect(await append('one', 0)).toMatchObject({ lastIndex: first + 1 });
    await crash();
    const term = await tables.leaders.campaign(a);
    await crash();
    await tables.members.bar('b', true);
    await crash();
    expect(await head()).toMatchObject({ lastIndex: first + 1, term, members: 1 });
  });

  test('a delayed log truncation does not delete the snapshot that is now in use', async () => {
    const { tables, head, use } = await begin();
    await saveSnapshot(tables, 'second');
    const others = await tables.logs.snapshots(log);
    expect(others.toSorted()).toEqual(['first', 'second']);
    expect(await use('second', (await head()).snapshot)).toBe(true);
    await saveSnapshot(tables, 'third');
    await tables.logs.truncate(log, others, 0);
    expect((await tables.logs.snapshots(log)).toSorted()).toEqual(['second', 'third']);
  });

  test('an incompletely saved snapshot cannot be installed', async () => {
    const { tables, head, use } = await begin();
    await tables.logs.saveChunk(log, 'second', 0, bytes('half'));
    expect(await use('second', (await head()).snapshot)).toBe(false);
  });

  test('a delayed duplicate append does not re-add a batch that has been compacted away', async () => {
    const { tables, head, append, use, first } = await begin();
    expect(await append('one', 0)).toMatchObject({ lastIndex: first + 1 });
    expect(await append('one', 0)).toBe('taken');
    await saveSnapshot(tables, 'second');
    expect(await use('second', (await head()).snapshot)).toBe(true);
    await pool.query('update actor.cluster_log set written_at = to_timestamp(0)');
    await tables.logs.truncate(log, ['first'], first + 1);
    expect((await tables.logs.read(log, 0, 1_000))?.batches).toEqual([]);
    expect(await append('one', 0)).toBeUndefined();
    expect(await append('two', 1)).toMatchObject({ lastIndex: first + 2 });
  });

  test("a leader's delayed resignation does not end a later term of the same leader", async () => {
    const { tables, head } = await begin();
    const a = { nodeId: 'a', key: 'a 1', leadsForMs: 60_000 };
    const first = (await tables.leaders.campaign(a)) ?? 0;
    const second = await tables.leaders.campaign(a);
    await tables.leaders.resign(a, first);
    expect(await head()).toMatchObject({ leader: 'a', term: second });
  });
});
