// Tests directory locks between processes that may not be able to see each other.
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { mkdir, mkdtemp, readdir, readFile, rm, symlink, utimes, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';

import { systemFiles } from '../src/plugin/index.ts';
import { lockDirectory } from '../src/runtime/system-lock.ts';

const isLinux = process.platform === 'linux';
const ownContainer = ['unshare', '--pid', '--fork', '--kill-child', '--mount-proc', '--net'];
const hasContainers =
  isLinux && spawnSync(ownContainer[0] ?? '', [...ownContainer.slice(1), 'true']).status === 0;

const holder = `
  import { systemFiles } from '@actor/core/plugin';
  const lock = await systemFiles().lock(process.env.DIR).catch((error) => error);
  process.stdout.write(lock.code ?? 'locked');
  process.stdin.resume();
`;

let root: string;
const children: ChildProcess[] = [];
beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), 'actor-lock-'));
});
afterEach(async () => {
  for (const child of children.splice(0)) await kill(child);
  await rm(root, { recursive: true });
});

/** Starts a process that tries to lock the directory, and returns it with its result. */
async function start(dir: string, wrapper: readonly string[] = []): Promise<[ChildProcess, string]> {
  const [command, ...rest] = [...wrapper, process.execPath, '--input-type=module', '-e', holder];
  const child = spawn(command, rest, {
    cwd: new URL('..', import.meta.url),
    env: { ...process.env, DIR: dir },
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  children.push(child);
  const [answer] = (await once(child.stdout, 'data')) as [Buffer];
  return [child, String(answer)];
}

async function kill(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  child.kill('SIGKILL');
  await once(child, 'exit');
}

const tryLock = (dir: string): Promise<string> =>
  systemFiles()
    .lock(dir)
    .then(
      async (lock) => {
        await lock.release();
        return 'free';
      },
      (error: unknown) => (error as NodeJS.ErrnoException).code ?? String(error),
    );

describe.runIf(hasContainers)('a directory shared by containers', () => {
  test('only one container holds a directory lock, and another gets it once that one is killed', async () => {
    const [first, answer] = await start(root, ownContainer);
    expect(answer).toBe('locked');
    expect(await tryLock(root)).toBe('EBUSY');
    expect((await start(root, ownContainer))[1]).toBe('EBUSY');
    // The container exits a moment after the process.
    await kill(first);
    await expect.poll(() => tryLock(root), { timeout: 20_000 }).toBe('free');
    expect(await readdir(root)).toEqual([]);
  });
});

describe.runIf(isLinux)('a directory lock', () => {
  test('a directory can be locked however long its path is', async () => {
    const dir = join(root, 'long'.repeat(30), 'longer'.repeat(30));
    await mkdir(dir, { recursive: true });
    const [first] = await start(dir);
    expect(await tryLock(dir)).toBe('EBUSY');
    await kill(first);
    expect(await tryLock(dir)).toBe('free');
  });

  test('a process can take the lock of a killed predecessor that had the same PID', async () => {
    const lock = await systemFiles().lock(root);
    const [claim = ''] = await readdir(root);
    await lock.release();
    await writeFile(join(root, claim), '');
    expect(await tryLock(root)).toBe('free');
  });

  test('at most one of many simultaneous requests gets the lock of a killed process', async () => {
    for (let round = 0; round < 10; round += 1) {
      const [dead] = await start(root);
      await kill(dead);
      const asked = Array.from({ length: 8 }, () => systemFiles().lock(root));
      const answers = await Promise.allSettled(asked);
      const locks = answers.flatMap((answer) => (answer.status === 'fulfilled' ? [answer.value] : []));
      expect(locks.length).toBeLessThanOrEqual(1);
      for (const lock of locks) await lock.release();
      expect(await tryLock(root)).toBe('free');
    }
  });
});

describe('without sockets', () => {
  const withoutSockets = { hasSockets: false, isShared: false };

  test('a file-based directory lock cannot be taken twice by one process, unless the lock file is older than the process', async () => {
    const lock = await lockDirectory(root, withoutSockets);
    await expect(lockDirectory(root, withoutSockets)).rejects.toMatchObject({ code: 'EBUSY' });
    const [claim = ''] = await readdir(root);
    await utimes(join(root, claim), 1, 1);
    const next = await lockDirectory(root, withoutSockets);
    expect(await readdir(root)).not.toContain(claim);
    await next.release();
    await lock.release();
  });

  test('on a shared file system, an owner keeps the lock as long as it rewrites its lock file', async () => {
    const claim = join(root, 'lock-999999999-1-elsewhere');
    await writeFile(claim, '1');
    let count = 1;
    // The file is rewritten in place, as an owner does, so that it is never seen empty.
    const writing = setInterval(() => writeFileSync(claim, String((count += 1)), { flag: 'r+' }), 20);
    const shared = { hasSockets: false, isShared: true, renewMs: 20, silentMs: 1_000 };
    await expect(lockDirectory(root, shared)).rejects.toMatchObject({ code: 'EBUSY' });
    clearInterval(writing);
    const lock = await lockDirectory(root, shared);
    const [own = '', ...others] = await readdir(root);
    expect(others).toEqual([]);
    const before = await readFile(join(root, own), 'latin1');
    await expect.poll(() => readFile(join(root, own), 'latin1')).not.toBe(before);
    await lock.release();
    expect(await readdir(root)).toEqual([]);
  });
});

test.each([true, false])(
  'an owner whose lock file is removed has lost the lock (shared: %s)',
  async (isShared) => {
    const lock = await lockDirectory(root, { isShared, renewMs: 20 });
    const claim = (await readdir(root)).find((name) => !name.includes('socket')) ?? '';
    expect(lock.isLost).toBe(false);
    await rm(join(root, claim));
    await expect.poll(() => lock.isLost).toBe(true);
    await lock.release();
  },
);

test('after a lock is released, Node.js still resolves the symbolic links of the modules that it loads', async () => {
  await mkdir(join(root, 'real'));
  await symlink('real', join(root, 'link'));
  for (const name of ['before', 'after'])
    await writeFile(join(root, 'real', `${name}.mjs`), 'export default import.meta.url;');
  const script = `
    import { systemFiles } from '@actor/core/plugin';
    const load = async (name) => (await import(process.env.DIR + '/link/' + name + '.mjs')).default;
    await load('before');
    await (await systemFiles().lock(process.env.DIR)).release();
    process.stdout.write(await load('after'));
  `;
  const { stdout } = spawnSync(process.execPath, ['--input-type=module', '-e', script], {
    cwd: new URL('..', import.meta.url),
    env: { ...process.env, DIR: root },
    encoding: 'utf8',
  });
  expect(stdout).toMatch(/\/real\/after\.mjs$/);
});
