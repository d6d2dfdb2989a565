// Renders the template of `@actor/create`, and builds it. Only its routes are replaced, so its settings, its
// startup, its shutdown and its scripts are the ones that users get.
import { randomUUID } from 'node:crypto';
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { bundle } from '../cluster/bundle.ts';

const pathOf = (relative: string): string => fileURLToPath(new URL(relative, import.meta.url));

const routes = `
import { Hono } from 'hono';
import { hostBank } from ${JSON.stringify(pathOf('bank.js'))};
import { reportVitals } from ${JSON.stringify(pathOf('vitals.js'))};
import { entityOptions } from './entity-options.ts';
import { cluster, metrics, storage } from './node.ts';

export function routes() {
  reportVitals(() => metrics.text());
  const bank = hostBank(cluster, { ...entityOptions, ...storage }, process.env.BUILD);
  return new Hono().post('/:route', async (c) => c.json(await bank[c.req.param('route')](await c.req.json())));
}`;

export async function generateProject(dir: string, hasDatabase: boolean): Promise<void> {
  const renderer = new URL('../../../../packages/create/dist/template.js', import.meta.url).href;
  const { renderTemplate } = (await import(renderer)) as {
    renderTemplate: (variant: object) => Map<string, string>;
  };
  const secrets = ['secret', 'adminToken', 'metricsToken', 'password'].map((name) => [name, randomUUID()]);
  const files = renderTemplate({
    conditions: { postgres: hasDatabase, web: false, workflow: false, pnpm: false, tarballs: false },
    values: { name: 'bank', npm: 'npm', ...Object.fromEntries(secrets) },
  });
  files.set('package.json', '{ "type": "module" }').set('src/routes.ts', routes);
  for (const [path, text] of files) {
    mkdirSync(dirname(join(dir, path)), { recursive: true });
    writeFileSync(join(dir, path), text);
  }
  // The tests of the manual have the project's dependencies, which saves an install. This tool adds `pg`.
  symlinkSync(pathOf('../../../readme/node_modules'), join(dir, 'node_modules'));
  for (const name of ['main', 'env', ...(hasDatabase ? [] : ['scripts/restore'])])
    await bundle(join(dir, `src/${name}.ts`), join(dir, `dist/${name}.js`));
}
