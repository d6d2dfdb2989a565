// The `package.json` of the program: its commands, and which packages it needs from where.

import { readdirSync, readFileSync } from 'node:fs';
import type { Feature } from './arguments.ts';
import { attempt, Mistake } from './mistake.ts';

type Ranges = Readonly<Record<string, string>>;

export interface Manifest {
  readonly name: string;
  readonly private: true;
  readonly type: 'module';
  readonly scripts: Readonly<Record<string, string>>;
  readonly dependencies: Ranges;
  readonly devDependencies: Ranges;
  readonly engines: Ranges;
  readonly allowScripts: Readonly<Record<string, boolean>>;
}

/** Each runs on Node 20, which Hono 5 and `@hono/node-server` 2.2 don't. */
const thirdParty: Ranges = {
  '@hono/node-server': '~2.1.13',
  '@types/node': '^20.19.43',
  '@types/pg': '^8.23.1',
  esbuild: '^0.28.2',
  hono: '^4.13.28',
  pg: '^8.23.1',
  tsx: '^4.23.16',
  typescript: '^7.0.2',
  zod: '^4.6.7',
};

/** @param rangeOf - says where a package of `@actor` comes from */
export function manifestOf(
  name: string,
  features: readonly Feature[],
  rangeOf: (name: string) => string,
): Manifest {
  const [postgres, web] = [features.includes('postgres'), features.includes('web')];
  const ranges = (...names: readonly string[]): Ranges =>
    Object.fromEntries(names.toSorted().map((one) => [one, thirdParty[one] ?? rangeOf(one)]));
  return {
    name,
    private: true,
    type: 'module',
    scripts: {
      dev: 'actor-ops dev src/main.ts',
      test: 'tsx --test src/*.test.ts',
      build: web ? 'tsc && esbuild src/page.ts --bundle --minify --format=esm --outdir=dist/public' : 'tsc',
      start: 'node dist/main.js',
    },
    // Also those that only other packages of `@actor` import: a tarball is found only if it is named here.
    dependencies: ranges(
      ...['@actor/cluster', '@actor/core', '@actor/ops', '@actor/transport-memory', '@actor/transport-tcp'],
      ...['@hono/node-server', 'hono', 'zod'],
      ...(postgres
        ? ['@actor/postgres', 'pg']
        : ['@actor/discovery-static', '@actor/raft', '@actor/storage-lmdb']),
      ...(web ? ['@actor/client', '@actor/gateway'] : []),
      ...(features.includes('workflow') ? ['@actor/workflow'] : []),
    ),
    devDependencies: ranges(
      ...['@types/node', 'tsx', 'typescript'],
      ...(postgres ? ['@actor/testkit', '@types/pg'] : []),
      ...(web ? ['esbuild'] : []),
    ),
    engines: { node: '>=20.19' },
    // None needs its install script, and npm warns of each that is not decided.
    allowScripts: { esbuild: false, ...(!postgres && { lmdb: false }), 'msgpackr-extract': false },
  };
}

/** The release that this package was packed with: packing writes the versions into its `devDependencies`. */
export function publishedRange(name: string): string {
  const own = readFileSync(new URL('../package.json', import.meta.url), 'utf8');
  const range = (JSON.parse(own) as Manifest).devDependencies[name];
  if (range !== undefined && /^\^(?!0\.0\.0$)/.test(range)) return range;
  throw new Mistake(
    'This version of the packages is not on npm. Run "npm run pack:packages" in their checkout, and add --tarballs CHECKOUT/tarballs.',
  );
}

/** The name of the newest file of this package in the folder. @throws {@link Mistake} */
export function tarballOf(name: string, folder: string): string {
  const pattern = new RegExp(`^actor-${name.slice('@actor/'.length)}-\\d.*\\.tgz$`);
  const file = attempt("Can't read --tarballs", () => readdirSync(folder))
    .filter((one) => pattern.test(one))
    .toSorted((a, b) => a.localeCompare(b, 'en', { numeric: true }))
    .at(-1);
  if (file !== undefined) return file;
  throw new Mistake(`${folder} has no tarball of ${name}. "npm run pack:packages" makes them in a checkout.`);
}
