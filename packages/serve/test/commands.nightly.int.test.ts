// Runs the `actor` command against real processes.

import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { cliFile, counterFile, createProject, secrets } from './processes.int.ts';

test('cluster runs three Raft nodes without any setting, which survive a kill and stop together', async () => {
  const { cwd, spawn, run, get } = await createProject();
  const cluster = spawn(cliFile, {}, 'cluster', counterFile);
  await cluster.says('All three nodes are ready.');
  await cluster.says('Consoles (');
  expect([await get('/add', 0), await get('/add', 1), await get('/add', 2)]).toEqual([
    '200 1',
    '200 2',
    '200 3',
  ]);
  expect((await run(cliFile, {}, 'status')).output).toMatch(/one.*three|three.*one/s);
  expect(readdirSync(join(cwd, 'data/one'))).toEqual(['raft', 'states']);
  const second = await run(cliFile, {}, 'cluster', counterFile);
  expect(second).toEqual({ code: 1, output: expect.stringMatching(/^Port \d+ is not free/) });

  process.kill(Number(/\[one, pid (\d+)\]/.exec(cluster.output)?.[1]), 'SIGKILL');
  await expect.poll(() => get('/members', 1), { timeout: 120_000 }).toBe('200 three,two');
  await expect.poll(() => get('/add', 1), { timeout: 120_000 }).toMatch(/^200 ([4-9]|\d\d)/);
  expect(await cluster.end('SIGINT')).toBe(0);
  expect(cluster.output.match(/exited with code 0/g)).toHaveLength(2);
});

test('cluster stops the other nodes and fails if one node fails to start', async () => {
  const { cwd, run } = await createProject();
  mkdirSync(join(cwd, 'data'));
  writeFileSync(join(cwd, 'data/two'), '');
  expect(await run(cliFile, {}, 'cluster', counterFile)).toEqual({
    code: 1,
    output: expect.stringContaining('ENOTDIR'),
  });
});

test('Ctrl+C ends a cluster whose nodes are blocked', async () => {
  const { cwd, spawn } = await createProject();
  const block = 'Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 100_000)';
  writeFileSync(join(cwd, 'main.mjs'), `console.log('blocked'); ${block};`);
  const cluster = spawn(cliFile, {}, 'cluster', 'main.mjs');
  await cluster.says('blocked');
  await cluster.end('SIGINT');
  expect(cluster.output).toContain('exited with SIGKILL');
});

test('dev needs no setting, and a restart sees an edit of .env', async () => {
  const { cwd, spawn, sparePort, get } = await createProject();
  writeFileSync(join(cwd, '.env'), 'GREETING=hello');
  const dev = spawn(cliFile, {}, 'dev', '--port', sparePort, counterFile);
  await dev.says('counters is listening');
  expect([await get('/greeting'), await get('/add')]).toEqual(['200 hello', '200 1']);
  writeFileSync(join(cwd, '.env'), 'GREETING=welcome');
  await expect.poll(() => get('/greeting'), { timeout: 120_000 }).toBe('200 welcome');
  expect(await get('/add')).toBe('200 2');
});

test('backup, recover and restore work on the data directory of a Raft node', async () => {
  const { cwd, ports, start, run, get, waitUntilReady } = await createProject();
  const env = {
    ...secrets,
    NODE_NAME: 'one',
    NODES: `127.0.0.1:${ports().NODE_PORT}`,
    STATES_ON_DISK: 'false',
  };
  const node = await start(env);
  await waitUntilReady();
  expect(await get('/add')).toBe('200 1');
  expect(await run(cliFile, env, 'backup', 'backup')).toMatchObject({ code: 0 });
  expect(await get('/add')).toBe('200 2');
  expect(await run(cliFile, env, 'recover', 'counters')).toMatchObject({ code: 1 });
  expect(await node.end()).toBe(0);
  expect(readdirSync(join(cwd, 'data'))).toEqual(['raft']);

  expect(await run(cliFile, env, 'recover', 'misspelled')).toMatchObject({ code: 1 });
  const described = await run(cliFile, env, 'recover', 'counters');
  const recovered = await run(cliFile, env, 'recover', 'counters', '--accept-loss');
  expect([described.code, recovered.code]).toEqual([0, 0]);
  expect(recovered.output).not.toBe(described.output);

  const restored = { ...env, DATA_DIR: 'restored' };
  expect(await run(cliFile, restored, 'restore', '--verify', 'backup')).toMatchObject({ code: 0 });
  expect(existsSync(join(cwd, 'restored'))).toBe(false);
  expect(await run(cliFile, env, 'restore', 'backup')).toMatchObject({ code: 1 });
  expect(await run(cliFile, restored, 'restore', 'backup')).toMatchObject({ code: 0 });
  await start(restored);
  await waitUntilReady();
  expect(await get('/add')).toBe('200 2');
});

test.each([
  ['restore backup --verfy', "unknown option '--verfy'"],
  ['restore backup --verify=false', "unknown option '--verify=false'"],
  ['recover --accept-loss', 'Usage: npx @actor/serve recover [options] <cluster-name>'],
  ['cluster main.js --nodes 5', "unknown option '--nodes'"],
  ['cluster absent.js', "absent.js doesn't exist"],
  ['dev main.js --port 4000', 'Nothing can follow FILE'],
  ['status --verify', '--verify'],
])('"%s" is a usage error', async (command, message) => {
  const { run } = await createProject();
  expect(await run(cliFile, {}, ...command.split(' '))).toEqual({
    code: 2,
    output: expect.stringContaining(message),
  });
});

test('the help lists the commands of both packages', async () => {
  const { run } = await createProject();
  const output = expect.stringMatching(/Usage: npx @actor\/serve .*status.*restore/s);
  expect(await run(cliFile, {}, '--help')).toEqual({ code: 0, output });
  expect(await run(cliFile, {})).toEqual({ code: 2, output });
});

test('a keyed call takes effect at most once, whichever way npm runs it', async () => {
  const { cwd, ports, start, get } = await createProject();
  await start({ ...secrets, STANDALONE: 'true' });
  mkdirSync(join(cwd, 'node_modules/.bin'), { recursive: true });
  const command = `#!/bin/sh\nexec "${process.execPath}" "${cliFile}" "$@"\n`;
  writeFileSync(join(cwd, 'node_modules/.bin/actor'), command, { mode: 0o755 });
  writeFileSync(join(cwd, 'package.json'), '{ "scripts": { "ops": "actor" } }');
  const env = { PATH: process.env['PATH'], HOME: cwd, npm_config_offline: 'true', ...secrets, ...ports() };
  const exitCodeOf = (line: string) => spawnSync(line, { cwd, env, shell: true }).status;

  const call = 'entities call counter ada add 500 --key incident';
  const launchers = ['npm run ops', 'npm exec actor', 'npx actor', 'npx actor'];
  expect(launchers.map((launcher) => exitCodeOf(`${launcher} ${call}`))).toEqual([2, 2, 0, 0]);
  expect(await get('/add')).toBe('200 501');
  expect(exitCodeOf('npx actor entities call counter ada total'), 'a view takes no key').toBe(0);
  expect(exitCodeOf('npm exec actor restore backup --verify')).toBe(2);
});
