// Compiles and runs the examples in every Markdown page and
// `@example` comment against the built packages. A ```ts block is a complete application that must compile,
// run and exit, and a ```ts check block only has to compile. A first line such as `// cart.ts` names the
// file, so that later blocks on the page can import it. Ports 8080 and 8081 are replaced with free ones.
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { freePorts } from '../../testing/free-port.mjs';
import { packages, read, root, sources, listFiles } from '../../workspace.ts';
import { examples, missingOutput, type Run, runPages, writeProject } from './examples.int.ts';

const scratch = join(root, 'tools/readme/.cache');

/** Converts a source file to a page with only its `@example` blocks, preserving line numbers. */
function commentsOf(path: string): string {
  let isExample = false;
  return read(path)
    .split('\n')
    .map((line) => {
      const text = /^\s*\* ?(?!\/)(.*)$/.exec(line)?.[1];
      if (text === undefined || text.startsWith('@')) isExample = text?.startsWith('@example') ?? false;
      return isExample && text !== undefined && !text.startsWith('@')
        ? text.replace(/^```ts\b.*/, '```ts check')
        : '';
    })
    .join('\n');
}

const pages = listFiles().filter((path) => path.endsWith('.md'));
const all = [
  ...pages.flatMap((path) => examples(path, read(path))),
  ...sources.flatMap((path) => examples(path, commentsOf(path))),
];
const pagesThatRun = [...new Set(all.filter(({ runs }) => runs).map(({ path }) => path))];
const guides = pages.filter((path) => path.startsWith('docs/guides/'));
const firstPages = ['README.md', ...guides];

const tsc = (...args: readonly string[]): string =>
  spawnSync(join(root, 'node_modules/.bin/tsc'), args, { cwd: root, encoding: 'utf8' }).stdout;

/** Starts a compiled example as a separate process. */
function start(name: string, env = process.env) {
  const file = join(scratch, 'dist', `${name}.js`);
  const child = spawn(process.execPath, [file], {
    cwd: dirname(file),
    env,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  onTestFinished(() => void child.kill('SIGKILL'));
  const printed: string[] = [];
  const lines = createInterface(child.stdout).on('line', (line) => {
    // Drop info log lines, but keep warnings and errors.
    if (!line.startsWith('{"level":30')) printed.push(line);
  });
  const ended = once(child, 'close').then(([code]: unknown[]) => ({ code, printed }));
  const prints = (text: string): Promise<void> =>
    new Promise((resolve, reject) => {
      if (printed.includes(text)) resolve();
      lines.on('line', (line) => line === text && resolve());
      void ended.then(() =>
        reject(new Error(`${name} ended without printing "${text}": ${printed.join('\n')}`)),
      );
    });
  return { child, ended, prints };
}

/** Starts a compiled example that calls `serve`, and returns its origin. */
async function startServer(name: string, clusterName: string): Promise<string> {
  const [PORT, ADMIN_PORT] = (await freePorts(2)).map(String);
  const origin = `http://127.0.0.1:${PORT}`;
  const server = start(name, { NODE_ENV: 'development', PORT, ADMIN_PORT });
  await server.prints(`${clusterName} is listening on ${origin}`);
  return origin;
}

describe('the examples', () => {
  let compilerErrors = '';
  let runs: readonly Run[] = [];
  /** Returns the lines that a page's examples printed, or none if it has no runnable examples. */
  const printedBy = (path: string): readonly string[] =>
    (runs.find((one) => one.path === path)?.printed ?? '').split('\n').filter(Boolean);

  beforeAll(async () => {
    rmSync(scratch, { recursive: true, force: true });
    await writeProject(scratch, all, join(root, 'tsconfig.base.json'));
    compilerErrors = tsc('-b', ...packages.map(({ path }) => path)) || tsc('-p', scratch, '--singleThreaded');
    if (compilerErrors === '') runs = runPages(scratch, all, pagesThatRun);
  }, 400_000);

  test('the root README and the README of every library have an example', () => {
    const withOne = new Set(all.map(({ path }) => path));
    const libraries = packages.filter(({ manifest }) => manifest.exports?.['.'] !== undefined);
    for (const path of ['README.md', ...libraries.map(({ path }) => `${path}/README.md`)])
      expect(withOne).toContain(path);
  });

  test("the README's message arrives", () => {
    expect(printedBy('README.md')).toContain('Hello, Ada');
  });

  test('all examples compile', () => {
    expect(compilerErrors).toBe('');
  });

  test.each(pagesThatRun)('the examples in %s run and exit', (path) => {
    const found = runs.find((one) => one.path === path);
    expect(found).toEqual({ path, printed: expect.any(String) });
  });

  test.each(firstPages)('the examples in %s print the output shown in their comments', (path) => {
    const ofPage = all.filter((one) => one.path === path);
    expect(missingOutput(ofPage, printedBy(path))).toEqual([]);
  });

  test.each(firstPages)('the examples in %s log no warnings or errors', (path) => {
    expect(printedBy(path).filter((line) => /^\{"level":[4-6]0/.test(line))).toEqual([]);
  });

  test('the basic API: my-node and other-node run as two processes over TCP', async () => {
    const server = start('docs-guides-basic-api/other-node');
    await server.prints('ready');
    expect(await start('docs-guides-basic-api/my-node').ended).toEqual({ code: 0, printed: ['accepted'] });
    await server.prints('Hello, Ada');
    server.child.kill('SIGTERM');
    expect(await server.ended).toEqual({ code: 0, printed: ['ready', 'Hello, Ada'] });
  });

  test("the README's counter has one total for each path", async () => {
    const origin = await startServer('readme/counter', 'counters');
    const add = async (id: string) => (await fetch(`${origin}/${id}`, { method: 'POST' })).text();
    expect((await fetch(`${origin}/ada`)).status).toBe(405);
    expect([await add('ada'), await add('ada?utm=1'), await add('bob')]).toEqual(['1\n', '2\n', '1\n']);
  });

  test("the HTTP guide's wallet pays once for each key, and rejects invalid requests", async () => {
    const url = `${await startServer('docs-guides-http/main', 'wallets')}/wallets/ada/payments`;
    const pay = (body: string, key: string) =>
      fetch(url, { method: 'POST', body, headers: { 'idempotency-key': key } });
    expect(await (await pay('900', 'a')).text()).toBe('100');
    expect(await (await pay('900', 'a')).text()).toBe('100');
    const rejected = await Promise.all([pay('900', 'b'), pay('-1', 'c'), pay('{', 'd'), pay('1', '')]);
    expect(rejected.map(({ status }) => status)).toEqual([422, 400, 400, 400]);
  });

  test.each(guides)('the examples in %s avoid "using", so that Node.js can run them directly', (path) => {
    // Node 22 doesn't support `using`.
    expect(read(path)).not.toMatch(/^\s*(await )?using /m);
  });
});
