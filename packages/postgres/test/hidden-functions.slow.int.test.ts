// Managed services reject some of the server's functions. Here the role lacks the privilege to call them.

import { silentLogger } from '@actor/core';
import { pluginHost } from '@actor/core/plugin';
import { Chronicle } from '@actor/core/testkit';
import { memory, memoryFabric } from '@actor/transport-memory';
import { Client } from 'pg';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';

import { postgres } from '../src/index.ts';
import { hasPostgres, PostgresServer } from './server.int.ts';

const patiently = { timeout: 30_000 };

describe.skipIf(!hasPostgres)('a server that hides functions', () => {
  const server = new PostgresServer();
  const urlOf = (database: string, role = 'keeper') =>
    server.connectionString.replace('/postgres?', `/${database}?`).replace('user=shop', `user=${role}`);
  async function sql(text: string, url = server.connectionString) {
    const client = new Client(url);
    await client.connect();
    const { rows } = await client.query(text);
    await client.end();
    return rows;
  }
  beforeAll(async () => {
    await server.start();
    await sql('create role keeper login');
  });
  afterAll(() => server.remove());

  let databaseCount = 0;
  async function start(...hidden: string[]) {
    const database = `hidden_${(databaseCount += 1)}`;
    await sql(`create database ${database} owner keeper`);
    for (const name of hidden)
      await sql(`revoke execute on function ${name} from public`, urlOf(database, 'shop'));
    const warnings: string[] = [];
    const warn = (_: unknown, text?: string) => void warnings.push(String(text));
    const logger = { ...silentLogger, child: () => logger, warn };
    const transport = memory({ fabric: memoryFabric() });
    const host = pluginHost({ nodeId: 'a', clusterName: 'shop', logger, transport });
    await host.start();
    const db = postgres({ connectionString: urlOf(database) });
    const consensus = db.consensus({ ...host.context, machine: new Chronicle(), leaseMs: 500 });
    const leases = consensus.openLeaseTable!();
    await consensus.start();
    onTestFinished(() => consensus.stop().then(() => host.stop()));
    return { database, db, host, warnings, renew: () => leases.renew(1, 3_000) };
  }

  test.each(['pg_control_system', 'pg_current_wal_lsn', 'pg_walfile_name'])(
    'without %s, a node renews its own lease, and a warning names that function',
    async (name) => {
      const { renew, warnings } = await start(name);
      await expect.poll(renew, patiently).toBe('renewed');
      expect(warnings).toEqual([expect.stringMatching(`rejects ${name}\\(\\), so each restart`)]);
    },
  );

  test('a restart then counts as a failover, and every role sees the same server', async () => {
    const { database, renew, warnings } = await start('pg_current_wal_lsn');
    await expect.poll(renew, patiently).toBe('renewed');
    const identityFor = (role: string) => sql('select actor.server_history()', urlOf(database, role));
    expect(await identityFor('shop')).toEqual(await identityFor('keeper'));
    await server.stop();
    await server.start();
    await expect.poll(() => warnings.join(), patiently).toContain('was restored or replaced');
    expect(await renew()).toBe('failed');
  });

  test("if the server's start is hidden too, the leader grants the lease, and a warning names both functions", async () => {
    const { renew, warnings } = await start('pg_current_wal_lsn', 'pg_postmaster_start_time');
    expect(await renew()).toBe('needs-grant');
    expect(warnings).toEqual([
      expect.stringContaining('call pg_current_wal_lsn() or pg_postmaster_start_time(), and restart'),
    ]);
  });

  test.each([
    [['pg_current_wal_lsn'], ['string', 'string']],
    [['pg_postmaster_start_time'], ['string', 'undefined']],
    [
      ['pg_current_wal_lsn', 'pg_postmaster_start_time'],
      ['undefined', 'undefined'],
    ],
  ])('without %j, a store still has an identity', async (hidden, types) => {
    const { db, host } = await start(...hidden);
    const store = db.state({ ...host.context, replicate: () => Promise.reject(new Error('unused')) });
    await store.start();
    onTestFinished(() => store.stop());
    const { id, history, instance } = await store.identify!();
    expect([id, typeof history, typeof instance]).toEqual([expect.stringMatching(/^\d{8}T/), ...types]);
  });

  test('without pg_backend_pid, states are still loaded', async () => {
    const { db, host, warnings } = await start('pg_backend_pid');
    const store = db.state({ ...host.context, replicate: () => Promise.reject(new Error('unused')) });
    await store.start();
    onTestFinished(() => store.stop());
    await expect(store.load('cart/1', 1)).resolves.toMatchObject({ events: [] });
    expect(warnings).toEqual([]);
  });
});
