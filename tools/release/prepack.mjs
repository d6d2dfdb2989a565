// The `prepack` script of every package. It adds the files that the published exports name.
import { readFileSync } from 'node:fs';
import { posix, resolve } from 'node:path';
import { buildFormats } from './formats.mjs';

if (!process.env.npm_config_user_agent?.startsWith('pnpm/')) {
  console.error(
    'Use pnpm to pack or publish this package. npm leaves "workspace:" ranges in the manifest, which can\'t be installed.',
  );
  console.error('  pnpm pack              only this package');
  console.error('  npm run pack:packages  every package, in tarballs/');
  console.error('  npm pack               in the root of the repository: all packages as one, @actor/all');
  process.exit(1);
}

const { exports } = JSON.parse(readFileSync('package.json', 'utf8'));
const entryPoints = Object.values(exports)
  .flatMap((target) => [target.default, target.browser])
  .filter((path) => path !== undefined)
  .map((path) => posix.relative('dist', path));
if (entryPoints.length > 0)
  await buildFormats(resolve('dist'), entryPoints, { esm: resolve('dist/esm'), cjs: resolve('dist/cjs') });
