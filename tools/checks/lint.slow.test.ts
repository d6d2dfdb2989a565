// Violates every lint rule in a scratch workspace, and checks that the linter reports it.
import { spawnSync } from 'node:child_process';
import {
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { folderImports } from './folder-imports.mjs';
import { allowed, plugin, violations } from './lint-cases.ts';

const root = fileURLToPath(new URL('../..', import.meta.url));
const config = 'oxlint.config.mjs';

interface Diagnostic {
  readonly code?: string;
  readonly message: string;
  readonly filename: string;
}

describe('the linter', () => {
  let folder = '';
  let diagnostics: readonly Diagnostic[] = [];
  const write = (file: string, code: string): void => {
    mkdirSync(dirname(join(folder, file)), { recursive: true });
    writeFileSync(join(folder, file), `${code}\n`);
  };
  const rulesReportedFor = (file: string): readonly string[] =>
    diagnostics
      .filter((d) => d.filename === file)
      .map((d) => d.code ?? (/unused/i.test(d.message) ? 'unused-directive' : d.message));

  beforeAll(() => {
    folder = mkdtempSync(join(tmpdir(), 'actor-lint-'));
    mkdirSync(join(folder, 'tools/checks'), { recursive: true });
    for (const file of [config, 'tools/checks/folder-imports.mjs'])
      copyFileSync(join(root, file), join(folder, file));
    symlinkSync(join(root, 'node_modules'), join(folder, 'node_modules'));
    write(
      'tsconfig.json',
      JSON.stringify({
        compilerOptions: {
          strict: true,
          noEmit: true,
          module: 'nodenext',
          target: 'es2023',
          types: ['node'],
          allowImportingTsExtensions: true,
        },
        include: ['packages'],
      }),
    );
    for (const { file, code } of violations) write(file, code);
    for (const [file, code] of allowed) write(file, code);
    write(`${plugin}/left.ts`, "import { b } from './right.ts';\nexport const a = (): unknown => b;");
    write(`${plugin}/right.ts`, "import { a } from './left.ts';\nexport const b = (): unknown => a;");
    write(`${plugin}/whole.ts`, "import type { B } from './part.ts';\nexport type A = { part: B };");
    write(`${plugin}/part.ts`, "import type { A } from './whole.ts';\nexport type B = { whole: A };");
    // Without a folder, the linter walks the linked node_modules before it ignores those files.
    const { stdout } = spawnSync(
      join(root, 'node_modules/.bin/oxlint'),
      ['-c', config, '--type-aware', '--format', 'json', 'packages'],
      { cwd: folder, encoding: 'utf8', maxBuffer: 1 << 26 },
    );
    diagnostics = (JSON.parse(stdout) as { diagnostics: Diagnostic[] }).diagnostics;
  });
  afterAll(() => rmSync(folder, { recursive: true, force: true }));

  test.each(violations.map((b) => [b.why, b] as const))('the linter rejects: %s', (_, { file, rule }) => {
    expect(rulesReportedFor(file)).toContain(rule);
  });
  test('the linter rejects an import cycle', () => {
    expect(rulesReportedFor(`${plugin}/left.ts`)).toContain('import(no-cycle)');
  });
  test('the linter rejects a type-only import cycle', () => {
    expect(rulesReportedFor(`${plugin}/whole.ts`)).toContain('import(no-cycle)');
  });
  test.each(allowed)('the linter allows %s', (file) => {
    expect(rulesReportedFor(file)).toEqual([]);
  });
  test('the lint script uses the configuration tested here', () => {
    expect(readFileSync(join(root, 'package.json'), 'utf8')).toContain(
      `oxlint -c ${config} --type-aware --deny-warnings`,
    );
  });
  test.each(['core', 'cluster', 'workflow'] as const)(
    'the lint configuration lists every source folder of %s',
    (name) => {
      const entriesOf = (path: string) =>
        readdirSync(join(root, 'packages', name, 'src', path), { withFileTypes: true });
      // A folder without files only groups other folders, each of which needs its own row.
      const folders = entriesOf('')
        .filter((entry) => entry.isDirectory() && entry.name !== 'testkit')
        .flatMap(({ name: folder }) =>
          entriesOf(folder).some((entry) => entry.isFile())
            ? [folder]
            : entriesOf(folder).map((entry) => `${folder}/${entry.name}`),
        );
      expect(Object.keys((folderImports as Record<string, object>)[name] ?? {}).toSorted()).toEqual(
        folders.toSorted(),
      );
    },
  );
});
