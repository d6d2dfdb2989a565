// The statements of `fastFailover` on a real server.

import { silentLogger, systemRuntime } from '@actor/core';
import { pluginHost } from '@actor/core/plugin';
import { Chronicle } from '@actor/core/testkit';
import { memory, memoryFabric } from '@actor/transport-memory';
import { Pool } from 'pg';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';

import { Database } from '../src/connection/database.ts';
import { postgres, type PostgresOptions } from '../src/index.ts';
import { ClusterTables } from '../src/log/cluster-tables.ts';
import { SchemaMigrator } from '../src/schema/schema-migrator.ts';
import { hasBouncer, isBouncerWanted } from './bouncer.int.ts';
import { hasPostgres, PostgresServer } from './server.int.ts';

const patiently = { timeout: 30_000 };
const at = { host: 'a', port: 1 };
const record = { nodeId: 'a', key: 'rows-first', address: 'a:1' };
let clusterCount = 0;

/** Opens one session, which opens again after it has ended. */
function connect(connectionString: string, clusterName: string) {
  const pool = new Pool({ connectionString, max: 1 });
  pool.on('error', () => {});
  onTestFinished(() => pool.end());
  const database = new Database({ pool, runtime: systemRuntime(), timeoutMs: 5_000 });
  const open = () =>
    new SchemaMigrator('actor').open(database, systemRuntime(), silentLogger).then(() => database);
  const tables = new ClusterTables({ open, close: async () => {}, schema: 'actor', clusterName });
  return { tables, sql: async (text: string) => (await pool.query(text)).rows };
}

/** Makes the node `a` a member and the leader, with a lease that records its process. */
async function begin({ connectionString }: PostgresServer) {
  const clusterName = `fast ${(clusterCount += 1)}`;
  const [{ tables, sql }, node] = [
    connect(connectionString, clusterName),
    connect(connectionString, clusterName),
  ];
  await tables.logs.create('', 'id', 'first');
  await tables.members.register('a', at);
  await tables.leaders.campaign({ ...record, leadsForMs: 60_000 });
  const request = { host: 1, leaseMs: 3_000, knownIndex: 0, key: record.key, heard: ['a'], term: undefined };
  const renew = async (beat: number, more = {}) =>
    (await node.tables.leases.renew({ ...request, leadsForMs: 1, beat, process: record, ...more }))
      ?.createdAt !== undefined;
  expect(await renew(1)).toBe(true);
  const pid = Number((await node.sql('select pg_backend_pid() as pid'))[0].pid);
  const list = () => tables.processes.list([record.address]);
  async function endSession(): Promise<void> {
    await sql(`select pg_terminate_backend(${pid})`);
    await expect.poll(() => sql(`select from pg_stat_activity where pid = ${pid}`), patiently).toEqual([]);
  }
  const state = async () => ({
    leader: (await tables.logs.read('', 0, 1))?.head.leader,
    members: (await tables.members.list()).map(({ nodeId }) => nodeId),
    leaseMs: (await tables.leases.list())[0]?.leaseMs,
  });
  return { tables, sql, pid, renew, list, endSession, state };
}

/** Starts a consensus with the option, and returns whether it is active, and its warnings. */
async function startConsensus(options: PostgresOptions) {
  const warnings: string[] = [];
  const warn = (_: unknown, text?: string) => void warnings.push(String(text));
  const logger = { ...silentLogger, child: () => logger, warn };
  const transport = memory({ fabric: memoryFabric() });
  const host = pluginHost({ nodeId: 'a', clusterName: `fast ${(clusterCount += 1)}`, logger, transport });
  await host.start();
  const consensus = postgres({ ...options, fastFailover: true }).consensus({
    ...host.context,
    machine: new Chronicle(),
  });
  const leases = consensus.openLeaseTable!();
  await consensus.start();
  await expect.poll(() => leases.renew(1, 3_000, true), patiently).toBe('renewed');
  await consensus.stop();
  await host.stop();
  return { isActive: leases.canEndEarly, warnings };
}

describe.skipIf(!hasPostgres || isBouncerWanted)('a lease that records its process', () => {
  const server = new PostgresServer();
  beforeAll(() => server.start());
  afterAll(() => server.remove());
  const untouched = { leader: 'a', members: ['a'], leaseMs: 3_000 };

  test('ends with the leadership and the membership, but only once its session has ended', async () => {
    const { tables, list, endSession, renew, state } = await begin(server);
    const [lease] = await list();
    expect([lease!.hasSessionEnded, await tables.processes.end(lease!, at)]).toEqual([false, false]);
    expect(await state()).toEqual(untouched);
    await endSession();
    expect(await list()).toEqual([{ ...lease, hasSessionEnded: true }]);
    expect([await tables.processes.end(lease!, at), await tables.processes.end(lease!, at)]).toEqual([
      true,
      false,
    ]);
    expect(await state()).toEqual({ leader: undefined, members: [], leaseMs: 0 });
    expect(await renew(2)).toBe(false);
  });

  test('stays if the process has renewed since, and a renewal without a record withdraws the record', async () => {
    const { tables, list, endSession, renew, state } = await begin(server);
    await endSession();
    const [lease] = await list();
    expect(await renew(2, { process: undefined })).toBe(true);
    expect(await list()).toEqual([]);
    for (const beat of [1, 2]) expect(await tables.processes.end({ ...lease!, beat }, at)).toBe(false);
    expect(await state()).toEqual(untouched);
  });

  test.each([1, 2])('ends without harm to a successor with the same node id on port %i', async (port) => {
    const { tables, list, endSession, state } = await begin(server);
    await endSession();
    const [lease] = await list();
    const { leaderUntil } = (await tables.logs.read('', 0, 1))!.head;
    await tables.members.register('a', { host: 'a', port });
    await tables.leaders.campaign({ nodeId: 'a', key: 'rows-second', leadsForMs: 60_000 }, leaderUntil);
    expect(await tables.processes.end(lease!, at)).toBe(true);
    expect(await state()).toEqual({ ...untouched, leaseMs: 0 });
  });

  test('stays once a successor has started at the same address', async () => {
    const { tables, list, endSession } = await begin(server);
    await endSession();
    const [lease] = await list();
    await tables.processes.withdrawPredecessors('a', 'a:2');
    expect(await list()).toHaveLength(1);
    await tables.processes.withdrawPredecessors('a', lease!.address);
    expect([await list(), await tables.processes.end(lease!, at)]).toEqual([[], false]);
  });

  test("stays if another session has its session's id", async () => {
    const { tables, sql, list, endSession } = await begin(server);
    await endSession();
    await sql(
      `update actor.cluster_lease set process = process || jsonb_build_object('pid', pg_backend_pid())`,
    );
    const [lease] = await list();
    expect([lease!.hasSessionEnded, await tables.processes.end(lease!, at)]).toEqual([false, false]);
  });

  test.each(['a restart', 'the crash of a session'])(
    'stays after %s has ended all sessions',
    async (cause) => {
      const { tables, sql, pid, list } = await begin(server);
      const sessions = () => sql(`select from pg_stat_activity where pid = ${pid}`).catch(() => undefined);
      // The server survives the crash of a session, and keeps its start time.
      if (cause === 'a restart') await server.stop().then(() => server.start());
      else process.kill(pid, 'SIGKILL');
      await expect.poll(sessions, patiently).toEqual([]);
      const [lease] = await list();
      expect([lease!.hasSessionEnded, await tables.processes.end(lease!, at)]).toEqual([false, false]);
    },
  );

  test("is used with a connection string, and with the application's pool", async () => {
    const { connectionString } = server;
    const pool = new Pool({ connectionString });
    onTestFinished(() => pool.end());
    for (const options of [{ connectionString }, { pool }])
      expect(await startConsensus(options)).toEqual({ isActive: true, warnings: [] });
  });

  test.each(['function pg_backend_pid', 'function pg_postmaster_start_time', 'table pg_stat_activity'])(
    'is not used without the %s, and a warning names it',
    async (hidden) => {
      const name = hidden.split(' ')[1]!;
      const urlOf = (role: string) =>
        server.connectionString.replace('/postgres?', `/no_${name}?`).replace('user=shop', `user=${role}`);
      const { sql } = connect(server.connectionString, '');
      await sql(`create role no_${name} login`);
      await sql(`create database no_${name} owner no_${name}`);
      await connect(urlOf('shop'), '').sql(`revoke all on ${hidden} from public`);
      expect(await startConsensus({ connectionString: urlOf(`no_${name}`) })).toEqual({
        isActive: false,
        warnings: [expect.stringMatching(`fastFailover has no effect.*${name}`)],
      });
    },
  );
});

describe.skipIf(!hasPostgres || !hasBouncer())('behind PgBouncer', () => {
  const server = new PostgresServer(undefined, { isBehindBouncer: true });
  beforeAll(() => server.start());
  afterAll(() => server.remove());

  test('a renewal records no process, and a warning says so', async () => {
    expect(await (await begin(server)).list()).toEqual([]);
    expect(await startConsensus({ connectionString: server.connectionString })).toEqual({
      isActive: false,
      warnings: [expect.stringMatching('fastFailover has no effect.*pooler')],
    });
  });
});
