// Operates generated applications with the commands of their README, in an install without development
// dependencies.

import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { run } from '../../../tools/release/packing.ts';
import { GeneratedApps, kill } from './generated-apps.int.ts';
import { Readme } from './readme.int.ts';
import { checkOut, get, patiently, postUntilAnswered, tea } from './shopping.int.ts';

const variants = { raft: ['workflow'], postgres: ['workflow', 'postgres'] } as const;
const apps = new GeneratedApps(variants);
beforeAll(() => {
  for (const name of Object.keys(variants)) {
    apps.runScript(name, 'build');
    apps.removeDevDependencies(name);
  }
});

test.for(Object.keys(variants))(
  "with %s, the README's commands run three nodes, restore one entity and manage workflow runs",
  async (name, { skip }) => {
    skip(name === 'postgres' && apps.databaseUrl === undefined);
    const readme = await Readme.open(apps, name);
    const nodes = await readme.startNodes(0, 1, 2);
    const { url, env } = nodes[1] ?? expect.unreachable();
    const cart = `${url}/carts/ada`;
    expect(await postUntilAnswered(cart, tea[0])).toEqual([200, expect.any(Array)]);
    await readme.run('export');
    expect(await postUntilAnswered(cart, tea[0])).toEqual([200, [...tea, ...tea]]);
    await readme.run('import');
    expect(await get(cart)).toEqual(tea);

    const earlierId = await checkOut(cart);
    await readme.run('import');
    const ORDER_ID = await checkOut(cart);
    expect(ORDER_ID, 'the restored cart starts a new order').not.toBe(earlierId);
    const order = `${url}/orders/${ORDER_ID}`;
    await expect.poll(() => get(order), patiently).toMatchObject({ state: 'waiting' });
    expect(await readme.run('workflows list order --state waiting')).toContain(ORDER_ID);
    for (const command of ['show', 'retry'])
      expect(await readme.run(`workflows ${command}`, { ORDER_ID })).toContain(`${ORDER_ID} is waiting`);

    await expect(readme.run('import', { ADMIN_TOKEN: 'x'.repeat(64) })).rejects.toThrow('token');
    const asMonitoring = { ACTOR_OPS_TOKEN: readme.secrets['METRICS_TOKEN'] ?? '' };
    const denied = [
      'status',
      'workflows list',
      'workflows show',
      'workflows retry',
      'workflows cancel',
      'import',
    ];
    for (const command of denied)
      await expect(readme.run(command, asMonitoring)).rejects.toThrow('can only read');
    rmSync(join(readme.folder, 'ada.jsonl'));
    await expect(readme.run('export', asMonitoring)).rejects.toThrow('can only read');
    if (name === 'raft')
      await expect(readme.run('backup shop', asMonitoring)).rejects.toThrow('can only read');

    await readme.run('workflows cancel', { ORDER_ID });
    await expect.poll(() => get(order), patiently).toMatchObject({ state: 'cancelled' });
    const npx = ['npx', '--offline', '@actor/serve'];
    expect(run(readme.folder, 'env', `ADMIN_PORT=${env['ADMIN_PORT']}`, ...npx, 'shards')).toContain('cart');
    await kill(nodes);
  },
);

test("the manual's commands restore a backup, and recover from the loss of two disks", async () => {
  const readme = await Readme.open(apps, 'raft');
  const loseDisks = (...names: readonly string[]): void => {
    for (const name of names) rmSync(join(readme.folder, 'data', name), { recursive: true });
  };
  const restart = async () => [...(await readme.startNodes(0)), ...(await readme.startNodes(1, 2))];
  const first = { DATA_DIR: 'data/one' };
  let nodes = await readme.startNodes(0, 1, 2);
  const cart = `${nodes[0]?.url}/carts/ada`;
  expect(await postUntilAnswered(cart, tea[0])).toEqual([200, expect.any(Array)]);
  await readme.run('backup shop');
  expect(await readme.run('restore --verify', first)).toContain('The backup is intact');
  expect(await postUntilAnswered(cart, tea[0])).toEqual([200, expect.any(Array)]);
  await kill(nodes);

  await expect(readme.run('restore shop', first)).rejects.toThrow('already holds a Raft log');
  loseDisks('one', 'two', 'three');
  await readme.run('restore shop', first);
  nodes = await restart();
  await readme.run('resume');
  await expect.poll(() => get(cart), patiently).toEqual(tea);
  expect(await postUntilAnswered(cart, { product: 'ink' })).toEqual([200, expect.any(Array)]);
  await readme.run('backup shop'); // waits until the first node's own log has the write
  await kill(nodes);

  loseDisks('two', 'three');
  expect(await readme.run('recover', { ...first, shop: 'raft' })).toMatch(
    /^ +entity-state:disk: term \d+[^]*Nothing was changed/m,
  );
  await readme.run('recover shop --accept-loss', { ...first, shop: 'raft' });
  nodes = await restart();
  await expect.poll(() => get(`${nodes[2]?.url}/carts/ada`), patiently).toEqual([...tea, { product: 'ink' }]);
  await kill(nodes);
});
