// Copies the manual into `@actor/create`, so that a generated project has the manual of its version. The
// files keep their paths, so the links between them work.
import { cpSync, readdirSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';

const root = fileURLToPath(new URL('../..', import.meta.url));
const manual = join(root, 'packages/create/dist/manual');
const readmes = readdirSync(join(root, 'packages')).map((name) => `packages/${name}/README.md`);
const paths = [
  'README.md',
  'UPGRADING.md',
  'docs',
  ...readmes,
  'examples/agent',
  'examples/documents',
  'examples/game',
  'examples/tickets',
  'examples/production',
];
const leftOut = /^(node_modules|\.data|dist|test|package\.json|tsconfig\.json|.*\.tsbuildinfo)$/;

rmSync(manual, { recursive: true, force: true });
for (const path of paths)
  cpSync(join(root, path), join(manual, path), {
    recursive: true,
    filter: (source) => !leftOut.test(basename(source)),
  });
