// Builds a node's program for the current packages and for those of the latest release.

import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll } from 'vitest';
import { bundle } from '../../bundle.mjs';
import { unpack } from '../../programs.mjs';
import { bundleLoader, withBundledImports } from '../released-imports.ts';

/** Returns the paths of the programs, which exist while the tests of the calling file run. */
export function preparePrograms(source: URL): Readonly<Record<'current' | 'released', string>> {
  const folder = unpack({ 'bundle.js': `${bundleLoader}\nexport default bundle;` });
  const programs = { current: join(folder, 'current.js'), released: join(folder, 'released.js') };
  beforeAll(async () => {
    await bundle(fileURLToPath(source), programs.current);
    writeFileSync(programs.released, withBundledImports(readFileSync(programs.current, 'utf8')));
  });
  afterAll(() => rmSync(folder, { recursive: true }));
  return programs;
}
