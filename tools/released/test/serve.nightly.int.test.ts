// Tests that the latest release's generated project can switch to the current packages in a rolling deploy, and back, with its data.

import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { hasPostgres, PostgresServer } from '../../../packages/postgres/test/server.int.ts';
import { Program } from '../../program.ts';
import { freePorts } from '../../testing/free-port.mjs';
import { root } from '../../workspace.ts';
import { latestRelease, unpackProject } from '../programs.mjs';
import { bundleLoader, withBundledImports } from './released-imports.ts';

const patiently = { timeout: 120_000, interval: 200 };

/** The bundle of a release has neither the default logger nor `errorResponse`. */
const servingLoader = `
  import * as serveErrors from '@actor/serve/errors';
  ${bundleLoader}
  const logger = { ...bundle.core.silentLogger, error: console.log, child: () => logger };
  const serve = (app, options) => bundle.serve.serve(app, { ...options, config: { logger } });
  export default { ...bundle, serve: { serve }, serveErrors };`;

/** Builds a project. Its folder `released` runs on the release's packages, and `dist` on the current ones. */
function build(variant: string): string {
  const cwd = unpackProject(latestRelease(), variant);
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const flags = ['--noEmit', 'false', '--noCheck', '--rootDir', 'src', '--outDir', 'dist'];
  execFileSync(join(root, 'node_modules/.bin/tsc'), flags, { cwd });
  mkdirSync(join(cwd, 'released'));
  writeFileSync(join(cwd, 'released/bundle.js'), servingLoader);
  for (const name of readdirSync(join(cwd, 'dist')))
    writeFileSync(
      join(cwd, 'released', name),
      withBundledImports(readFileSync(join(cwd, 'dist', name), 'utf8')),
    );
  return cwd;
}

async function switchAndSwitchBack(variant: string, names: readonly string[], variables: NodeJS.ProcessEnv) {
  const [cwd, before, after] = [build(variant), 'released/main.js', 'dist/main.js'];
  const data = mkdtempSync(join(tmpdir(), 'actor-switch-'));
  const [first = 0] = await freePorts(9);
  const nodes: Program[] = [];
  onTestFinished(async () => {
    await Promise.all(nodes.map((node) => node.end('SIGKILL')));
    rmSync(data, { recursive: true, force: true });
  });

  async function start(file: string, index: number): Promise<void> {
    const env = {
      ...{ PORT: `${first + index}`, ADMIN_PORT: `${first + 3 + index}`, NODE_PORT: `${first + 6 + index}` },
      ...{ NODE_HOST: '127.0.0.1', NODE_NAME: names[index], DATA_DIR: `${data}/${index}`, DRAIN_MS: '0' },
      NODES: names.map((_, other) => `127.0.0.1:${first + 6 + other}`).join(),
      ...variables,
    };
    await (nodes[index] = new Program({ file, cwd, env })).says('shop is listening');
    const isReady = async () => (await fetch(`http://127.0.0.1:${env.ADMIN_PORT}/health/ready`)).ok;
    await expect.poll(isReady, patiently).toBe(true);
  }
  async function addProduct(index: number, product: string): Promise<unknown> {
    const request = {
      method: 'POST',
      body: JSON.stringify({ product }),
      headers: { 'idempotency-key': product },
    };
    const response = await fetch(`http://127.0.0.1:${first + index}/carts/ada`, request);
    return response.ok ? response.json() : response.status;
  }

  await Promise.all(names.map((_, index) => start(before, index)));
  const items = [{ product: 'first' }];
  await expect.poll(() => addProduct(0, 'first'), patiently).toEqual(items);
  for (const file of [after, before])
    for (const index of names.keys()) {
      expect(await nodes[index]?.end()).toBe(0);
      await start(file, index);
      // The repeated key gets its stored reply, and adds nothing.
      await expect.poll(() => addProduct(index, 'first'), patiently).toEqual(items.slice(0, 1));
      const product = `product-${items.length}`;
      items.push({ product });
      await expect.poll(() => addProduct(index, product), patiently).toEqual(items);
    }
}

describe(`the project of release ${latestRelease()}`, () => {
  test('a standalone process switches and switches back', () =>
    switchAndSwitchBack('raft-workflow', ['one'], { STANDALONE: 'true' }));

  test('three Raft nodes switch and switch back', { timeout: 600_000 }, () =>
    switchAndSwitchBack('raft', ['one', 'two', 'three'], {}),
  );

  test.runIf(hasPostgres)(
    'two nodes on PostgreSQL switch and switch back',
    { timeout: 600_000 },
    async () => {
      const server = new PostgresServer();
      onTestFinished(() => server.remove());
      await server.start();
      await switchAndSwitchBack('postgres', ['one', 'two'], {
        DATABASE_URL: server.connectionString,
      });
    },
  );
});
