// How many round trips and how much time a lease renewal takes on a real server.

import { silentLogger } from '@actor/core';
import { pluginHost } from '@actor/core/plugin';
import { Chronicle } from '@actor/core/testkit';
import { memory, memoryFabric } from '@actor/transport-memory';
import { Pool } from 'pg';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';

import { type Connection, postgres } from '../src/index.ts';
import { hasPostgres, PostgresServer } from './server.int.ts';

describe.skipIf(!hasPostgres)('a lease renewal', () => {
  const server = new PostgresServer();
  beforeAll(() => server.start('default_transaction_isolation=serializable'));
  afterAll(() => server.remove());

  async function start(clusterName: string) {
    const pool = new Pool({ connectionString: server.connectionString });
    const spy = { texts: [] as string[], isSilent: false };
    pool.on('connect', (client) => {
      const query: Connection['query'] = client.query.bind(client);
      const spied: Connection['query'] = (text, values) => {
        spy.texts.push(text);
        return spy.isSilent ? new Promise(() => {}) : query(text, values);
      };
      Object.assign(client, { query: spied });
    });
    const transport = memory({ fabric: memoryFabric() });
    const host = pluginHost({ nodeId: 'a', clusterName, logger: silentLogger, transport });
    await host.start();
    const consensus = postgres({ pool }).consensus({
      ...host.context,
      machine: new Chronicle(),
      leaseMs: 3_000,
    });
    const leases = consensus.openLeaseTable!();
    await consensus.start();
    onTestFinished(async () => {
      spy.isSilent = false;
      await consensus.stop();
      await Promise.all([host.stop(), pool.end()]);
    });
    await expect.poll(() => leases.renew(1, 3_000), { timeout: 30_000 }).toBe('renewed');
    return { leases, spy, consensus };
  }

  test('needs no explicit transaction, even if the default isolation level is stricter', async () => {
    const { leases, spy } = await start('strict');
    spy.texts.length = 0;
    await leases.renew(1, 3_000);
    expect(spy.texts.filter((text) => text.startsWith('begin'))).toEqual([]);
  });

  test('gives up on a silent connection after a third of a short lease', async () => {
    const { consensus, spy } = await start('silent');
    spy.isSilent = true;
    await expect.poll(() => consensus.trouble?.message, { timeout: 30_000 }).toContain('1000 ms');
  });
});
