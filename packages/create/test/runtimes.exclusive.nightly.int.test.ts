// Runs the generated application on Bun and Deno, with the versions and the commands in the manual.

import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { run, runInstaller } from '../../../tools/release/packing.ts';
import { read } from '../../../tools/workspace.ts';
import { parseVariables } from './containers.int.ts';
import { GeneratedApps } from './generated-apps.int.ts';
import { Customers, nodeNames, ShopCluster } from './shop-cluster.int.ts';
import { buyTea } from './shopping.int.ts';

const manual = read('docs/reference/packages.md').split('## Supported runtimes')[1] ?? '';
const [issueCertificates = '', startNode = ''] = manual.match(/(?<=```sh\n)[^`]+/g) ?? [];
const variants = {
  'raft/shop': ['web', 'workflow'],
  'postgres/shop': ['postgres', 'web', 'workflow'],
} as const;
const apps = new GeneratedApps(variants);

beforeAll(() => {
  for (const variant of Object.keys(variants)) {
    apps.runScript(variant, 'build');
    run(apps.folderOf(variant), 'sh', '-ec', issueCertificates);
    const envFile = join(apps.folderOf(variant), '.env');
    writeFileSync(envFile, readFileSync(envFile, 'utf8').replace(/^CLUSTER_SECRET=.*\n/m, ''));
  }
});

describe.each(['Bun', 'Deno'])('on %s', (runtime) => {
  const command = runtime.toLowerCase();
  const [file = '', ...args] = new RegExp(`${command} (.*?main\\.js)`).exec(startNode)?.[1]?.split(' ') ?? [];
  const folder = apps.folderOf(command);
  const imageOf = (variant: string) => ({
    executable: join(folder, 'node_modules/.bin', command),
    file,
    cwd: apps.folderOf(variant),
    // Neither runtime may contact its maker, or write to the home directory.
    env: { HOME: folder, DENO_NO_UPDATE_CHECK: '1', DO_NOT_TRACK: '1' },
  });

  beforeAll(() => {
    const version = new RegExp(`${runtime} ([\\d.]+)`).exec(manual)?.[1];
    apps.useNewDatabase(command);
    mkdirSync(folder);
    // The install script puts the executable for this platform in place.
    writeFileSync(join(folder, 'package.json'), JSON.stringify({ allowScripts: { [command]: true } }));
    runInstaller(folder, 'npm', 'install', '--prefer-offline', '--no-audit', `${command}@${version}`);
  });

  test.for(Object.entries(variants))(
    'three nodes with certificates lose no order when one is killed and restarted (%s)',
    async ([variant, features], { skip }) => {
      skip(variant === 'postgres/shop' && apps.databaseUrl === undefined);
      const cluster = await ShopCluster.create(apps);
      const start = (name: string) =>
        cluster.start(
          name,
          imageOf(variant),
          parseVariables(startNode.replaceAll('=one', `=${name}`)),
          ...args,
        );
      await Promise.all(nodeNames.map(start));
      const customers = new Customers(cluster);
      await customers.untilMoreOrders();

      await cluster.stop('one', 'SIGKILL');
      await customers.untilMoreOrders();
      await start('one');
      await customers.untilMoreOrders();
      // Raft's majority now includes the restarted node.
      expect(await cluster.stop('two', 'SIGTERM')).toBe(0);
      await customers.finish();
      await buyTea(cluster.urlOf(''), 'ada', features);
    },
  );

  test('a node that has only a secret exits, and names the variables to set', async () => {
    const image = imageOf('raft/shop');
    const cluster = { NODE_NAME: 'one', NODE_HOST: '127.0.0.1', NODES: '127.0.0.1:8081' };
    const env = { ...image.env, ...cluster, DATA_DIR: join(folder, 'data'), CLUSTER_SECRET: 's'.repeat(32) };
    const program = apps.launch({ ...image, env }, ...args);
    expect(await once(program.process, 'close')).toEqual([1, null]);
    expect(program.output).toMatch(new RegExp(`^${runtime} .*CLUSTER_SECRET.*CLUSTER_CERT_FILE.*\n$`));
  });
});
