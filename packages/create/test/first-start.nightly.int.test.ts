// Starts new nodes of generated applications behind PgBouncer, and while the node with the data is down.

import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { run } from '../../../tools/release/packing.ts';
import { freePorts } from '../../../tools/testing/free-port.mjs';
import { hasBouncer } from '../../postgres/test/bouncer.int.ts';
import { hasPostgres, PostgresServer } from '../../postgres/test/server.int.ts';
import { GeneratedApps, kill } from './generated-apps.int.ts';
import { linkWorkspace } from './installs.int.ts';
import { get, patiently, postUntilAnswered, tea, untilReady } from './shopping.int.ts';

const hasServers = hasPostgres && hasBouncer();
const apps = new GeneratedApps({ raft: [], postgres: ['postgres'] }, linkWorkspace);
const nodeHost = 'NODE_HOST=127.0.0.1';
const imageOf = (name: string) => ({ file: 'dist/main.js', cwd: apps.folderOf(name), env: {} });
beforeAll(() => {
  for (const name of ['raft', 'postgres']) apps.runScript(name, 'build');
});

/** Returns the rows of a statement on the application's pool as JSON, or the message of its error. */
function query(url: string | undefined, sql: string): string {
  const script = `import { pool } from './dist/database.js';
    console.log(await pool.query('${sql}').then(({ rows }) => JSON.stringify(rows), (error) => error.message));
    process.exit();`;
  const command = [`DATABASE_URL=${url}`, nodeHost, process.execPath, '--input-type=module', '-e', script];
  return run(apps.folderOf('postgres'), 'env', ...command);
}

test.skipIf(!hasServers)('the application runs behind PgBouncer, and its statements time out', async () => {
  const server = new PostgresServer(undefined, { isBehindBouncer: true });
  onTestFinished(() => server.remove());
  await server.start();
  const app = await apps.start(imageOf('postgres'), { DATABASE_URL: server.connectionString });
  await untilReady(app);
  expect(await postUntilAnswered(`${app.url}/carts/ada`, tea[0])).toEqual([200, tea]);
  await expect.poll(() => get(`${app.url}/popular`), patiently).toMatchObject(tea);
  await kill([app]);
  // A setting on a pooled connection would affect the pooler's other clients.
  expect(query(server.connectionString, 'show statement_timeout')).toContain('"0"');
  expect(query(server.connectionString, 'select pg_sleep(600)')).toContain('timeout');
  expect(query(apps.databaseUrl, 'show statement_timeout')).toContain('"7s"');
});

test.skipIf(!hasPostgres)('a default server has connections for 15 busy nodes and a deploy', () => {
  const script = `import { pool } from './dist/database.js';
    await Promise.all(Array.from({ length: 20 }, () => pool.query('select pg_sleep(0.05)')));
    console.log(String(pool.totalCount));
    process.exit();`;
  const command = [
    `DATABASE_URL=${apps.databaseUrl}`,
    nodeHost,
    process.execPath,
    '--input-type=module',
    '-e',
    script,
  ];
  const perNode = Number(run(apps.folderOf('postgres'), 'env', ...command));
  // Of the default 100 connections, 3 are reserved for superusers. A deploy adds a quarter of the nodes.
  expect(perNode * Math.ceil(15 * 1.25)).toBeLessThanOrEqual(97);
});

test('two new nodes wait for the node with the data, instead of forming an empty cluster', async () => {
  const ports = (await freePorts(3)).map(String);
  const addresses = ports.map((port) => `127.0.0.1:${port}`);
  const start = (at: number, nodeCount = 3) =>
    apps.start(imageOf('raft'), {
      NODE_NAME: `node-${at}`,
      NODE_PORT: ports[at] ?? '',
      DATA_DIR: `data-${at}`,
      NODES: addresses.slice(0, nodeCount).join(),
    });
  const alone = await start(0, 1);
  await untilReady(alone);
  expect(await postUntilAnswered(`${alone.url}/carts/ada`, tea[0])).toEqual([200, tea]);
  await kill([alone]);

  const added = await Promise.all([start(1), start(2)]);
  for (const { program } of added)
    await expect.poll(() => program.output, patiently).toContain(`waits for an answer from ${addresses[0]},`);
  const nodes = [await start(0), ...added];
  for (const node of nodes) {
    await untilReady(node);
    await expect.poll(() => get(`${node.url}/carts/ada`), patiently).toEqual(tea);
  }
  await kill(nodes);
});
