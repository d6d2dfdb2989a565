import type { Consensus, Logger } from '@actor/core';
import { silentLogger } from '@actor/core';
import { Chronicle } from '@actor/core/testkit';
import { Client } from 'pg';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest';

import { withoutRows } from './earlier.int.ts';
import { LogTestCluster } from './log-test-cluster.int.ts';
import { copyDatabaseSql, hasPostgres, PostgresServer } from './server.int.ts';

const bytes = (text: string) => new TextEncoder().encode(text);
const text = (data: Uint8Array) => new TextDecoder().decode(data);
const patiently = { timeoutMs: 120_000 };

/** SQL that restores `server_history()` as the first release defined it. */
const firstHistory = `
  set search_path to actor;
  create or replace function server_history() returns text language plpgsql stable as $$
  begin
    return (select system_identifier from pg_control_system()) || '/' || left(pg_walfile_name(pg_current_wal_lsn()), 8);
  exception when others then
    return null;
  end $$;
  update cluster_head set server = server_history();
  ${withoutRows('actor')}; delete from schema_step where version > 3`;

describe.skipIf(!hasPostgres)('a log in PostgreSQL', () => {
  let server: PostgresServer;
  let world: LogTestCluster;
  let made = 0;
  const leaseMs = 500;
  const shop = { clusterName: 'shop', leaseMs };
  const of = (database: string) => server.connectionString.replace('/postgres?', `/${database}?`);
  const ask = async (what: string, connectionString = server.connectionString) => {
    const client = new Client({ connectionString });
    await client.connect();
    await client.query(what);
    await client.end();
  };
  const started: Consensus[] = [];
  const warnings: { message: string; atMs: number }[] = [];
  const start = async (nodeId: string, machine = new Chronicle()) => {
    const node = await world.make(nodeId, machine);
    started.push(node);
    await node.start();
    return Object.assign(node, { machine });
  };

  beforeAll(async () => {
    server = new PostgresServer();
    await server.start();
  });
  beforeEach(() => {
    const clusterName = `log ${(made += 1)}`;
    const warn = (...said: readonly unknown[]) =>
      void warnings.push({ message: String(said.at(-1)), atMs: performance.now() });
    const logger: Logger = { ...silentLogger, warn, child: () => logger };
    const connectionString = () => server.connectionString;
    world = new LogTestCluster({ clusterName, connectionString, logger, leaseMs });
  });
  afterEach(async () => {
    await Promise.all(started.splice(0).map((node) => node.stop({ deadlineMs: 100 })));
    await world.close();
  });
  afterAll(() => server.remove());

  test("a batch is appended exactly once, even if the database's response is lost", async () => {
    const [a, b] = [await start('a'), await start('b')];
    world.responsesToDrop = 1;
    const receipts = await Promise.all(
      ['one', 'two', 'three'].map((line) => a.propose(bytes(line), patiently)),
    );
    expect(world.responsesToDrop).toBe(0);
    expect(receipts.map((receipt) => receipt.kind === 'committed' && text(receipt.result))).toEqual([
      ...['1', '2', '3'],
    ]);
    expect(text(await b.read(patiently))).toBe('one two three');
  });

  test("a new log's first index is at least the current time in milliseconds", async () => {
    const beganMs = Date.now();
    const receipt = await (await start('a')).propose(bytes('one'), patiently);
    expect(receipt).toMatchObject({ index: expect.any(Number) });
    expect(receipt.kind === 'committed' && receipt.index).toBeGreaterThanOrEqual(beganMs);
  });

  test('proposals and reads are rejected while the database is down, and the log recovers automatically', async () => {
    const a = await start('a');
    await a.propose(bytes('one'), patiently);
    await server.stop('SIGQUIT');
    const failure = { code: 'ACTOR_NO_QUORUM' };
    await expect(a.propose(bytes('two'), { timeoutMs: 200 })).rejects.toMatchObject(failure);
    await expect(a.read({ timeoutMs: 200 })).rejects.toMatchObject({ ...failure, outcome: 'none' });
    expect(text(await a.read({ level: 'stale' }))).toBe('one');
    await world.passage.eventually(
      () => a.trouble?.code === 'ACTOR_STORAGE_UNAVAILABLE',
      'the node reports the database error',
    );
    await server.start();
    await world.passage.eventually(
      () => a.status() === 'leader' && a.trouble === undefined,
      'the node leads again',
    );
    await a.propose(bytes('three'), patiently);
    expect(text(await a.read(patiently))).toMatch(/^one( two)? three$/);
  });

  test('the log abandons an unresponsive connection and continues with a new one', async () => {
    const a = await start('a');
    await a.propose(bytes('one'), patiently);
    world.isSilent = true;
    await expect(a.propose(bytes('two'), { timeoutMs: 100 })).rejects.toMatchObject({
      code: 'ACTOR_NO_QUORUM',
      outcome: 'unknown',
    });
    world.isSilent = false;
    await a.propose(bytes('three'), patiently);
    expect(text(await a.read(patiently))).toBe('one three');
  });

  test('the log refuses to start on an incompatible newer schema, and leaves no connection open', async () => {
    const { connectionString } = server;
    const client = new Client({ connectionString });
    await client.connect();
    await client.query('create schema later');
    await client.query('create table later.schema_step as select 1 as version, 1000 as since');
    await client.end();
    const options = { clusterName: 'later', connectionString: () => connectionString, schema: 'later' };
    const later = new LogTestCluster(options);
    const a = await later.make('a');
    await expect(a.start()).rejects.toMatchObject({ code: 'ACTOR_CONFIG_INVALID' });
    expect(a.status()).toBe('stopped');
    await later.close();
  });

  test('the log keeps its own connection when the application uses all other connections', async () => {
    const a = await start('a');
    const free = await world.occupy('a');
    await a.propose(bytes('one'), patiently);
    expect(text(await a.read(patiently))).toBe('one');
    free();
  });

  test('after a backup is restored to the same server, new log indexes are above all lost ones', async () => {
    const before = new LogTestCluster({ ...shop, connectionString: () => of('shop') });
    await ask('create database shop');
    const a = await before.make('a');
    await a.start();
    await a.propose(bytes('one'), patiently);
    await a.stop();
    await before.close();
    for (const text of copyDatabaseSql('shop', 'restored')) await ask(text);
    const restoredMs = Date.now();
    const after = new LogTestCluster({ ...shop, connectionString: () => of('restored') });
    const machine = new Chronicle();
    const b = await after.make('a', machine);
    started.push(b);
    await b.start();
    await b.propose(bytes('two'), patiently);
    expect(text(await b.read(patiently))).toBe('one two');
    expect(machine.places.at(-1)?.index).toBeGreaterThan(restoredMs - 60_000);
    await b.stop();
    await after.close();
  });

  test('log indexes continue without a gap after the schema is migrated', async () => {
    await ask('create database early');
    const connectionString = () => of('early');
    const early = new LogTestCluster({ ...shop, connectionString });
    const a = await early.make('a');
    await a.start();
    await a.propose(bytes('one'), patiently);
    await ask(firstHistory, of('early'));
    await a.stop();
    await early.close();
    const later = new LogTestCluster({ ...shop, connectionString });
    const machine = new Chronicle();
    const b = await later.make('a', machine);
    started.push(b);
    await b.start();
    await b.propose(bytes('two'), patiently);
    const [one, two] = machine.places.map(({ index }) => index);
    expect(two).toBe((one ?? 0) + 1);
    await b.stop();
    await later.close();
  });

  test.each<[string, (next: PostgresServer, last: PostgresServer) => Promise<void>]>([
    ['a standby took over', (next, last) => next.takeOver(last)],
    ['an old copy was started', (next, last) => next.start(`unix_socket_directories=${last.dir}`)],
  ])('new log indexes are above all lost ones after %s', async (_, begin) => {
    const [a, b] = [await start('a'), await start('b')];
    await a.propose(bytes('one'), patiently);
    await server.stop('SIGQUIT');
    const next = new PostgresServer(server);
    await server.start();
    await world.passage.eventually(
      () => a.trouble === undefined && a.leader() !== undefined,
      'the database is available again',
    );
    for (const line of ['lost', 'lost too']) await a.propose(bytes(line), patiently);
    await b.read(patiently);
    const lastTerm = a.inspect?.()[0]?.term ?? 0;
    warnings.length = 0;
    await server.stop('SIGQUIT');
    try {
      await begin(next, server);
      const findWarning = () =>
        warnings.find(({ message }) => message.includes('may have lost recent writes'));
      await world.passage.eventually(() => findWarning() !== undefined, 'the data loss is logged');
      const noticedMs = findWarning()?.atMs ?? Infinity;
      const isLeaderless = () => [a, b].every((node) => node.leader() === undefined);
      await world.passage.eventually(isLeaderless, 'no node is the leader');
      await world.passage.eventually(
        () => a.leader() !== undefined && a.leader() === b.leader(),
        'a leader is elected',
      );
      expect(performance.now() - noticedMs).toBeGreaterThan(leaseMs);
      await b.propose(bytes('two'), patiently);
      for (const node of [a, b]) {
        expect(text(await node.read(patiently))).toBe('one two');
        const { index, term, floor } = node.machine.places.at(-1) ?? {};
        expect([index, term].every((count) => Number(count) > 1_000_000)).toBe(true);
        expect(floor).toBe(Number(index) - 1);
        expect(term).toBeGreaterThan(lastTerm);
      }
    } finally {
      await Promise.all(started.splice(0).map((node) => node.stop({ deadlineMs: 100 })));
      await next.remove();
      await server.start();
    }
  });
});
