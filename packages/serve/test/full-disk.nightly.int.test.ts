// Fills the real file system of a node with a heap of 160 MB. Each such node mounts a small tmpfs in its own namespace,
// so the mount ends with the process.

import { spawnSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, onTestFinished, test } from 'vitest';
import { Program } from '../../../tools/program.ts';
import { createProject, secrets } from './processes.int.ts';

const file = fileURLToPath(new URL('documents.mjs', import.meta.url));
const canMount = spawnSync('unshare', ['-rm', 'true']).status === 0;
const patiently = { timeout: 60_000, interval: 200 };

async function startNodes(count: number, variables: NodeJS.ProcessEnv) {
  const { cwd, ports, get, waitUntilReady } = await createProject();
  const nodes = [...Array(count).keys()];
  const NODES = nodes.map((node) => `127.0.0.1:${ports(node).NODE_PORT}`).join();
  const programs = nodes.map((node) => {
    mkdirSync(join(cwd, `disk${node}`));
    const own = { ...ports(node), NODE_NAME: `node${node}`, DATA_DIR: `disk${node}/data` };
    const env = {
      PATH: process.env['PATH'],
      NODE_HOST: '127.0.0.1',
      DRAIN_MS: '0',
      NODES,
      ...secrets,
      ...own,
      ...variables,
    };
    const script = `mount -t tmpfs -o size=400m tmpfs disk${node} && exec "$0" --max-old-space-size=160 "$1"`;
    return new Program(
      { executable: 'unshare', file: '-rm', cwd, env },
      'sh',
      '-c',
      script,
      process.execPath,
      file,
    );
  });
  onTestFinished(async () => void (await Promise.all(programs.map((program) => program.end('SIGKILL')))));
  await Promise.all(programs.map((program) => program.says('counters is listening')));
  await Promise.all(nodes.map(waitUntilReady));
  /** The last acknowledged version of each document. */
  const stored = new Map<number, number>();
  let version = 0;
  async function put(ids: number, node = 0): Promise<string> {
    const id = (version += 1) % ids;
    const reply = await get(`/put/${id}/${version}`, node);
    if (reply === '200 stored') stored.set(id, version);
    return reply;
  }
  async function expectNoLoss(node: number): Promise<void> {
    for (const [id, least] of stored)
      expect(Number((await get(`/version/${id}`, node)).slice(4))).toBeGreaterThanOrEqual(least);
  }
  return { programs, get, put, expectNoLoss, waitUntilReady };
}

describe.skipIf(!canMount)('a file system that fills up', { timeout: 240_000 }, () => {
  test.each([
    { store: 'the LMDB store', ids: Infinity, variables: { STANDALONE: 'true' } },
    { store: 'a replica on disk', ids: Infinity, variables: {} },
    { store: 'the Raft log', ids: 7, variables: { STATES_ON_DISK: 'false' } },
  ])('$store rejects writes, and resumes once there is space', async ({ ids, variables }) => {
    const { programs, get, put, expectNoLoss, waitUntilReady } = await startNodes(1, variables);
    for (let round = 0; round < 2; round += 1) {
      expect([await put(ids), await get('/fill')]).toEqual(['200 stored', '200 ENOSPC']);
      while ((await put(ids)) === '200 stored');
      for (let count = 0; count < 5; count += 1)
        await expect.poll(() => put(ids), patiently).toBe('200 full');
      expect(await get('/free')).toBe('200 freed');
      await expect.poll(() => put(ids), patiently).toBe('200 stored');
      await waitUntilReady();
    }
    await expectNoLoss(0);
    await get('/fill');
    while ((await put(ids)) === '200 stored');
    expect(await programs[0]?.end()).not.toBeNull();
  });

  test('the other nodes take over from a full one, which then catches up', async () => {
    const { programs, get, put, expectNoLoss, waitUntilReady } = await startNodes(3, {});
    expect([await put(50), await get('/fill', 0)]).toEqual(['200 stored', '200 ENOSPC']);
    while ((await get('/ready', 0)).startsWith('200')) await put(50, 1);
    for (let count = 0; count < 100; count += 1)
      await expect.poll(() => put(50, 1), patiently).toBe('200 stored');
    expect(await get('/free', 0)).toBe('200 freed');
    await waitUntilReady(0);
    await programs[2]?.end();
    await expect.poll(() => put(50, 0), patiently).toBe('200 stored');
    await expectNoLoss(0);
  });
});
