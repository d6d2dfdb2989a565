// Tests of consensus statements that arrive long after their node abandoned them, and of their durability
// when the server crashes.

import { silentLogger, systemRuntime } from '@actor/core';
import { Pool } from 'pg';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';

import { Database } from '../src/connection/database.ts';
import { LeaseRows } from '../src/lease/lease-rows.ts';
import { ClusterTables } from '../src/log/cluster-tables.ts';
import { encodeEntries } from '../src/log/entries.ts';
import type { SnapshotInfo } from '../src/log/head.ts';
import { SchemaMigrator } from '../src/schema/schema-migrator.ts';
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
      await new SchemaMigrator('actor').open(database, systemRuntime(), silentLogger);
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

  /** Creates a log, and returns shortcuts for the lease of one host. */
  async function beginLease() {
    const { tables, head, first: host } = await begin();
    const { leases } = tables;
    const request = {
      host,
      leaseMs: 3_000,
      knownIndex: 0,
      key: 'rows-a',
      heard: [],
      term: undefined,
      leadsForMs: 1,
    };
    const send = (beat: number, more = {}) => leases.renew({ ...request, beat, ...more });
    const renew = async (beat: number, more = {}) => (await send(beat, more))?.createdAt !== undefined;
    return { tables, leases, head, host, send, renew };
  }

  test('a lease can be closed only if no later renewal is stored, and stays closed, even after a crash', async () => {
    const { leases, host, renew } = await beginLease();
    const crash = async () => {
      await server.stop('SIGQUIT');
      await server.start('synchronous_commit=off', 'wal_writer_delay=10s');
    };
    expect([await renew(1), await renew(2)]).toEqual([true, true]);
    await crash();
    expect([await leases.close(host, 0), await leases.close(host, 1)]).toEqual([false, false]);
    expect([await leases.close(host, 2), await leases.close(host, 2)]).toEqual([true, true]);
    await crash();
    expect(await renew(3)).toBe(false);
  });

  test('a renewal sets the length of the lease, unless a later one has overtaken it', async () => {
    const { leases, host, renew } = await beginLease();
    await renew(1, { leaseMs: 9_000 });
    expect([await renew(3, { leaseMs: 5_000 }), await renew(2, { leaseMs: 1_000 })]).toEqual([true, false]);
    expect(await leases.list()).toEqual([{ host, beat: 3, leaseMs: 5_000 }]);
  });

  test('a lease that was closed before its first renewal is not renewed', async () => {
    const { leases, host, renew } = await beginLease();
    expect([await leases.close(host, 0), await renew(1)]).toEqual([true, false]);
  });

  test('a renewal shows whether its row was deleted and created again', async () => {
    const { leases, host, send } = await beginLease();
    const { createdAt } = (await send(1))!;
    expect(await send(2)).toMatchObject({ createdAt });
    await leases.delete([host]);
    expect(await leases.list()).toEqual([]);
    expect([createdAt, undefined]).not.toContain((await send(3))!.createdAt);
  });

  test('a lease is not renewed under an active leader that the node does not hear', async () => {
    const { tables, send, renew } = await beginLease();
    const leader = { nodeId: 'b', key: 'rows-b', leadsForMs: 60_000 };
    const term = (await tables.leaders.campaign(leader))!;
    expect(await send(1, { heard: ['c'] })).toMatchObject({ hearsLeader: false, createdAt: undefined });
    expect([await renew(2, { heard: ['c', 'b'] }), await renew(3, { key: 'rows-b' })]).toEqual([true, true]);
    await tables.leaders.renew({ ...leader, leadsForMs: 0 }, term);
    expect(await renew(4)).toBe(true);
  });

  test('a renewal extends the leader lease only for the leader of the current term', async () => {
    const { tables, head, send } = await beginLease();
    const term = (await tables.leaders.campaign({ nodeId: 'a', key: 'rows-a', leadsForMs: 0 }))!;
    for (const other of [{ term: term - 1 }, { term, key: 'rows-b' }, {}])
      expect(await send(1, { ...other, leadsForMs: 60_000 })).toMatchObject({ isLeadershipRenewed: false });
    expect(await send(2, { term, leadsForMs: 60_000 })).toMatchObject({ isLeadershipRenewed: true, term });
    expect((await head()).leaderLeftMs).toBeGreaterThan(30_000);
  });

  test.each([
    ['rows-a', 'rows-'],
    ['a', undefined],
  ])(
    'after the leader with the key %s has resigned, a renewal returns the key %s',
    async (key, leaderKey) => {
      const { tables, send } = await beginLease();
      const leader = { nodeId: 'a', key, leadsForMs: 60_000 };
      await tables.leaders.resign(leader, (await tables.leaders.campaign(leader))!);
      expect(await send(1)).toMatchObject({ leaderKey, hearsLeader: true });
    },
  );

  test('no lease is renewed or closed after a failover, and a host from before it never renews again', async () => {
    const { tables, leases, head, host, renew } = await beginLease();
    await renew(1);
    expect(await renew(2, { knownIndex: host + 1 })).toBe(false);
    await pool.query("update actor.cluster_head set server = 'the old primary'");
    expect([await renew(2), await leases.close(host, 1)]).toEqual([false, false]);
    await tables.logs.skipLostIndexes(0, 0, 1_000);
    const { floor } = await head();
    expect([await renew(3, { host: floor + 1 }), await leases.close(host, 1)]).toEqual([false, false]);
    await tables.logs.resume(floor);
    expect([await renew(4), await renew(5, { host: floor + 1 })]).toEqual([false, true]);
  });

  test("a node learns that it can't use the table of leases", async () => {
    const { leases } = await beginLease();
    expect(await leases.checkSupport()).toEqual({
      hasTable: true,
      detectsFailover: true,
      hiddenFunctions: [],
    });
    // The role may have got the right to identify the server only after the log was created.
    await pool.query('update actor.cluster_head set server = null');
    expect(await leases.checkSupport()).toEqual({
      hasTable: true,
      detectsFailover: true,
      hiddenFunctions: [],
    });
    const client = await pool.connect();
    const query = async (_: string, text: string, ...values: unknown[]) =>
      (await client.query(text, [`late ${made}`, ...values])).rows;
    const checkSupport = () => new LeaseRows(query, query, query, 'actor').checkSupport();
    try {
      await client.query(`begin; create role narrow; grant usage on schema actor to narrow;
        grant select, update on all tables in schema actor to narrow;
        revoke execute on function pg_control_system() from public; set local role narrow`);
      // The server is identified with the privileges of the schema's owner.
      expect(await checkSupport()).toMatchObject({ hasTable: false, detectsFailover: true });
    } finally {
      client.release(true);
    }
  });
});
