// Tests how `serve` and its backends read environment variables and `.env`. No node is started.

import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import os, { type NetworkInterfaceInfo, tmpdir } from 'node:os';
import { join } from 'node:path';
import { ClusterManager, defineApp } from '@actor/cluster';
import { silentLogger } from '@actor/core';
import { staticDiscovery } from '@actor/discovery-static';
import { memory } from '@actor/transport-memory';
import pg from 'pg';
import { afterAll, expect, expectTypeOf, test, vi } from 'vitest';
import { loadEnvFile } from '../src/env-file.ts';
import { type Backend, serve, type ServedApp } from '../src/index.ts';
import { postgresBackend } from '../src/postgres/index.ts';
import { raftBackend } from '../src/raft/index.ts';
import { readAdminPort, readDataDir, readHttpHost, readHttpPort } from '../src/settings.ts';

const scratch = mkdtempSync(join(tmpdir(), 'actor-settings-'));
afterAll(() => rmSync(scratch, { recursive: true }));

/** Returns the result of `read` in this environment, or the message with which the process exits. */
async function withSettings(
  variables: NodeJS.ProcessEnv,
  read: () => unknown,
  file?: string | Buffer | ((path: string) => void),
): Promise<unknown> {
  const cwd = mkdtempSync(join(scratch, 'app-'));
  if (typeof file === 'function') file(join(cwd, '.env'));
  else if (file !== undefined) writeFileSync(join(cwd, '.env'), file);

  const original = { cwd: process.cwd(), env: process.env };
  const exited = new Error('exited');
  using printError = vi.spyOn(console, 'error').mockImplementation(() => {});
  using exit = vi.spyOn(process, 'exit').mockThrow(exited);
  process.chdir(cwd);
  process.env = file === undefined ? { DATA_DIR: 'data', ...variables } : { ...variables };
  try {
    loadEnvFile();
    return await read();
  } catch (error) {
    if (error !== exited) throw error;
    expect(exit.mock.calls).toEqual([[1]]);
    return printError.mock.calls.join('\n');
  } finally {
    process.env = original.env;
    process.chdir(original.cwd);
  }
}

/** Calls `serve` with an application that throws, which it reaches only if all settings are valid. */
async function readAll(): Promise<object> {
  const backend = await raftBackend();
  const reached = new Error('reached');
  const options = { name: 'shop', backend, config: { logLevel: 'silent' } } as const;
  await serve(() => Promise.reject(reached), options).catch((error: unknown) => {
    if (error !== reached) throw error;
  });
  const http = { httpHost: readHttpHost(), httpPort: readHttpPort(), adminPort: readAdminPort() };
  return { ...backend.config, ...http, dataDir: readDataDir() };
}

const secret = 's'.repeat(32);
const node = { NODE_NAME: 'one', NODES: 'one:8081, two:8081', NODE_HOST: 'one', CLUSTER_SECRET: secret };
const standalone = { nodeName: 'standalone' };
const invalid = (name: string) => expect.stringMatching(`^${name} is invalid. Set it to `);
const unusableUrl = (remedy: string) => expect.stringMatching(`^DATABASE_URL can't be used: .*${remedy}`);
const unexpanded = (name: string) => expect.stringMatching(`^${name} contains .* not expanded`);
const missing = (name: string) => expect.stringMatching(`^${name} is not set. Set it to `);

test.each<[NodeJS.ProcessEnv, unknown]>([
  [{}, expect.stringMatching(/^NODE_NAME is not set.*STANDALONE=true/)],
  [{ NODE_ENV: 'development' }, standalone],
  [{ NODE_ENV: 'development', ADMIN_TOKEN: '' }, standalone],
  [{ NODE_ENV: 'development', ADMIN_TOKEN: '', HTTP_HOST: '0.0.0.0' }, missing('ADMIN_TOKEN')],
  [{ NODE_ENV: 'development', ADMIN_TOKEN: 'short' }, invalid('ADMIN_TOKEN')],
  [{ STANDALONE: 'true', HOST: 'x86_64-conda-linux-gnu' }, { httpHost: '127.0.0.1' }],
  [{ STANDALONE: ' TRUE\r' }, standalone],
  [{ STANDALONE: 'yes' }, standalone],
  [{ STANDALONE: 'maybe' }, 'STANDALONE is invalid. Set it to true or false.'],
  [node, { nodeName: 'one', host: 'one', port: 8_081, bootstrapExpect: 2, httpPort: 3_000, dataDir: 'data' }],
  [{ ...node, STANDALONE: '0', NODE_ENV: 'development', NODE_HOST: '' }, { host: '127.0.0.1' }],
  [{ ...node, STATES_ON_DISK: '' }, { nodeName: 'one' }], // as Compose passes it
  [{ ...node, STATES_ON_DISK: 'disk' }, invalid('STATES_ON_DISK')],
  [{ ...node, DRAIN_MS: '5s' }, 'DRAIN_MS is invalid. Set it to a number of milliseconds.'],
  [{ ...node, WARM_UP_MS: '20s' }, invalid('WARM_UP_MS')],
  [{ ...node, DRAIN_MS: '5.000' }, invalid('DRAIN_MS')],
  [{ ...node, DRAIN_MS: '5,000' }, invalid('DRAIN_MS')],
  [{ ...node, NODES: '' }, missing('NODES')],
  [{ ...node, NODES: '[::1]:8081 ,[::1]:8082,tcp://three:8081' }, { bootstrapExpect: 3 }],
  [{ ...node, NODES: 'one,two:8081' }, invalid('NODES')],
  [{ ...node, NODES: 'one:8081;two:8081' }, invalid('NODES')],
  [{ ...node, NODES: 'one:8081 two:8081' }, invalid('NODES')],
  [{ ...node, NODES: 'one:8081,one:8081' }, invalid('NODES')],
  [{ ...node, NODE_HOST: 'one:8081' }, invalid('NODE_HOST')],
  [{ ...node, HTTP_HOST: 'http://localhost' }, invalid('HTTP_HOST')],
  [{ ...node, HTTP_HOST: '::' }, { httpHost: '::' }],
  [{ ...node, PORT: '80a' }, 'PORT is invalid. Set it to a port number.'],
  [{ ...node, PORT: '3.000' }, invalid('PORT')],
  [{ ...node, NODE_PORT: '65536' }, invalid('NODE_PORT')],
  [{ ...node, APP_VERSION: 'v'.repeat(101) }, invalid('APP_VERSION')],
  [{ ...node, ADMIN_TOKEN: '' }, missing('ADMIN_TOKEN')],
  [{ ...node, METRICS_TOKEN: '' }, { nodeName: 'one' }],
  [{ ...node, METRICS_TOKEN: 'short' }, invalid('METRICS_TOKEN')],
  [{ ...node, METRICS_TOKEN: secret }, 'METRICS_TOKEN must differ from ADMIN_TOKEN.'],
  [{ ...node, ADMIN_TOKEN: `“${secret}”` }, invalid('ADMIN_TOKEN')],
  [{ ...node, ADMIN_TOKEN: '$(head -c 32 /dev/urandom | base64)' }, unexpanded('ADMIN_TOKEN')],
  [{ ...node, ADMIN_TOKEN: `$a$(\${${secret}` }, { nodeName: 'one' }],
  [{ ...node, DATA_DIR: '' }, expect.stringMatching(/^DATA_DIR is not set.*Say where the data is stored/)],
  [{ STANDALONE: 'true', DATA_DIR: '' }, missing('DATA_DIR')],
  [{ NODE_ENV: 'development', DATA_DIR: '' }, { dataDir: 'data' }],
  [{ ...node, DATA_DIR: '/data/${NODE_NAME}' }, unexpanded('DATA_DIR')],
  ...['~/data', '$HOME/data', '"data"', 'data\r', 'C:\new'].map((DATA_DIR): [NodeJS.ProcessEnv, unknown] => [
    { ...node, DATA_DIR },
    invalid('DATA_DIR'),
  ]),
  [{ ...node, DATA_DIR: "/Ada's data" }, { dataDir: "/Ada's data" }],
  [{ ...node, NODE_HOST: 'shop_one' }, { host: 'shop_one' }], // the name of a Compose service
  [{ NODE_ENV: 'development ' }, standalone], // as `set NODE_ENV=development && …` passes it
  [{ ...node, CLUSTER_SECRET_SECONDARY: secret }, { nodeName: 'one' }],
  [{ ...node, CLUSTER_SECRET_SECONDARY: 'short' }, invalid('CLUSTER_SECRET_SECONDARY')],
  [{ ...node, NODE_NAME: '`hostname`' }, unexpanded('NODE_NAME')],
  [{ ...node, ADMIN_PORT: '3000' }, expect.stringContaining('readinessPath')],
  [{ ...node, CLUSTER_SECRET: '' }, missing('CLUSTER_SECRET')],
  [{ ...node, CLUSTER_CERT_FILE: 'one.pem' }, expect.stringMatching(/^Both CLUSTER_SECRET and certificate/)],
])('the variables %j are applied, or end the process with a message', async (env, result) => {
  expect({ result: await withSettings({ ADMIN_TOKEN: secret, ...env }, readAll) }).toMatchObject({ result });
});

const [pemFile, otherFile] = [join(scratch, 'one.pem'), join(scratch, 'one.der')];
writeFileSync(pemFile, '-----BEGIN CERTIFICATE-----\n');
writeFileSync(otherFile, Buffer.of(0x30, 0x82));
test.each<[NodeJS.ProcessEnv, unknown]>([
  [{ CLUSTER_CA_FILE: '' }, missing('CLUSTER_CA_FILE')],
  [
    { CLUSTER_KEY_FILE: 'absent.key' },
    expect.stringMatching(/^Can't read CLUSTER_KEY_FILE: ENOENT.*absent.key/),
  ],
  [{ CLUSTER_CERT_FILE: otherFile }, invalid('CLUSTER_CERT_FILE')],
  [
    { CLUSTER_KEY_FILE: '-----BEGIN PRIVATE KEY-----\nhush' },
    expect.stringMatching(/^CLUSTER_KEY_FILE is invalid(?!.*hush)/s),
  ],
])('a wrong certificate setting ends the process and is named (%#)', async (env, message) => {
  const files = { CLUSTER_CERT_FILE: pemFile, CLUSTER_KEY_FILE: pemFile, CLUSTER_CA_FILE: pemFile };
  expect(await withSettings({ ...node, CLUSTER_SECRET: '', ...files, ...env }, raftBackend)).toEqual(message);
});

test('with other plugins, the Raft backend needs neither NODES nor CLUSTER_SECRET', async () => {
  const plugins = { discovery: staticDiscovery([]), bootstrapExpect: 5, transport: memory() };
  const variables = { NODE_NAME: 'one', NODE_HOST: 'one' };
  expect(await withSettings(variables, () => raftBackend(plugins))).toMatchObject({ config: plugins });
  await expect(raftBackend({ discovery: plugins.discovery })).rejects.toThrow('bootstrapExpect is required');
});

const database = { ...node, DATABASE_URL: 'postgresql://shop@127.0.0.1/shop' };
test.each<[NodeJS.ProcessEnv, unknown]>([
  [database, { config: { nodeName: 'one' } }],
  [
    { ...database, NODE_NAME: '' },
    { config: { nodeName: 'one-8081' }, shutdown: { leave: true } },
  ],
  [{ ...database, NODE_NAME: '', NODE_HOST: '::1' }, { config: { nodeName: '__1-8081' } }],
  [{ ...database, NODE_HOST: '0.0.0.0' }, invalid('NODE_HOST')],
  [{ ...node, DATABASE_URL: 'postgres://shop@/shop?host=/tmp' }, { shutdown: { leave: true } }],
  [{ ...node, DATABASE_URL: 'postgres://shop:a/b@127.0.0.1/shop' }, unusableUrl('encodeURIComponent')],
  [{ ...node, DATABASE_URL: 'postgres://shop:1#b@127.0.0.1/shop' }, unusableUrl('encodeURIComponent')],
  [
    { ...node, DATABASE_URL: `${database.DATABASE_URL}?sslrootcert=/missing.pem` },
    unusableUrl('missing.pem'),
  ],
  [{ ...database, PGSSLMODE: 'on' }, unusableUrl('set PGSSLMODE to one of')],
  [{ ...node, DATABASE_URL: 'postgres://', PGHOST: '127.0.0.1' }, { shutdown: { leave: true } }],
  [{ ...node, DATABASE_URL: 'postgres://shop:${PASSWORD}@127.0.0.1/shop' }, unexpanded('DATABASE_URL')],
  [node, missing('DATABASE_URL')],
  [{ ...node, DATABASE_URL: 'jdbc:postgresql://127.0.0.1/shop' }, invalid('DATABASE_URL')],
  [{ ...database, NODE_NAME: '', CLUSTER_SECRET: '', CLUSTER_CERT_FILE: pemFile }, missing('NODE_NAME')],
])(
  'the PostgreSQL backend applies its variables, or ends the process with a message (%#)',
  async (env, result) => {
    expect({ result: await withSettings(env, postgresBackend) }).toMatchObject({ result });
  },
);

test.each([
  [['169.254.172.2', 'fd00::5', '10.0.1.5'], '10.0.1.5'],
  [['169.254.172.2', 'fe80::1', 'fd00::5'], 'fd00::5'],
  [['fe80::1', '169.254.172.2'], '169.254.172.2'],
])('of the addresses %j, a node takes %s, which does not name it alone', async (addresses, host) => {
  const eth0 = addresses.map((address) => ({ address, internal: false }) as NetworkInterfaceInfo);
  using _ = vi.spyOn(os, 'networkInterfaces').mockReturnValue({ eth0 });
  expect(await withSettings({ ...database, NODE_NAME: '', NODE_HOST: '' }, postgresBackend)).toMatchObject({
    config: { host, nodeName: expect.stringContaining(os.hostname()) },
  });
});

test("the PostgreSQL backend validates the options of postgres(), and doesn't end the application's pool", async () => {
  const pool = new pg.Pool();
  expect(await withSettings(node, () => postgresBackend({ pool }).shutdown)).toEqual({ leave: true });
  await expect(
    withSettings(database, () => postgresBackend({ postgres: { schema: 'pg_shop' } })),
  ).rejects.toThrow('schema');
  await expect(withSettings(database, () => postgresBackend({ ssl: true } as object))).rejects.toThrow(
    'ssl is not an option',
  );
});

test.each<[object, string]>([
  [{ pool: new pg.Pool(), connectionsMax: 20 }, "connectionsMax can't be combined with pool"],
  [{ postgres: { connectionsMax: 20 } }, "postgres can't contain connectionsMax"],
  [{ postgres: { pool: new pg.Pool() } }, "postgres can't contain pool"],
])('the PostgreSQL backend rejects an option that it would ignore (%#)', async (options, message) => {
  await expect(withSettings(database, () => postgresBackend(options))).rejects.toThrow(message);
});

test('a standalone process warns that it ignores NODES', async () => {
  using warn = vi.spyOn(console, 'warn').mockImplementation(() => {});
  await withSettings({ ...node, STANDALONE: 'true' }, raftBackend);
  expect(warn).toHaveBeenCalledExactlyOnceWith(expect.stringContaining('ignores NODES'));
});

const refusal = (setting: string) => expect.stringMatching(new RegExp(`${setting}.*export.*import`, 's'));
const created = expect.stringMatching(/^Creating a new store in /);
const ignored = expect.stringContaining('That data is ignored');
test.each<[string[], NodeJS.ProcessEnv, unknown, boolean?]>([
  [[], {}, [created]],
  [['raft/log'], {}, []],
  [['standalone/states'], {}, refusal('STANDALONE=true')],
  [['standalone/states', 'raft/lost+found', 'raft/lock-1'], {}, refusal('STANDALONE=true')],
  [['raft/log'], { NODE_ENV: 'development', NODES: '' }, refusal('STANDALONE=false')],
  [['standalone/.DS_Store'], {}, [created]],
  [['standalone/states', 'raft/log'], {}, [ignored]],
  [['standalone/states'], { ACTOR_MAINTENANCE: '1' }, [ignored, created]],
  [['standalone/states'], {}, [ignored, created], true],
])(
  'only maintenance mode creates a store beside data that it ignores: %j, %j',
  async (files, env, result, maintenance?: boolean) => {
    const lines: string[] = [];
    using _log = vi.spyOn(console, 'log').mockImplementation((line: string) => lines.push(line));
    using _warn = vi.spyOn(console, 'warn').mockImplementation((line: string) => lines.push(line));
    const check = async () => {
      for (const file of files) mkdirSync(join('data', file), { recursive: true });
      const backend = await raftBackend({ transport: memory() });
      const config = { ...backend.config, clusterName: 'shop', maintenance, logger: silentLogger };
      await using cluster = new ClusterManager(config);
      await backend.beforeStart?.(cluster, config);
      return lines;
    };
    expect(await withSettings({ ...node, ...env }, check)).toEqual(result);
  },
);

const serveWith = (options: object) =>
  withSettings({ NODE_ENV: 'development' }, () =>
    serve(() => {}, { name: 'shop', backend: raftBackend(), ...options }),
  );

test.each<[object, string]>([
  [{ port: 4_000 }, 'port is not an option'],
  [{ config: { clusterName: 'other' } }, "config can't contain clusterName"],
  [{ shutdown: { servers: [] } }, "shutdown can't contain servers"],
  [{ admin: { notReadyReason: 'cold' } }, 'notReadyReason'],
  [{ readinessPath: 'ready' }, 'readinessPath must be a path'],
  [{ routes: () => {} }, 'routes must return a request listener'],
  [{ routes: () => ({ fetch }) }, 'routes must return a request listener'],
])('serve rejects an option that it would ignore (%#)', async (options, message) => {
  await expect(serveWith(options)).rejects.toThrow(message);
});

test('afterStop runs if the config of the node is invalid', async () => {
  const afterStop = vi.fn();
  await expect(serveWith({ config: { leaseMs: -1 }, shutdown: { afterStop } })).rejects.toThrow('leaseMs');
  expect(afterStop).toHaveBeenCalledOnce();
});

test("the application's logger keeps its level", async () => {
  const info = vi.fn();
  const logger = { ...silentLogger, info, child: () => logger };
  const routes = () => Promise.reject(new Error('no routes'));
  await expect(serveWith({ config: { logger }, routes })).rejects.toThrow('no routes');
  expect(info).toHaveBeenCalledWith(expect.anything(), 'the node is stopped');
});

test('the types of the handles and the dependencies come from the application', () => {
  const app = defineApp((_, deps: { limit: number }) => Promise.resolve(deps));
  const serveAll = (backend: Backend) => {
    // @ts-expect-error: `deps` is missing
    void serve(app, { name: 'shop', backend });
    // @ts-expect-error: `limit` is a number
    void serve(app, { name: 'shop', backend, deps: { limit: '1' } });
    return serve(app, {
      name: 'shop',
      backend,
      deps: { limit: 1 },
      routes:
        ({ limit }) =>
        (_, response) =>
          response.end(limit.toFixed()),
    });
  };
  expectTypeOf(serveAll).returns.resolves.toEqualTypeOf<ServedApp<{ limit: number }>>();
});

const saved = `\uFEFFSTANDALONE=true\r\n \r\nADMIN_PORT=\r\nPORT = 3005 # ours\r\n# note\r\nDATA_DIR='C:\\new#1'\r\nexport ADMIN_TOKEN="${secret}"`;
test('a .env file that was saved on Windows is read', async () => {
  expect(await withSettings({ PORT: '' }, readAll, saved)).toMatchObject({
    ...standalone,
    adminPort: 9_464,
    httpPort: 3_005,
    dataDir: 'C:\\new#1',
  });
});

test('a .env file may have values of several lines, any quotes, and dotted names', async () => {
  const lines = ['KEY="-----BEGIN-----', '', '# ab=', '-----END-----"', 'A="1"#c', 'log.max-size=2'];
  const file = [saved, ...lines, "B=`it's`", `C='{"a":"#1"}'`, String.raw`D="a\nb"`, 'E: 3'].join('\r\n');
  expect(await withSettings({}, () => process.env, file)).toMatchObject({
    KEY: '-----BEGIN-----\n\n# ab=\n-----END-----',
    ...{ A: '1', 'log.max-size': '2', B: "it's", C: '{"a":"#1"}', D: 'a\nb', E: '3' },
  });
});

test('the environment takes precedence over .env', async () => {
  expect(await withSettings({ PORT: '4000' }, readHttpPort, saved)).toBe(4_000);
});

test.each([
  ['a comment in Windows-1252', Buffer.from('# Größe\nPORT=3005', 'latin1'), 3_005],
  ['a line with only a name', 'HOME\nPORT=3005', 3_005],
  ['the folder of a Python environment', mkdirSync, 3_000],
])('%s as .env does not end the process', async (_, file, port) => {
  expect(await withSettings({}, readHttpPort, file)).toBe(port);
});

test('an unreadable .env ends the process and names the cause', async () => {
  const linkToItself = (path: string) => symlinkSync(path, path);
  expect(await withSettings({}, () => 'read', linkToItself)).toContain("Can't read .env: ELOOP");
});
