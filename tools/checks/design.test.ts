// Holds the repository to the design requirements in CONTRIBUTING.md.
import { describe, expect, test } from 'vitest';
import { exists, json, listFiles, type Manifest, packages, read, sources } from '../workspace.ts';

const { scripts = {}, devDependencies } = json<Manifest>('package.json');
const plugins = packages.filter(({ short }) =>
  /^(discovery-|storage-|transport-|gossip$|otel$|postgres$|raft$)/.test(short),
);

/** Returns the modules that a package's source imports, without imports of types only. */
const importsOf = (short: string): string[] =>
  sources
    .filter((path) => path.startsWith(`packages/${short}/`))
    .flatMap((path) => [
      ...read(path).matchAll(/(?:^import (?!type )[^;]*? from |import\(|equire\()'([^']+)'/gm),
    ])
    .map(([, specifier = '']) => specifier);

function installedWith(short: string): string[] {
  const { dependencies, peerDependencies } = json<Manifest>(`packages/${short}/package.json`);
  return Object.keys({ ...dependencies, ...peerDependencies });
}

test.each([
  { tool: 'pnpm', config: 'pnpm-workspace.yaml', script: 'sim', command: 'pnpm --filter' },
  { tool: 'turbo', config: 'turbo.json', script: 'build', command: 'turbo run build' },
  { tool: 'vitest', config: 'vitest.config.ts', script: 'test:slow', command: 'vitest run' },
  {
    tool: '@changesets/cli',
    config: '.changeset/config.json',
    script: 'release',
    command: 'changeset publish',
  },
])('$tool is installed, configured and run by a script', ({ tool, config, script, command }) => {
  expect(devDependencies).toHaveProperty([tool]);
  expect(exists(config)).toBe(true);
  expect(scripts[script]).toContain(command);
});

test.each([
  ['cluster', 'msgpackr'],
  ['cluster', 'pino'],
  ['discovery-etcd', 'etcd3'],
])('@actor/%s uses %s at run time', (short, library) => {
  expect(installedWith(short)).toContain(library);
  expect(importsOf(short).map((specifier) => specifier.split('/')[0])).toContain(library);
});

test('each discovery, transport, consensus and gossip plugin is a package', () => {
  const names = ['discovery-etcd', 'discovery-static', 'gossip', 'raft', 'transport-memory', 'transport-tcp'];
  expect(plugins.map(({ short }) => short)).toEqual(expect.arrayContaining(names));
});

test.each(['cluster', ...plugins.map(({ short }) => short)])('@actor/%s installs no plugin', (short) => {
  expect(installedWith(short).filter((name) => name.startsWith('@actor/'))).toEqual(['@actor/core']);
});

test.each(plugins)('the plugin $short imports only public entry points of core', ({ short }) => {
  const ours = importsOf(short).filter((specifier) => specifier.startsWith('@actor/'));
  expect(ours.filter((specifier) => !/^@actor\/core(\/plugin|\/membership)?$/.test(specifier))).toEqual([]);
});

describe.each(packages)('$short', ({ path, manifest }) => {
  test('the package has scripts that build, type-check and test it alone', () => {
    const tests = listFiles(`${path}/test`).filter((file) => file.endsWith('.test.ts'));
    const integrationTests = tests.filter((file) => file.endsWith('.int.test.ts'));
    expect(tests.filter((file) => !/\.(int|slow|nightly)\./.test(file))).not.toEqual([]);
    expect(manifest.scripts).toMatchObject({
      build: expect.stringContaining('tsc -b'),
      typecheck: expect.stringContaining('tsc -p test'),
      test: 'vitest run --mode unit',
    });
    expect(manifest.scripts?.['test:int']).toBe(
      integrationTests.length > 0 ? 'vitest run --mode int' : undefined,
    );
  });
});

test('Changesets gives each package its own version', () => {
  const { fixed = [], linked = [] } = json<Record<string, unknown[]>>('.changeset/config.json');
  expect([...fixed, ...linked]).toEqual([]);
});
