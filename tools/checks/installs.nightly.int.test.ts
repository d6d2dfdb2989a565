// Follows the manual's installation steps with pnpm, and with the lowest supported TypeScript version.
import { cpSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { pack, run, runInstaller, tool } from '../release/packing.ts';
import { entryPoints, json, packages, read, root, type Manifest } from '../workspace.ts';
import { install, program } from './installed-app.ts';

// The timeouts are long because the tests install packages from a registry.
vi.setConfig({ testTimeout: 900_000, hookTimeout: 900_000 });

const page = read('docs/reference/packages.md');
const importsOf = (names: readonly string[]): string => names.map((name) => `import '${name}';\n`).join('');

let parent = '';
let tarballs: readonly string[] = [];
beforeAll(() => {
  parent = mkdtempSync(join(tmpdir(), 'actor-installs-'));
  tarballs = pack(join(parent, 'actor/tarballs'));
});
afterAll(() => rmSync(parent, { recursive: true, force: true }));

/** Replaces registry names with tarballs, so that the commands also install this checkout after a release. */
const fromTarballs = (args: string): string =>
  args.replaceAll(/@actor\/([\w-]+)/g, '../actor/tarballs/actor-$1-*.tgz');

// pnpm is stricter than npm about what a package may import. `packed.nightly.int.test.ts` installs with npm.
describe('with pnpm', () => {
  // With this setting, an install script that is neither allowed nor denied is an error, as it is in pnpm 12.
  const command = `"${tool('pnpm')}" add --config.strict-dep-builds=true`;

  /** Runs one of the install commands of a package's README in a new folder, and returns the folder. */
  function installAsInReadme(path: string, index: number): string {
    const folder = mkdtempSync(join(parent, 'app-'));
    writeFileSync(join(folder, 'package.json'), '{ "private": true, "type": "module" }');
    writeFileSync(join(folder, 'pnpm-workspace.yaml'), /```yaml\n([^`]+)/.exec(page)?.[1] ?? '');
    const [, args = ''] = [...read(`${path}/README.md`).matchAll(/^npm install (.+)$/gm)][index] ?? [];
    runInstaller(folder, 'bash', '-c', `${command} --prefer-offline ${fromTarballs(args)}`);
    return folder;
  }

  test('@actor/serve on PostgreSQL installs neither Raft nor LMDB, and has its command', () => {
    const folder = installAsInReadme('packages/serve', 1);
    expect(readdirSync(join(folder, 'node_modules/.pnpm')).join()).not.toMatch(/raft|lmdb/);
    const names = ['@actor/serve', '@actor/serve/postgres', '@actor/serve/errors'];
    writeFileSync(join(folder, 'main.js'), `${importsOf(names)}console.log('loaded');`);
    expect(run(folder, process.execPath, 'main.js')).toBe('loaded\n');
    expect(run(folder, 'node_modules/.bin/actor', '--help')).toContain('Usage: npx @actor/serve ');
  });

  test.each([
    ['testkit', 'client'],
    ['workflow', 'testkit'],
  ])('the second command in the README of %s installs all that its %s imports', (short, entry) => {
    const folder = installAsInReadme(`packages/${short}`, 1);
    writeFileSync(
      join(folder, 'main.js'),
      `${importsOf([`@actor/${short}/${entry}`])}console.log('loaded');`,
    );
    expect(run(folder, process.execPath, 'main.js')).toBe('loaded\n');
  });

  test.each(packages.filter(({ manifest }) => manifest.exports?.['.']))(
    'the command in the README of $short installs all that the package imports',
    ({ path, manifest }) => {
      const folder = installAsInReadme(path, 0);
      // These entry points need optional peers.
      const optional = [
        '@actor/ai/client',
        '@actor/ai/mcp',
        '@actor/client/react',
        '@actor/serve/postgres',
        '@actor/testkit/client',
        '@actor/workflow/testkit',
      ];
      const names = entryPoints.filter((name) => name.startsWith(manifest.name) && !optional.includes(name));
      writeFileSync(join(folder, 'main.js'), `${importsOf(names)}console.log('loaded');`);
      expect(run(folder, process.execPath, 'main.js')).toBe('loaded\n');
    },
  );
});

test("the lowest TypeScript version in the manual compiles the tutorial and every entry point's types", () => {
  const version = /TypeScript (\d+\.\d+)/.exec(page)?.[1];
  const { dependencies, devDependencies } = json<Manifest>('examples/tickets/package.json');
  const thirdParty = Object.entries({ ...dependencies, ...devDependencies })
    .filter(([name]) => !name.startsWith('@actor/'))
    .map(([name, range]) => `${name}@${range}`);
  const folder = mkdtempSync(join(parent, 'app-'));
  install(
    folder,
    ...tarballs,
    ...thirdParty,
    `typescript@${version}`,
    '@types/json-schema@7',
    '@types/node@20',
    '@types/pg@8',
    '@types/react@18',
  );

  cpSync(join(root, 'examples/tickets/src'), join(folder, 'src'), { recursive: true });
  writeFileSync(join(folder, 'src/program.ts'), importsOf(entryPoints) + program);
  const compilerOptions = {
    strict: true,
    skipLibCheck: false,
    target: 'es2023',
    module: 'nodenext',
    rewriteRelativeImportExtensions: true,
    noEmit: true,
  };
  writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify({ compilerOptions, include: ['src'] }));
  expect(run(folder, process.execPath, 'node_modules/typescript/bin/tsc')).toBe('');
});
