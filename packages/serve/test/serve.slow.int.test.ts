// Runs a standalone application as a real process.

import { chmodSync, mkdirSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { cliFile, counterFile, createProject, secrets } from './processes.int.ts';

const standalone = { ...secrets, STANDALONE: 'true' };

test('a process serves its routes, gateway and admin endpoint, and keeps its data through a graceful shutdown', async () => {
  const { cwd, ports, start, run, get } = await createProject();
  const metricsToken = 'm'.repeat(32);
  writeFileSync(join(cwd, '.env'), `GREETING=hello\nMETRICS_TOKEN=${metricsToken}\n`);
  const node = await start(standalone);
  expect(await get('/greeting')).toBe('200 hello');
  expect(await get('/add')).toBe('200 1');
  const call = { method: 'POST', body: '10' };
  expect(await (await fetch(`http://127.0.0.1:${ports().PORT}/actors/call/counter/add`, call)).json()).toBe(
    11,
  );
  expect(await (await fetch(`http://127.0.0.1:${ports().PORT}/staff/call/counter/add`, call)).json()).toBe(
    10,
  );
  expect(await get('/bad-id')).toBe('400 {"code":"ACTOR_CONFIG_INVALID"}');
  expect(await get('/bug')).toBe('500 Internal Server Error');

  const statusOf = async (path: string, token: string) =>
    (
      await fetch(`http://127.0.0.1:${ports().ADMIN_PORT}${path}`, {
        headers: { authorization: `Bearer ${token}` },
      })
    ).status;
  expect(await statusOf('/metrics', metricsToken)).toBe(200);
  expect(await statusOf('/metrics', 'x'.repeat(32))).toBe(401);
  const command = await run(cliFile, standalone, 'entities', 'call', 'counter', 'ada', 'add', '100');
  expect(command).toEqual({ code: 0, output: expect.stringContaining('111') });

  expect(await get('/ready?from=platform')).toBe('200 {"ready":true}');
  await get('/unready');
  expect(await get('/ready')).toBe('503 {"ready":false}');

  const inFlight = get('/until-signal');
  await node.says('a request is waiting');
  expect(await node.end()).toBe(0);
  expect(await inFlight).toBe('200 112');
  expect(node.output).toContain('a private detail');
  expect(node.output).toContain('cleaned up');
  expect(node.output).not.toContain('did not exit');

  expect(node.output).toContain('created a new, empty store');
  expect((await start(standalone)).output).not.toContain(' a new');
  expect(await get('/add')).toBe('200 113');
});

test('a second process on the same HTTP port fails before its node starts, even with another admin port', async () => {
  const { ports, start, run, get } = await createProject();
  await start(standalone);
  const { code, output } = await run(counterFile, {
    ...standalone,
    ...ports(1),
    PORT: ports().PORT,
    DATA_DIR: 'other',
  });
  expect(code).toBe(1);
  expect(output).toContain(`The HTTP server can't listen on 127.0.0.1:${ports().PORT}`);
  expect(output).toContain('cleaned up');
  expect(output).not.toContain('"running"');
  expect(await get('/add')).toBe('200 1');
});

test("the command's help and errors name only the commands and settings of serve", async () => {
  const { start, run } = await createProject();
  async function outputOf(line: string): Promise<string> {
    const { output } = await run(cliFile, {}, ...line.split(' '));
    expect(output).not.toMatch(/admin\(\)|actor-ops|ACTOR_OPS/);
    return output;
  }
  expect((await outputOf('--help')).match(/^ +dev /gm)).toHaveLength(1);
  expect(await outputOf('status')).toContain('refused the connection');
  for (const variables of [{ NODE_ENV: 'development' }, standalone]) {
    const node = await start(variables);
    for (const line of ['entities show counter ada', 'upgrade', 'backup file --token=wrong'])
      expect(await outputOf(line)).toContain('ADMIN_TOKEN');
    await node.end();
  }
});

test('a command in backticks is not taken for a secret', async () => {
  const { cwd, run } = await createProject();
  writeFileSync(join(cwd, '.env'), 'PORT=`cat port`\nADMIN_TOKEN=`head -c 32 /dev/urandom | base64`');
  expect(await run(counterFile, { STANDALONE: 'true' })).toEqual({
    code: 1,
    output: expect.stringMatching(/^ADMIN_TOKEN contains backticks/),
  });
});

test.skipIf(process.platform === 'win32').for(['true', 'false'])(
  'with STANDALONE=%s, no other user can read the data, even if an earlier release has created it',
  async (STANDALONE) => {
    const { cwd, ports, start, get, waitUntilReady } = await createProject();
    const env = { ...secrets, STANDALONE, NODE_NAME: 'one', NODES: `127.0.0.1:${ports().NODE_PORT}` };
    const dataDir = join(cwd, 'data');
    const runOnce = async (reply: string) => {
      const node = await start(env);
      await waitUntilReady();
      expect(await get('/add')).toBe(reply);
      await node.end();
    };
    // The files of a directory's lock hold no data.
    const entries = () =>
      readdirSync(dataDir, { recursive: true, encoding: 'utf8' })
        .filter((name) => !name.includes('lock-'))
        .map((name) => ({ path: join(dataDir, name), stats: statSync(join(dataDir, name)) }));
    const shared = () => entries().filter(({ stats }) => (stats.mode & 0o077) !== 0);
    mkdirSync(dataDir);
    chmodSync(dataDir, 0o755);
    await runOnce('200 1');
    expect(shared()).toEqual([]);

    for (const { path, stats } of entries()) if (stats.isFile()) chmodSync(path, 0o664);
    expect(shared()).not.toEqual([]);
    await runOnce('200 2');
    expect(shared()).toEqual([]);
    expect(statSync(dataDir).mode & 0o777).toBe(0o755);
  },
);
