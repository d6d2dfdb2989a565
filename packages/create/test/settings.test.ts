// Tests how the default application reads its settings and `.env`, by importing its modules in this process.

import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, expect, test, vi } from 'vitest';
import { packages } from '../../../tools/workspace.ts';
import { createProject } from '../src/create.ts';
import type { Variables } from './containers.int.ts';

const scratch = mkdtempSync(join(tmpdir(), 'actor-settings-'));
afterAll(() => rmSync(scratch, { recursive: true }));
for (const { short } of packages) writeFileSync(join(scratch, `actor-${short}-0.0.0.tgz`), '');
mkdirSync(join(scratch, 'node_modules'));
const zod = dirname(createRequire(import.meta.url).resolve('zod/package.json'));
symlinkSync(zod, join(scratch, 'node_modules/zod'));

interface SettingsModule {
  readonly settings: { readonly isStandalone: boolean };
  readClusterSettings(): object;
}

/** Returns the settings of a new application, or the message with which it exits. */
async function readSettings(
  variables: Variables,
  file?: string | Buffer | typeof mkdirSync,
): Promise<unknown> {
  const cwd = mkdtempSync(join(scratch, 'app-'));
  createProject(['.', '--tarballs', scratch], { cwd, env: {}, platform: 'linux' });
  rmSync(join(cwd, '.env'));
  if (typeof file === 'function') file(join(cwd, '.env'));
  else if (file !== undefined) writeFileSync(join(cwd, '.env'), file);

  const original = { cwd: process.cwd(), env: process.env };
  const exited = new Error('exited');
  const printError = vi.spyOn(console, 'error').mockImplementation(() => {});
  const exit = vi.spyOn(process, 'exit').mockThrow(exited);
  process.chdir(cwd);
  process.env = { ...variables };
  try {
    const module = (await import(join(cwd, 'src/settings.ts'))) as SettingsModule;
    const cluster = module.settings.isStandalone ? {} : module.readClusterSettings();
    return { ...module.settings, ...cluster, env: process.env };
  } catch (error) {
    if (error !== exited) throw error;
    expect(exit.mock.calls).toEqual([[1]]);
    return printError.mock.calls.map(([line]) => `${line}\n`).join('');
  } finally {
    process.env = original.env;
    process.chdir(original.cwd);
    for (const spy of [printError, exit]) spy.mockRestore();
  }
}

const secret = 's'.repeat(32);
const node = { NODE_NAME: 'one', NODES: 'one:8081, two:8081', NODE_HOST: 'one', CLUSTER_SECRET: secret };
test.each<[Variables, unknown]>([
  [{}, expect.stringMatching(/^NODE_NAME is not set.*STANDALONE=true.*\n$/)],
  [{ NODE_ENV: 'development' }, { isStandalone: true }],
  [{ STANDALONE: 'true', HOST: 'x86_64-conda-linux-gnu' }, { httpHost: '127.0.0.1' }],
  [{ STANDALONE: 'maybe' }, 'STANDALONE is invalid. Set it to true or false.\n'],
  [node, { isStandalone: false, name: 'one', hasStatesOnDisk: true }],
  [{ ...node, STATES_ON_DISK: '' }, { hasStatesOnDisk: true }], // as Compose passes it
  [{ ...node, STATES_ON_DISK: 'false' }, { hasStatesOnDisk: false }],
  [node, { drainMs: undefined }],
  [{ ...node, DRAIN_MS: '0' }, { drainMs: 0 }],
  [{ ...node, DRAIN_MS: '5s' }, 'DRAIN_MS is invalid. Set it to a number of milliseconds.\n'],
  [{ ...node, NODES: '' }, expect.stringMatching(/^NODES is not set/)],
  [{ ...node, PORT: '80a' }, 'PORT is invalid. Set it to a port number.\n'],
  [{ ...node, ADMIN_TOKEN: '' }, expect.stringMatching(/^ADMIN_TOKEN is not set/)],
  [{ ...node, METRICS_TOKEN: '' }, { metricsToken: undefined }],
  [{ ...node, METRICS_TOKEN: 'short' }, expect.stringMatching(/^METRICS_TOKEN is invalid/)],
])('the variables %j are applied, or stop the application with a message', async (env, result) => {
  expect({ result: await readSettings({ ADMIN_TOKEN: secret, ...env }) }).toMatchObject({ result });
});

const saved = `\uFEFFSTANDALONE=true\r\n \r\nADMIN_PORT=\r\nPORT = 3005 # ours\r\n# note\r\nDATA_DIR=C:\\new#1\r\nexport ADMIN_TOKEN="${secret}"`;
test.each(['utf8', 'utf16le'] as const)(
  'a .env file that was saved on Windows as %s is read',
  async (encoding) => {
    expect(await readSettings({ PORT: '' }, Buffer.from(saved, encoding))).toMatchObject({
      isStandalone: true,
      adminPort: 9464,
      httpPort: 3005,
      dataDir: 'C:\\new#1',
      adminToken: secret,
    });
  },
);

test('a .env file may have values of several lines, any quotes, and dotted names', async () => {
  const lines = ['KEY="-----BEGIN-----', '', '# ab=', '-----END-----"', 'A="1"#c', 'log.max-size=2'];
  const file = [saved, ...lines, "B=`it's`", 'C="{"a":"#1"}"', String.raw`D="a\nb"`, 'E: 3'].join('\r\n');
  const KEY = '-----BEGIN-----\n\n# ab=\n-----END-----';
  expect(await readSettings({}, file)).toMatchObject({
    env: { KEY, A: '1', 'log.max-size': '2', B: "it's", C: '{"a":"#1"}', D: 'a\nb', E: '3' },
  });
});

test('the environment takes precedence over .env', async () => {
  expect(await readSettings({ PORT: '4000' }, saved)).toMatchObject({ httpPort: 4000 });
});

test.each([
  ['A=1\nPORT 3005', 'line 2 must have the form NAME=value'],
  ['A="open', 'line 1 must have the form NAME=value'],
  ['A="1\n2"\nB="open\nC="3"', 'line 3 must have the form NAME=value'],
  [Buffer.concat([Buffer.from('A=1\n'), Buffer.from('B=2', 'utf16le')]), 'line 2 is not UTF-8'],
  [mkdirSync, 'EISDIR'],
])('an unreadable .env stops the application and names the cause (%#)', async (file, cause) => {
  expect(await readSettings({}, file)).toContain(`Can't read .env: ${cause}`);
});
