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

  /** Creates the heartbeat rows of two processes. */
  async function beginHeartbeats() {
    const { tables } = await begin();
    const { heartbeats } = tables;
    const insert = (processId: string) => heartbeats.insert({ processId, nodeId: 'web', leaseMs: 3_000 });
    const renew = (beat: number, confirmed?: { beat: number; floor: number }) =>
      heartbeats.renew({ processId: 'a', beat, witnesses: ['b'] }, confirmed);
    const revoke = (beat: number) => heartbeats.delete({ processId: 'a', beat });
    await insert('a');
    await insert('b');
    return { tables, insert, renew, revoke };
  }

  test('a heartbeat lease can be revoked only if no later heartbeat is stored, even after a crash', async () => {
    const { tables, renew, revoke } = await beginHeartbeats();
    await renew(1);
    expect(await renew(2, { beat: 1, floor: 0 })).toMatchObject({ isRenewed: true, floor: 0 });
    await server.stop('SIGQUIT');
    await server.start('synchronous_commit=off', 'wal_writer_delay=10s');
    expect(await renew(1)).toMatchObject({ isRenewed: false });
    const { others } = (await tables.heartbeats.renew(
      { processId: 'b', beat: 1, witnesses: [] },
      undefined,
    ))!;
    expect(others).toEqual([{ processId: 'a', nodeId: 'web', leaseMs: 3_000, beat: 2, witnesses: ['b'] }]);
    expect([await revoke(1), await revoke(2)]).toEqual([false, true]);
  });

  test('a delayed insert does not undo the revocation of a heartbeat lease', async () => {
    const { insert, renew, revoke } = await beginHeartbeats();
    await renew(1);
    await revoke(1);
    await insert('a');
    expect(await renew(2, { beat: 1, floor: 0 })).toMatchObject({ isRenewed: false });
    expect(await renew(3)).toMatchObject({ isRenewed: true });
  });

  test("heartbeat leases are not used on a service that doesn't identify its server", async () => {
    const { renew, revoke } = await beginHeartbeats();
    await pool.query('update actor.cluster_head set server = null');
    expect([await renew(1), await revoke(1)]).toEqual([undefined, false]);
  });

  test('a heartbeat lease is not renewed or revoked after a failover, and counts as revoked later', async () => {
    const { tables, renew, revoke } = await beginHeartbeats();
    const confirmed = { beat: 1, floor: 0 };
    await renew(1);
    await pool.query("update actor.cluster_head set server = 'the old primary'");
    expect([await renew(2, confirmed), await revoke(2)]).toEqual([undefined, false]);
    await tables.logs.skipLostIndexes(0, 0, 1_000);
    expect([await renew(3, confirmed), await revoke(3)]).toEqual([undefined, false]);
    await tables.logs.resume((await tables.logs.read(log, 0, 1))!.head.floor);
    expect(await renew(4, confirmed)).toMatchObject({ isRenewed: false });
    expect(await tables.heartbeats.delete({ processId: 'a', beat: 4 }, confirmed.floor)).toBe(false);
  });
});
