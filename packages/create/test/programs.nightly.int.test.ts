// Tests the application with all features end to end: it is created by the packed command, tested, built, and
// started as its Dockerfile and Compose file specify. `variants.nightly.int.test.ts` runs the other variants
// and scripts, and installs the packages from their tarballs.

import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { run, tool } from '../../../tools/release/packing.ts';
import { root } from '../../../tools/workspace.ts';
import { features } from '../src/arguments.ts';
import { buildImage, commandFile, readServices } from './containers.int.ts';
import { GeneratedApps, kill } from './generated-apps.int.ts';
import { linkWorkspace } from './installs.int.ts';
import { buyTea, get, patiently, post, tea, untilReady } from './shopping.int.ts';

const apps = new GeneratedApps({ all: features, plain: [] }, linkWorkspace);

describe('the application with all features', () => {
  const folder = apps.folderOf('all');
  beforeAll(() => void apps.runScript('all', 'build'));

  test('the build contains no tests', () => {
    const files = readdirSync(join(folder, 'dist'));
    expect(files).toContain('cart.js');
    expect(files.filter((name) => name.includes('.test.'))).toEqual([]);
  });

  test('the test script finds and passes the tests of entities and workflows without a shell', () => {
    const report = apps.runScript('all', 'test');
    expect(report).toContain('a repeated checkout places only one order');
    expect(report).toContain('an order completes when it is shipped');
    expect(report).toContain('a declined card cancels the order');
  });

  test('replicas with the same settings form one cluster, which the actor command can operate', async ({
    skip,
  }) => {
    skip(apps.databaseUrl === undefined);
    // With this role, PostgreSQL resolves unqualified table names in the schema that the first node creates.
    expect(apps.databaseUrl).toMatch(/user=actor\b|\/\/actor[:@]/);
    const image = buildImage(folder, apps.installed);
    const settings = { ...readServices(folder)[0]?.environment, DATABASE_URL: apps.databaseUrl ?? '' };
    const one = await apps.start(image, settings);
    await untilReady(one);
    const orderId = await buyTea(one.url, 'ada', features);
    await post(`${one.url}/carts/bob`, tea[0]);

    const ink = { product: 'ink' };
    await post(`${one.url}/carts/eve`, ink);
    // A checkout replies with 202 if the payment is slow. The cart is refilled, so the test can repeat it.
    await expect
      .poll(() => post(`${one.url}/carts/eve/checkout?card=declined`), patiently)
      .toMatchObject([402, { why: 'The card was declined.' }]);
    expect(await get(`${one.url}/carts/eve`)).toEqual([ink]);

    const two = await apps.start(image, settings);
    await untilReady(two);
    expect(await get(`${two.url}/popular`)).toEqual([
      { product: 'tea', count: 2 },
      { product: 'ink', count: 1 },
    ]);
    await expect.poll(() => get(`${two.url}/carts/bob`), patiently).toEqual(tea);
    const both = [...tea, ink];
    expect(await post(`${two.url}/carts/bob`, both[1])).toEqual([200, both]);
    expect(await get(`${one.url}/carts/bob`)).toEqual(both);

    const metrics = `http://127.0.0.1:${one.env['ADMIN_PORT']}/metrics`;
    const headers = { authorization: `Bearer ${one.env['METRICS_TOKEN']}` };
    expect((await fetch(metrics)).status).toBe(401);
    expect(await (await fetch(metrics, { headers })).text()).toMatch(/^actor_\w+/m);
    expect((await fetch(new URL('/cluster.json', metrics), { headers })).status).toBe(403);
    expect((await fetch(new URL('/leave', metrics), { method: 'POST', headers })).status).toBe(403);
    const ops = apps.launch({ ...image, file: commandFile(image.cwd), env: one.env }, 'shards');
    for (const { env } of [one, two]) await ops.says(`127.0.0.1-${env['NODE_PORT']}`);
    const show = ['workflows', 'show', 'order', orderId];
    await apps
      .launch({ ...image, file: commandFile(image.cwd), env: one.env }, ...show)
      .says(`order/${orderId} is done`);
    // Kill the nodes, because a graceful shutdown would wait for load balancers.
    await kill([one, two]);
  });
});

test('the default application passes the type check', () => {
  expect(run(apps.folderOf('plain'), tool('tsc'))).toBe('');
});

test("the generated sources pass the formatter's check", () => {
  run(
    apps.scratch,
    tool('oxfmt'),
    '--check',
    '--config',
    join(root, '.oxfmtrc.json'),
    'all/src',
    'plain/src',
  );
});
