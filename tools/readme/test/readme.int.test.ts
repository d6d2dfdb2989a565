// The examples of every page and of every `@example` comment, as a reader would try them: against the built packages.
// A block ```ts is a whole program, which compiles, runs and ends; ```ts check only compiles. A first line `// cart.ts`
// names the file, so that a later block of the same page can import it. The ports 8080 and 8081 stand for free ones.
// @module-tag long
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { packages, read, root, sources, written } from '../../workspace.ts';

interface Example {
  /** Where a reader finds it: `README.md`. */
  readonly path: string;
  /** The module to write, below the scratch folder and without extension. */
  readonly module: string;
  readonly code: string;
  readonly runs: boolean;
}

const scratch = join(root, 'tools/readme/.cache');

/** The blocks of a page. Each is padded so that the compiler's line numbers are the page's. */
function examples(path: string, page: string): readonly Example[] {
  return [...page.matchAll(/^```ts( check)?\n([\s\S]*?)^```$/gm)].map(([, mark, code = ''], index) => {
    const line = page.slice(0, page.indexOf(code)).split('\n').length;
    const name = /^\/\/ ([\w.-]+)\.ts\b/.exec(code)?.[1] ?? `block-${index + 1}`;
    return {
      path,
      module: `${path
        .replace(/\.\w+$/, '')
        .replaceAll('/', '-')
        .toLowerCase()}/${name}`,
      code: `${'\n'.repeat(line - 1)}${code}\nexport {};\n`,
      runs: mark === undefined,
    };
  });
}

/** A source file as if its `@example` comments were the page; everything else is blank, and lines keep their numbers. */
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

const pages = written().filter((path) => path.endsWith('.md'));
const all = [
  ...pages.flatMap((path) => examples(path, read(path))),
  ...sources.flatMap((path) => examples(path, commentsOf(path))),
];
const pagesThatRun = [...new Set(all.filter(({ runs }) => runs).map(({ path }) => path))];
const guides = pages.filter((path) => path.startsWith('docs/guides/'));
const firstPages = ['README.md', ...guides];

const tsc = (...args: readonly string[]): string =>
  spawnSync(join(root, 'node_modules/.bin/tsc'), args, { cwd: root, encoding: 'utf8' }).stdout;

async function freePorts(count: number): Promise<readonly string[]> {
  const servers = Array.from({ length: count }, () => createServer().listen(0, '127.0.0.1'));
  await Promise.all(servers.map((server) => once(server, 'listening')));
  const ports = servers.map((server) => String((server.address() as AddressInfo).port));
  for (const server of servers) server.close();
  return ports;
}

interface Run {
  readonly path: string;
  readonly printed: string;
  /** Undefined for a page whose programs have all ended. */
  readonly failure?: string;
}

/** Runs the pages in one process, see `programs.mjs`. It ends with a page that fails, and another one takes the rest. */
function run(paths: readonly string[]): readonly Run[] {
  const [path] = paths;
  if (path === undefined) return [];
  const list = paths.map((page) =>
    all
      .filter((example) => example.runs && example.path === page)
      .map(({ module }) => join(scratch, 'dist', `${module}.js`)),
  );
  const { stdout, stderr, status, signal } = spawnSync(
    process.execPath,
    [join(root, 'tools/readme/programs.mjs'), JSON.stringify(list)],
    {
      encoding: 'utf8',
      // What an example writes goes with it.
      cwd: scratch,
      maxBuffer: 2 ** 26,
      timeout: 360_000,
      killSignal: 'SIGKILL',
      env: { ...process.env, CLUSTER_SECRET: 'a secret that only this test uses' },
    },
  );
  const printed = stdout.split('=== the page has ended ===\n');
  const ended = printed.slice(0, -1).map((text, index) => ({ path: paths[index] ?? '', printed: text }));
  const failed = paths[ended.length];
  if (failed === undefined) return ended;
  const failure = `${signal ?? `exit code ${status}`}\n${stderr}`;
  return [
    ...ended,
    { path: failed, printed: printed.at(-1) ?? '', failure },
    ...run(paths.slice(ended.length + 1)),
  ];
}

/** Starts a compiled program of the guide to the basic API as its own process. */
function startBasic(name: string) {
  const file = join(scratch, 'dist/docs-guides-basic-api', `${name}.js`);
  const child = spawn(process.execPath, [file], { stdio: ['ignore', 'pipe', 'inherit'] });
  onTestFinished(() => void child.kill('SIGKILL'));
  const printed: string[] = [];
  const lines = createInterface(child.stdout).on('line', (line) => {
    // Warnings and errors of the log stay in.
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

describe('the examples', () => {
  let complaints = '';
  let runs: readonly Run[] = [];
  /** Nothing for a page without programs. */
  const printedBy = (path: string): readonly string[] =>
    (runs.find((one) => one.path === path)?.printed ?? '').split('\n').filter(Boolean);

  beforeAll(async () => {
    rmSync(scratch, { recursive: true, force: true });
    const [port = '', otherPort = ''] = await freePorts(2);
    for (const { module, code } of all) {
      mkdirSync(dirname(join(scratch, 'src', module)), { recursive: true });
      writeFileSync(
        join(scratch, 'src', `${module}.ts`),
        code.replaceAll('8081', port).replaceAll('8080', otherPort),
      );
    }
    writeFileSync(
      join(scratch, 'tsconfig.json'),
      JSON.stringify({
        extends: '../../../tsconfig.base.json',
        compilerOptions: {
          composite: false,
          isolatedDeclarations: false,
          declarationMap: false,
          customConditions: [],
        },
      }),
    );
    complaints = tsc('-b', ...packages.map(({ path }) => path)) || tsc('-p', scratch);
    if (complaints === '') runs = run(pagesThatRun);
  }, 400_000);

  test('are there, on the front page and in each package', () => {
    const withOne = new Set(all.map(({ path }) => path));
    const libraries = packages.filter(({ manifest }) => manifest.exports?.['.'] !== undefined);
    for (const path of ['README.md', ...libraries.map(({ path }) => `${path}/README.md`)])
      expect(withOne).toContain(path);
  });

  test('compile', () => {
    expect(complaints).toBe('');
  });

  test.each(pagesThatRun)('%s: its programs run and end', (path) => {
    const found = runs.find((one) => one.path === path);
    expect(found).toEqual({ path, printed: expect.any(String) });
  });

  test.each(firstPages)('%s: its programs print what the page says', (path) => {
    const lines = printedBy(path);
    const said = [...read(path).matchAll(/console\.log\(.*\);? \/\/ (.*)$/gm)].map(([, text = '']) => text);
    expect(said.filter((text) => !lines.some((line) => text.startsWith(line)))).toEqual([]);
  });

  test.each(firstPages)('%s: nothing in it alarms a newcomer', (path) => {
    expect(printedBy(path).filter((line) => /^\{"level":[4-6]0/.test(line))).toEqual([]);
  });

  test.each([
    { server: 'other-node', serverPrints: ['ready', 'Hello, Ada'], client: 'my-node', prints: ['accepted'] },
    { server: 'first', serverPrints: ['ready'], client: 'second', prints: ['first alive', 'second alive'] },
  ])('the basic API: $client and $server run as two processes over TCP', async (pair) => {
    const server = startBasic(pair.server);
    await server.prints('ready');
    expect(await startBasic(pair.client).ended).toEqual({ code: 0, printed: pair.prints });
    for (const line of pair.serverPrints) await server.prints(line);
    server.child.kill('SIGTERM');
    expect(await server.ended).toEqual({ code: 0, printed: pair.serverPrints });
  });

  test('the basic API needs no cast', () => {
    const programs = all.filter(({ path }) => path === 'docs/guides/basic-api.md');
    expect(programs.map(({ code }) => code).join('')).not.toMatch(/\b(as|any)\b|[\w)\]]!/);
  });

  test.each(guides)('%s: Node runs its TypeScript as it stands', (path) => {
    // Node 22 does not know `using`.
    expect(read(path)).not.toMatch(/^\s*(await )?using /m);
  });
});
