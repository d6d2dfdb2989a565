// Tests `actor-ops backup` and `actor-ops resume` with real sockets and files.
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ClusterManager, replicatedState } from '@actor/cluster';
import { ask, durable, type Logger, protocol, silentLogger } from '@actor/core';
import { fileStorage, raft, restoreBackup } from '@actor/raft';
import { tcp } from '@actor/transport-tcp';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { run } from '../src/cli/run.ts';
import { admin, prometheus } from '../src/index.ts';

const [token, backupToken] = ['the admin token of the shop', 'the backup token of the shop'];
const Counter = protocol('counter', { add: ask<number, number>() });
const counter = durable(Counter, {
  state: () => ({ count: 0, padding: 'x'.repeat(20_000) }),
  on: {
    add: ({ state }, amount) => (state.count += amount),
  },
});
const patiently = { timeoutMs: 50_000 };

let folder: string;
beforeEach(() => void (folder = mkdtempSync(join(tmpdir(), 'backup-'))));
afterEach(() => void vi.restoreAllMocks());

async function startNode(name: string, seed?: ClusterManager) {
  const lines: string[] = [];
  const info = (fields: object | string, text = ''): void =>
    void lines.push(`${text} ${JSON.stringify(fields)}`);
  const logger: Logger = { ...silentLogger, info, child: () => logger };
  const metrics = prometheus();
  const storage = fileStorage({ dir: join(folder, name), segmentBytes: 4_194_304 });
  const cluster = new ClusterManager({
    clusterName: 'shop',
    nodeName: name,
    logger,
    metrics,
    transport: tcp({ secret: 'the secret of all the nodes' }),
    consensus: raft({ storage, bootstrapSettleMs: 0 }),
    joinAddresses: seed === undefined ? [] : [seed.self().address],
  });
  const ownFolder = folder;
  onTestFinished(async () => {
    await cluster.stop();
    rmSync(join(ownFolder, name), { recursive: true });
    // The first node is stopped last.
    if (name === 'a') rmSync(ownFolder, { recursive: true });
  });
  const counters = cluster.entities(counter, { store: replicatedState(), shards: 4 });
  const endpoint = admin({ port: 0, token, backupToken, metrics });
  await cluster.open(endpoint);
  await cluster.start();
  await counters.get('0').ask.add(0, patiently);
  async function cli(key: string, ...args: string[]): Promise<{ code: number; text: string }> {
    let text = '';
    const print = (more: string): void => void (text += more);
    const env = { ACTOR_OPS_URL: endpoint.url, ACTOR_OPS_TOKEN: key };
    const { signal } = new AbortController();
    return { code: await run(args, { screen: undefined, signal, print, printError: print, env }), text };
  }
  return { cluster, counters, cli, lines, metrics, url: endpoint.url ?? '' };
}

test('a backup of a follower under write load restores as a paused cluster with all acknowledged writes', async () => {
  const a = await startNode('a');
  const b = await startNode('b', a.cluster);
  const acknowledged = Array.from({ length: 8 }, () => 0);
  const load = new AbortController();
  const writers = acknowledged.map(async (_, id) => {
    while (!load.signal.aborted) acknowledged[id] = await a.counters.get(`${id}`).ask.add(1, patiently);
  });
  await vi.waitUntil(() => acknowledged.every((count) => count >= 3), { timeout: patiently.timeoutMs });
  const before = [...acknowledged];
  const file = join(folder, 'shop.backup');
  const saved = await b.cli(backupToken, 'backup', file);
  load.abort();
  await Promise.all(writers);
  // A backup that takes over two seconds also prints its progress.
  const output = /^(Received [\d,]+ bytes…\n)*Saved and verified .*shop\.backup/;
  expect(saved).toEqual({ code: 0, text: expect.stringMatching(output) });
  expect(b.lines).toContainEqual(expect.stringMatching(/^sent a backup .*"backup token".*"bytes":\d{6}/));
  if (process.platform !== 'win32') expect(statSync(file).mode & 0o777).toBe(0o600);
  await b.cluster.stop({ leave: true });
  await a.cluster.stop();

  await restoreBackup({ file, storage: fileStorage({ dir: join(folder, 'c'), segmentBytes: 4_194_304 }) });
  const c = await startNode('c');
  for (const [id, min] of before.entries()) {
    const count = await c.counters.get(`${id}`).ask.add(0, patiently);
    expect(count).toBeGreaterThanOrEqual(min);
    expect(count).toBeLessThanOrEqual(acknowledged[id] ?? 0);
  }
  const status = await c.cli(token, 'status', '--interval-ms', '500');
  expect(status).toEqual({ code: 1, text: expect.stringContaining('The cluster is paused') });
  expect(c.metrics.text()).toMatch(/^actor_paused 1$/m);
  expect((await c.cli(backupToken, 'resume')).text).toContain('rejected the token');
  expect(await c.cli(token, 'resume')).toEqual({ code: 0, text: 'The cluster has resumed.\n' });
  expect(c.lines).toContainEqual(expect.stringMatching(/requested a change.*POST \/cluster\/resume/));
  expect(c.metrics.text()).toMatch(/^actor_paused 0$/m);
  expect(await c.cli(token, 'resume')).toEqual({ code: 0, text: 'The cluster is not paused.\n' });
});

test('a backup that is denied, damaged or interrupted leaves the previous file unchanged', async () => {
  const { cluster, cli, lines } = await startNode('a');
  const file = join(folder, 'shop.backup');
  writeFileSync(file, 'the previous backup');
  const failure = async (...args: Parameters<typeof cli>): Promise<string> =>
    cli(...args).then(({ code, text }) => `${code} ${text}`);
  expect(await failure(token, 'backup', file)).toMatch(/^3 .*denied the backup.*backupToken/);
  expect(await failure(backupToken, 'backup')).toMatch(/^2 .*missing required argument 'file'/);
  expect(await failure(backupToken, 'backup', join(folder, 'none', 'x'))).toMatch(/^1 .*ENOENT/);
  vi.spyOn(cluster, 'streamBackup')
    .mockImplementationOnce(async function* () {
      yield Buffer.alloc(100);
    })
    .mockImplementationOnce(async function* () {
      yield Buffer.alloc(100);
      throw new Error('the state machine failed');
    });
  expect(await failure(backupToken, 'backup', file)).toMatch(/^1 .*does not match its checksum/);
  expect(await failure(backupToken, 'backup', file)).toMatch(/^3 .*closed the connection/);
  expect(lines).toContainEqual(expect.stringMatching(/^the transfer of a backup was interrupted/));
  expect(readFileSync(file, 'utf8')).toBe('the previous backup');
  expect(readdirSync(folder).toSorted()).toEqual(['a', 'shop.backup']);
});

test('a client that disconnects during a backup does not block the next one', async () => {
  const { cluster, cli, lines, url } = await startNode('a');
  const stream = cluster.streamBackup.bind(cluster);
  vi.spyOn(cluster, 'streamBackup').mockImplementationOnce(async function* (options) {
    for await (const chunk of stream(options)) for (;;) yield Buffer.alloc(1_048_576, chunk);
  });
  const headers = { authorization: `Bearer ${backupToken}` };
  const response = await fetch(`${url}/backup`, { method: 'POST', headers });
  const file = join(folder, 'shop.backup');
  expect((await cli(backupToken, 'backup', file)).text).toContain('already making a backup');
  await response.body?.cancel();
  await vi.waitUntil(() => lines.some((line) => line.includes('interrupted')), { timeout: 50_000 });
  expect(await cli(backupToken, 'backup', file)).toMatchObject({ code: 0 });
});

test('a pipelined backup whose connection closes does not block the next one', async () => {
  const { cluster, cli, lines, url } = await startNode('a');
  const stream = cluster.streamBackup.bind(cluster);
  let hasStarted = false;
  // The first response never ends, so the second one never gets the socket.
  vi.spyOn(cluster, 'streamBackup')
    .mockImplementationOnce(async function* () {
      for (;;) yield Buffer.alloc(1_048_576);
    })
    .mockImplementationOnce(async function* (options) {
      for await (const chunk of stream(options))
        for (hasStarted = true; ;) yield Buffer.alloc(1_048_576, chunk);
    });
  const socket = connect(Number(new URL(url).port), '127.0.0.1');
  const head = `POST /backup HTTP/1.1\r\nhost: ${new URL(url).host}\r\nauthorization: Bearer ${backupToken}`;
  socket.write(`${head}\r\ncontent-length: 0\r\n\r\n`.repeat(2));
  await vi.waitUntil(() => hasStarted, { timeout: 50_000 });
  socket.destroy();
  await vi.waitUntil(() => lines.filter((line) => line.includes('interrupted')).length === 2, {
    timeout: 50_000,
  });
  expect(await cli(backupToken, 'backup', join(folder, 'shop.backup'))).toMatchObject({ code: 0 });
});
