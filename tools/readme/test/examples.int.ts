// Extracts the examples of a Markdown page, and runs them after they are compiled.
import { spawnSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { freePorts } from '../../testing/free-port.mjs';
import { root } from '../../workspace.ts';

export interface Example {
  /** The file that contains the example, such as `README.md`. */
  readonly path: string;
  /** The path of the module to generate, relative to the project's `src` and without an extension. */
  readonly module: string;
  readonly code: string;
  readonly runs: boolean;
}

/**
 * Returns a page's code blocks, each padded so that compiler line numbers match the page. A block named
 * `src/…` is a file of a generated project, which the tests of `@actor/create` build and run. A block
 * named `examples/…` is an excerpt, which that example's tests compare with its source.
 */
export function examples(path: string, page: string): readonly Example[] {
  return [...page.matchAll(/^```ts( check)?\n(?!\/\/ (?:src|examples)\/)([\s\S]*?)^```$/gm)].map(
    ([, mark, code = ''], index) => {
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
    },
  );
}

/** Writes the examples to the `src` of a project. Ports 8080 and 8081 are replaced with free ones. */
export async function writeExamples(folder: string, all: readonly Example[]): Promise<void> {
  const [port, otherPort] = await freePorts(2);
  for (const { module, code } of all) {
    const file = join(folder, 'src', `${module}.ts`);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, code.replaceAll('8081', `${port}`).replaceAll('8080', `${otherPort}`));
  }
}

/**
 * Writes the examples as a project that compiles against the built packages.
 * @param base - The path of the `tsconfig.base.json` to extend.
 */
export async function writeProject(folder: string, all: readonly Example[], base: string): Promise<void> {
  await writeExamples(folder, all);
  const compilerOptions = {
    composite: false,
    isolatedDeclarations: false,
    declarationMap: false,
    customConditions: [],
  };
  writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify({ extends: base, compilerOptions }));
}

/** Returns the output that the examples show in comments after `console.log`, but that is not among the lines. */
export function missingOutput(all: readonly Example[], lines: readonly string[]): readonly string[] {
  const code = all.filter(({ runs }) => runs).map((one) => one.code);
  return [...code.join('').matchAll(/console\.log\(.*\);? \/\/ (.*)$/gm)]
    .map(([, text = '']) => text)
    .filter((text) => !lines.some((line) => text.startsWith(line)));
}

export interface Run {
  readonly path: string;
  readonly printed: string;
  /** The failure, or undefined if all of the page's examples finished. */
  readonly failure?: string;
}

/**
 * Runs the pages in one process with `programs.mjs`. If a page fails, a new process runs the remaining pages.
 * @param folder - The project whose `dist` holds the compiled examples.
 */
export function runPages(folder: string, all: readonly Example[], paths: readonly string[]): readonly Run[] {
  const [path] = paths;
  if (path === undefined) return [];
  const list = paths.map((page) =>
    all
      .filter((example) => example.runs && example.path === page)
      .map(({ module }) => join(folder, 'dist', `${module}.js`)),
  );
  const { stdout, stderr, status, signal } = spawnSync(
    process.execPath,
    [join(root, 'tools/readme/programs.mjs'), JSON.stringify(list)],
    {
      encoding: 'utf8',
      // Run in this folder, so that any files an example writes are cleaned up.
      cwd: folder,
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
    ...runPages(folder, all, paths.slice(ended.length + 1)),
  ];
}
