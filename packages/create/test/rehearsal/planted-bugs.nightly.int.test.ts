// Shows two bugs that only real data reveals. REHEARSAL_FILE keeps an export of 100,000 customers, for measurements.

import { ClusterManager } from '@actor/cluster';
import { silentLogger } from '@actor/core';
import { admin } from '@actor/ops';
import { postgres } from '@actor/postgres';
import { fakePostgres, rehearse, testCluster } from '@actor/testkit';
import { memory, memoryFabric } from '@actor/transport-memory';
import { expect, onTestFinished, test } from 'vitest';
import { isFullSizeOn } from '../../../testkit/test/rotation.mjs';
import { run } from '../../../ops/src/cli/run.ts';
import { hasPostgres, PostgresServer } from '../../../postgres/test/server.int.ts';
import { createPath, exportAfter, failureOf } from './exports.int.ts';
import { fillShop, shop } from './shop.ts';

test('a deploy test with made-up data passes with both bugs', () =>
  testCluster({ host: shop('old') }, async (before) => {
    await before.app.customers.get('ada').ask.register('Ada Lovelace');
    await before.app.orders.get('one').start('ada');
    const { app } = await before.deploy(shop('faulty'));
    await app.orders.get('one').tell.packed();
    await app.orders.get('one').tell.shipped();
    expect(await app.orders.get('one').result()).toBe('shipped');
    expect(await app.customers.get('ada').ask.pay(1)).toBe(501);
  }));

const customerCount = isFullSizeOn('Friday') ? 10_000 : 2_000;

test(
  `a rehearsal finds the one customer in ${customerCount}, and each stranded run`,
  { timeout: 300_000 },
  async () => {
    const file = await exportAfter(shop('old'), ({ app }) => fillShop(app, customerCount));
    const { tried, causes } = await failureOf(rehearse({ host: shop('faulty'), file }));
    expect(tried).toEqual({ entities: customerCount, runs: customerCount / 20, messages: 0 });
    expect(causes).toMatchObject([
      { kind: 'unreadable', type: 'customer', version: 1, code: 'TypeError', ids: ['c77'] },
      { kind: 'stuck', type: 'order', steps: ['label'], code: 'WORKFLOW_CHANGED' },
    ]);
    expect(new Set(causes[1]?.ids)).toEqual(
      new Set(Array.from({ length: customerCount / 100 }, (_, at) => `o${at * 100}`)),
    );
  },
);

const keptFile = process.env['REHEARSAL_FILE'];

test.skipIf(!hasPostgres)(
  'the fixed build passes on the export of three nodes on PostgreSQL',
  { timeout: keptFile ? 3_000_000 : 120_000 },
  async () => {
    const [file, count] = keptFile ? [keptFile, 100_000] : [createPath(), 200];
    const server = new PostgresServer();
    onTestFinished(() => server.remove());
    await server.start();
    const fabric = memoryFabric();
    const startNode = async (nodeName: string) => {
      const db = postgres({ connectionString: server.connectionString });
      const cluster = new ClusterManager({
        ...{ clusterName: 'shop', nodeName, host: nodeName, port: 1, joinAddresses: ['a:1'] },
        ...{ transport: memory({ fabric }), consensus: db.consensus, logger: silentLogger },
        ...{ askTimeoutMs: 60_000, leaseMs: 30_000, suspectTimeoutMs: 30_000 },
      });
      onTestFinished(() => cluster.stop());
      const app = shop('old')(cluster, db.state);
      await cluster.start();
      await expect.poll(() => cluster.health().ready, { timeout: 60_000 }).toBe(true);
      return { cluster, app };
    };
    const nodes = await Promise.all([startNode('a'), startNode('b'), startNode('c')]);
    const [{ cluster, app }] = nodes;
    await fillShop(app, count);
    const endpoint = admin({ port: 0, authenticate: () => ({ subject: 'ann', may: ['export'] }) });
    await cluster.open(endpoint);
    let output = '';
    const print = (text: string) => void (output += text);
    const env = { ACTOR_OPS_URL: endpoint.url, ACTOR_OPS_TOKEN: 'ann' };
    const shell = { env, signal: new AbortController().signal, screen: undefined, print, printError: print };
    expect(await run(['export', file], shell), output).toBe(0);
    await Promise.all(nodes.map((node) => node.cluster.stop()));

    if (keptFile) return;
    const db = fakePostgres();
    expect(await rehearse({ host: (node) => shop('fixed')(node, db.state), file })).toMatchObject({
      tried: { entities: count, runs: count / 20 },
      notTried: [],
    });
  },
);
