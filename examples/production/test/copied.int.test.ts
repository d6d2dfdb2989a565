// The folder as people use it: copied away from the repository, with the packages as tarballs, and built as its Dockerfile says. There is no
// Docker: each step of the file is done in a folder, and the program is the first process of its own, as in a container.
// @module-tag long

import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { command, read } from './recipe.ts';

// It installs packages from a registry.
vi.setConfig({ testTimeout: 240_000, hookTimeout: 600_000 });

const root = fileURLToPath(new URL('../../..', import.meta.url));
const folder = mkdtempSync(join(tmpdir(), 'actor-copied-'));
const [shop, image] = [join(folder, 'shop'), join(folder, 'image')];
const run = (cwd: string, line: string): string =>
  execFileSync('sh', ['-ec', line], {
    cwd,
    encoding: 'utf8',
    stdio: 'pipe',
    env: { ...process.env, NODE_ENV: '' },
  });

/** What the guide says, from a checkout that is built. */
function copy(): void {
  const isOurs = /^(node_modules|dist|test|vitest.*)$/;
  mkdirSync(join(shop, 'tarballs'), { recursive: true });
  for (const name of readdirSync(join(root, 'examples/production')))
    if (!isOurs.test(name))
      cpSync(join(root, 'examples/production', name), join(shop, name), { recursive: true });
  const { dependencies } = JSON.parse(read('package.json')) as { dependencies: Record<string, string> };
  const pnpm = join(root, 'node_modules/.bin/pnpm');
  for (const name of Object.keys(dependencies))
    run(
      join(root, 'packages', name.replace('@actor/', '')),
      `'${pnpm}' pack --pack-destination '${shop}/tarballs'`,
    );
  run(
    shop,
    'npm install --package-lock-only --ignore-scripts --no-audit --no-fund --prefer-offline ./tarballs/*.tgz',
  );
}

/** But for what only the root of a container may do. */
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

test('has what the program needs, and nothing that only builds it', () => {
  expect(readdirSync(join(image, 'node_modules'))).not.toContain('typescript');
  expect(readFileSync(join(image, 'dist/main.js'), 'utf8')).toContain('stopOnSignal(');
});

/** What a customer sees, by both families of addresses, once the node is ready. Then the node is asked to end. */
const customer = `
const ready = () => fetch('http://127.0.0.1:9464/health/ready').then(({ ok }) => ok, () => false);
while (!(await ready())) await new Promise((resolve) => setTimeout(resolve, 100));
const ask = (host) => fetch('http://' + host + ':8080/carts/ada').then((answer) => answer.status, String);
console.log(await ask('127.0.0.1'), await ask('[::1]'));
process.kill(1, 'SIGTERM');
`;
const mayMakeSpaces =
  spawnSync('unshare', ['-rpfn', '--mount-proc', 'ip', 'link', 'set', 'lo', 'up']).status === 0;

/** The program as the first process of its own, in a network of its own. */
async function contain(beside = ''): Promise<readonly [code: unknown, output: string]> {
  const script = `ip link set lo up; ${beside} exec "$@"`;
  const line = ['-rpfn', '--mount-proc', '--kill-child', 'sh', '-c', script, 'sh', ...command()];
  const { PATH } = process.env;
  const env = {
    PATH,
    CLUSTER_SECRET: 'a secret of sixteen bytes or more',
    DRAIN_MS: '0',
    CUSTOMER: customer,
  };
  const container = spawn('unshare', line, { cwd: image, env, stdio: ['ignore', 'pipe', 'inherit'] });
  let output = '';
  container.stdout.on('data', (chunk: Buffer) => (output += chunk.toString()));
  const [code] = (await once(container, 'exit')) as [unknown];
  return [code, output];
}

test.runIf(mayMakeSpaces)('serves by IPv4 and IPv6, and ends in good order', async () => {
  const [code, output] = await contain('node --input-type=module -e "$CUSTOMER" &');
  expect([code, /^\d+ .*$/m.exec(output)?.[0]]).toEqual([0, '200 200']);
});

test.runIf(mayMakeSpaces)('ends at a signal that comes while its packages still load', async () => {
  const module = join(image, 'node_modules/@actor/cluster/dist/index.js');
  const text = readFileSync(module);
  // Nothing ends this but the signal.
  writeFileSync(
    module,
    "setInterval(() => {}, 1_000); process.kill(1, 'SIGTERM'); await new Promise(() => {});",
  );
  try {
    expect(await contain()).toEqual([0, '']);
  } finally {
    writeFileSync(module, text);
  }
});
