// Builds all packages into one, `@actor/all`, for users who install this repository by its git URL or pack
// its root. npm, pnpm and yarn run this as `prepare`, in a clone that has only the root's dependencies
// installed.
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { buildFormats } from './formats.mjs';

const root = fileURLToPath(new URL('../..', import.meta.url));
const dist = join(root, 'dist');
const tsc = join(root, 'node_modules', 'typescript', 'bin', 'tsc');

if (!existsSync(tsc)) {
  // A production install has no compiler and doesn't need one. Packing must fail, because the tarball would
  // contain no code.
  if (process.env.npm_command !== 'pack') process.exit(0);
  console.error('The TypeScript compiler is missing. Run "npm install" before packing this repository.');
  process.exit(1);
}
rmSync(dist, { recursive: true, force: true });
execFileSync(process.execPath, [tsc, '-p', 'tsconfig.all.json'], { cwd: root, stdio: 'inherit' });
cpSync(join(root, 'packages/ops/monitoring'), join(dist, 'ops/monitoring'), { recursive: true });
for (const file of readdirSync(dist, { recursive: true, withFileTypes: true })) {
  if (!file.isFile()) continue;
  const path = join(file.parentPath ?? file.path, file.name);
  // Rewrite imports as self-references, so that all bundled packages share one copy of `@actor/core`.
  const text = readFileSync(path, 'utf8')
    .replaceAll(/(\bfrom |\bimport\()(['"])@actor\//g, '$1$2@actor/all/')
    // In this build, the commands are part of `@actor/all`. Of several commands, npx runs the one that is named
    // after the package, so the manifest also lists `actor-ops` as `all`.
    .replaceAll('npx @actor/ops', 'npx @actor/all')
    .replaceAll('npx @actor/serve', 'npx --no-install actor');
  writeFileSync(path, text);
}
for (const name of readdirSync(dist)) {
  const source = join(dist, name, 'src');
  const entryPoints = readdirSync(source, { recursive: true }).filter((path) =>
    ['index.js', 'browser.js'].includes(basename(path)),
  );
  await buildFormats(source, entryPoints, {
    esm: join(dist, 'esm', name, 'src'),
    cjs: join(dist, 'cjs', name, 'src'),
  });
}
