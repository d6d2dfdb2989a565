// Tests the example as users deploy it: copied out of the repository, with the packages as tarballs, and
// built from its Dockerfile. Docker is not required: the Dockerfile's steps run in a directory, and the
// application runs as PID 1 in its own namespace.

import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { runInstaller } from '../../../tools/release/packing.ts';
import { command, imageEnvironment, read } from './recipe.ts';

// The timeouts are long because the setup installs packages from a registry.
vi.setConfig({ testTimeout: 240_000, hookTimeout: 600_000 });

const root = fileURLToPath(new URL('../../..', import.meta.url));
const folder = mkdtempSync(join(tmpdir(), 'actor-copied-'));
const [shop, image] = [join(folder, 'shop'), join(folder, 'image')];
const run = (cwd: string, line: string): void => runInstaller(cwd, 'env', 'NODE_ENV=', 'sh', '-ec', line);

/** Copies the example from a built checkout, and installs the packages as tarballs. */
function copy(): void {
  const excluded = /^(node_modules|dist|test)$/;
  mkdirSync(join(shop, 'tarballs'), { recursive: true });
  for (const name of readdirSync(join(root, 'examples/production')))
    if (!excluded.test(name))
      cpSync(join(root, 'examples/production', name), join(shop, name), { recursive: true });
  const { dependencies } = JSON.parse(read('package.json')) as { dependencies: Record<string, string> };
  const pnpm = join(root, 'node_modules/.bin/pnpm');
  for (const name of Object.keys(dependencies).filter((one) => one.startsWith('@actor/')))
    run(
      join(root, 'packages', name.replace('@actor/', '')),
      `'${pnpm}' pack --pack-destination '${shop}/tarballs'`,
    );
  run(
    shop,
    'npm install --package-lock-only --ignore-scripts --no-audit --no-fund --prefer-offline ./tarballs/*.tgz',
  );
}

/** Runs the Dockerfile's steps, except those that need root in a container. */
function build(): void {
  mkdirSync(image);
  for (const [, step, rest = ''] of read('Dockerfile').matchAll(/^(COPY|RUN) (.*)$/gm)) {
    if (step === 'RUN' && !rest.startsWith('install ')) run(image, rest);
    if (step !== 'COPY') continue;
    const names = rest.split(' ');
    const to = names.pop() ?? '';
    for (const name of names)
      cpSync(join(shop, name), to === './' ? join(image, name) : join(image, to), { recursive: true });
  }
}

beforeAll(() => {
  copy();
  build();
});
afterAll(() => rmSync(folder, { recursive: true, force: true }));

test('the image contains the built application and no build-only dependencies', () => {
  expect(readdirSync(join(image, 'node_modules'))).not.toContain('typescript');
  expect(readFileSync(join(image, 'dist/server.js'), 'utf8')).toContain('serve(');
});

/**
 * A client script that waits until the node is ready, sends a request over IPv4 and IPv6, and then sends
 * SIGTERM.
 */
const customer = `
const ready = () => fetch('http://127.0.0.1:9464/health/ready').then(({ ok }) => ok, () => false);
while (!(await ready())) await new Promise((resolve) => setTimeout(resolve, 100));
const ask = (host) => fetch('http://' + host + ':3000/carts/ada').then((answer) => answer.status, String);
console.log(await ask('127.0.0.1'), await ask('[::1]'));
process.kill(1, 'SIGTERM');
`;
const canCreateNamespaces =
  spawnSync('unshare', ['-rpfn', '--mount-proc', 'ip', 'link', 'set', 'lo', 'up']).status === 0;

/** Runs the application as PID 1 in its own network namespace. */
async function runInContainer(backgroundCommand = ''): Promise<readonly [code: unknown, output: string]> {
  const script = `ip link set lo up; ${backgroundCommand} exec "$@"`;
  const line = ['-rpfn', '--mount-proc', '--kill-child', 'sh', '-c', script, 'sh', ...command()];
  const { PATH } = process.env;
  const env = {
    PATH,
    ...imageEnvironment(),
    DATA_DIR: 'data',
    NODE_NAME: 'one',
    NODE_HOST: '127.0.0.1',
    NODES: '127.0.0.1:8081',
    CLUSTER_SECRET: 'a secret of thirty-two characters or more',
    ADMIN_TOKEN: 'a token of thirty-two characters or more',
    DRAIN_MS: '0',
    CUSTOMER: customer,
  };
  const container = spawn('unshare', line, { cwd: image, env, stdio: ['ignore', 'pipe', 'inherit'] });
  let output = '';
  container.stdout.on('data', (chunk: Buffer) => (output += chunk.toString()));
  const [code] = (await once(container, 'exit')) as [unknown];
  return [code, output];
}

test.runIf(canCreateNamespaces)(
  'the application serves IPv4 and IPv6 and shuts down gracefully',
  async () => {
    const [code, output] = await runInContainer('node --input-type=module -e "$CUSTOMER" &');
    expect([code, /^\d+ .*$/m.exec(output)?.[0]]).toEqual([0, '200 200']);
  },
);

test.runIf(canCreateNamespaces)(
  'the application exits on a SIGTERM that arrives while its modules are loading',
  async () => {
    const module = join(image, 'node_modules/@actor/cluster/dist/esm/index.js');
    const text = readFileSync(module, 'utf8');
    // This module never finishes loading, so only the signal can end the process.
    writeFileSync(
      module,
      `setInterval(() => {}, 1_000); process.kill(1, 'SIGTERM'); await new Promise(() => {});${text}`,
    );
    try {
      expect(await runInContainer()).toEqual([0, '']);
    } finally {
      writeFileSync(module, text);
    }
  },
);
