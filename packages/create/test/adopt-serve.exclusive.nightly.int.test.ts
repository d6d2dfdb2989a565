// Runs a project that a5a7a689 generated on the current packages. Then converts it with the steps in UPGRADING.md,
// deploys the result one node at a time while customers order, and rolls it back.

import { cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { npmInstall, run } from '../../../tools/release/packing.ts';
import { released } from '../../../tools/released/programs.mjs';
import { read } from '../../../tools/workspace.ts';
import { findTarball } from '../src/manifest.ts';
import { buildImage, type Image, parseVariables, readManifest } from './containers.int.ts';
import { GeneratedApps } from './generated-apps.int.ts';
import { packTarballs } from './installs.int.ts';
import { Customers, nodeNames, ShopCluster } from './shop-cluster.int.ts';
import { buyTea, patiently } from './shopping.int.ts';

const variants = { raft: ['web', 'workflow'], postgres: ['postgres', 'web', 'workflow'] } as const;
const apps = new GeneratedApps(variants, packTarballs);
const steps = /### Adopting `serve`(.+?)^#/ms.exec(read('UPGRADING.md'))?.[1] ?? '';
const textOf = (folder: string, path: string): string => readFileSync(join(folder, path), 'utf8');

/** Returns the names in backticks in the part of the steps that the pattern captures. */
function namesInSteps(pattern: RegExp): readonly string[] {
  expect(steps).toMatch(pattern);
  return [...(pattern.exec(steps)?.[1] ?? '').matchAll(/`(.+?)`/g)].map(([, name = '']) => name);
}

function installTarballs(project: string, names: readonly string[]): void {
  const paths = names.map((name) => `./tarballs/${findTarball(name, apps.folderOf('tarballs'))}`);
  for (const path of paths) cpSync(apps.folderOf(path), join(project, path));
  npmInstall(project, ...paths);
}

function installReleasedProject(variant: string): string {
  const project = apps.folderOf(`released-${variant}`);
  const projects = JSON.parse(released('a5a7a689', 'projects.json.br').toString()) as Record<
    string,
    Record<string, string>
  >;
  for (const [path, text] of Object.entries(projects[`${variant}-web-workflow`] ?? {})) {
    mkdirSync(dirname(join(project, path)), { recursive: true });
    writeFileSync(join(project, path), text);
  }
  const { dependencies, devDependencies } = readManifest(project);
  installTarballs(
    project,
    Object.keys({ ...dependencies, ...devDependencies }).filter((name) => name.startsWith('@actor/')),
  );
  return project;
}

/** Follows the numbered steps. The project has no changes of its own to move, and no runbooks. */
function adoptServe(project: string, variant: string): void {
  const model = apps.folderOf(variant);
  const copy = (path: string) => cpSync(join(model, path), join(project, path));
  /** Replaces the match with the text, or else with the match in the new project. */
  function replace(path: string, pattern: RegExp, text = pattern.exec(textOf(model, path))?.[0]): void {
    expect(textOf(project, path)).toMatch(pattern);
    writeFileSync(
      join(project, path),
      textOf(project, path).replace(pattern, () => `${text}`),
    );
  }

  installTarballs(project, namesInSteps(/install (.+?) in yours/));

  for (const path of namesInSteps(/copy (.+?) and the `scripts`/)) copy(path);
  replace('package.json', /"scripts": \{.+?\}/s);

  replace(
    'src/main.ts',
    /(?<=name: )'.+?'/,
    /clusterName: ('.+?')/.exec(textOf(project, 'src/node.ts'))?.[1],
  );

  if (variant === 'postgres') replace('src/database.ts', /^.+?function createTables/s);

  for (const name of ['app', 'order', 'payments']) copy(`src/${name}.ts`);
  replace('src/cart.test.ts', /createApp/, 'app');
  replace('src/cart.test.ts', /return testCluster\(.+/);
  replace(
    'src/order.test.ts',
    /(?<=\{\s+)entities(?=,| \})/g,
    'entities, args: () => ({ payments }), edition: 2027',
  );

  rmSync(join(project, 'ops.js'));
  replace('Dockerfile', /^.*ops\.js.*\n/m, '');
  for (const name of namesInSteps(/In `src`, delete (.+)/))
    rmSync(join(project, 'src', name), { recursive: true });
}

function buildAndTest(project: string): Image {
  run(project, 'npm', 'run', 'build');
  expect(run(project, 'npm', 'test')).toMatch(/ pass [1-9]/);
  return buildImage(project, join(project, 'node_modules'));
}

test.for(Object.entries(variants))(
  'the project runs unchanged, and switches to serve and back without a failed request (%s)',
  async ([variant, features], { skip }) => {
    skip(variant === 'postgres' && apps.databaseUrl === undefined);
    const original = installReleasedProject(variant);
    const converted = `${original}-converted`;
    cpSync(original, converted, { recursive: true, verbatimSymlinks: true });
    adoptServe(converted, variant);
    const [before, after] = [buildAndTest(original), buildAndTest(converted)];

    const cluster = await ShopCluster.create(apps);
    const settings = { ...parseVariables(textOf(original, '.env')), DATABASE_URL: apps.databaseUrl ?? '' };
    await Promise.all(nodeNames.map((name) => cluster.start(name, before, settings)));
    const adminPort = `ADMIN_PORT=${cluster.nodes.get('one')?.env['ADMIN_PORT']}`;
    // The command fails while a shard has no owner, as when a new cluster distributes its shards.
    await vi.waitFor(() => run(original, 'env', adminPort, 'node', 'ops.js', 'status'), patiently);
    await vi.waitFor(
      () => run(converted, 'env', adminPort, 'npx', '--offline', '@actor/serve', 'status'),
      patiently,
    );

    const customers = new Customers(cluster);
    await customers.untilMoreOrders();
    for (const [APP_VERSION, image] of Object.entries({ 2: after, 3: before }))
      for (const name of nodeNames) {
        expect(await cluster.stop(name, 'SIGTERM')).toBe(0);
        await cluster.start(name, image, { ...settings, APP_VERSION });
        await customers.untilMoreOrders();
      }
    await customers.finish();
    expect(customers.failures).toEqual([]);
    await buyTea(cluster.urlOf(''), 'ada', features);
  },
);
