// Builds the generated application's `package.json`: its scripts, and its dependencies with their sources.

import { readdirSync, readFileSync } from 'node:fs';
import type { Feature } from './arguments.ts';
import { withFileErrors, UserError } from './user-error.ts';

type VersionRanges = Readonly<Record<string, string>>;

export interface Manifest {
  readonly name: string;
  readonly private: true;
  readonly type: 'module';
  readonly scripts: Readonly<Record<string, string>>;
  readonly dependencies: VersionRanges;
  readonly devDependencies: VersionRanges;
  readonly engines: VersionRanges;
  readonly allowScripts: Readonly<Record<string, boolean>>;
}

/**
 * The version ranges of third-party packages. They must support Node 20, which is why Hono stays below 5 and
 * `@hono/node-server` below 2.2.
 */
const thirdPartyVersions: VersionRanges = {
  '@hono/node-server': '~2.1.13',
  '@types/node': '^20.19.43',
  '@types/pg': '^8.23.1',
  '@types/ws': '^8.18.2',
  esbuild: '^0.28.2',
  hono: '^4.13.28',
  jose: '^6.3.1',
  pg: '^8.23.1',
  tsx: '^4.23.16',
  typescript: '^7.0.2',
  ws: '^8.23.4',
  zod: '^4.6.7',
};

const bundlePage = 'esbuild src/page.ts --bundle --minify --format=esm --outdir=dist/public';

/**
 * Returns the `package.json` for an application with the given features.
 * @param resolveRange - Returns the version range or tarball path of an `@actor` package.
 */
export function buildManifest(
  name: string,
  features: readonly Feature[],
  resolveRange: (name: string) => string,
): Manifest {
  const [postgres, web] = [features.includes('postgres'), features.includes('web')];
  const ranges = (...names: readonly string[]): VersionRanges =>
    Object.fromEntries(
      names.toSorted().map((entry) => [entry, thirdPartyVersions[entry] ?? resolveRange(entry)]),
    );
  return {
    name,
    private: true,
    type: 'module',
    // The scripts also run in cmd.exe, so they use no globs, quotes or variables.
    scripts: {
      dev: 'actor dev src/main.ts',
      cluster: 'actor cluster src/main.ts',
      test: 'node node_modules/@actor/create/dist/run-tests.js',
      build: ['tsc', 'tsc -p tsconfig.build.json', ...(web ? [bundlePage] : [])].join(' && '),
      start: 'node --no-memory-reducer dist/main.js',
    },
    // Every variant has the packages that the guides import, so that their code runs without further
    // installation. Indirect `@actor` dependencies are listed too: with `--tarballs`, npm uses the local
    // tarball of a package only if the package is listed here.
    dependencies: ranges(
      ...['@actor/client', '@actor/cluster', '@actor/core', '@actor/gateway', '@actor/ops'],
      ...['@actor/patterns', '@actor/postgres', '@actor/serve', '@actor/transport-memory'],
      ...['@actor/transport-tcp', '@actor/workflow', '@hono/node-server', 'hono', 'jose', 'zod'],
      ...(postgres ? ['pg'] : ['@actor/discovery-static', '@actor/raft', '@actor/storage-lmdb']),
    ),
    devDependencies: ranges(
      '@actor/create', // contains the manual and the test script
      ...['@actor/testkit', '@types/node', '@types/ws', 'tsx', 'typescript', 'ws'],
      ...(postgres ? ['@actor/raft', '@types/pg'] : []), // the testkit simulates its cluster on Raft
      ...(web ? ['esbuild'] : []),
    ),
    engines: { node: '>=20.19' },
    // These packages work without their install scripts, and npm warns about each script that is neither
    // allowed nor denied.
    allowScripts: { esbuild: false, ...(!postgres && { lmdb: false }), 'msgpackr-extract': false },
  };
}

/**
 * Returns the published version range of an `@actor` package. The range is read from the `devDependencies` of
 * this package's own manifest, where packing writes the versions of the release.
 */
export function publishedRange(name: string): string {
  const own = JSON.parse(readFileSync(new URL('../package.json', import.meta.url), 'utf8')) as Manifest & {
    readonly version: string;
  };
  const range = name === own.name ? `^${own.version}` : own.devDependencies[name];
  if (range !== undefined && /^\^(?!0\.0\.0$)/.test(range)) return range;
  throw new UserError(
    'This version of the @actor packages is not published on npm. Run "npm run pack:packages" in a ' +
      'clone of their repository, and then run this command again with --tarballs CLONE/tarballs.',
  );
}

/**
 * Returns the file name of the package's newest tarball in the directory.
 * @throws {@link UserError} if the directory can't be read or has no such tarball.
 */
export function findTarball(name: string, folder: string): string {
  const pattern = new RegExp(`^actor-${name.slice('@actor/'.length)}-\\d.*\\.tgz$`);
  const file = withFileErrors("Can't read --tarballs", () => readdirSync(folder))
    .filter((entry) => pattern.test(entry))
    .toSorted((a, b) => a.localeCompare(b, 'en', { numeric: true }))
    .at(-1);
  if (file !== undefined) return file;
  throw new UserError(
    `${folder} has no tarball of ${name}. Run "npm run pack:packages" in a checkout to create the tarballs.`,
  );
}
